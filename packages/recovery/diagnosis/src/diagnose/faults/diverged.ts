// Two replicas hold different states at the same index, because of a bug, flipped memory, a write that bypassed the
// log, or disks that went back to different moments. The majority's state counts. The differing copy is kept for finding the cause.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { alarmed, lastWordsAbout } from './shared/member-reports.js';

export const DIVERGED: FaultDefinition = {
  name: 'diverged',
  title: TEXTS['fault.diverged'],
  severity: 65,
  scope: 'process',
  evidence: [
    alarmed(7, 'its state hash or its history differs from that of the majority', 'diverged'),
    // A majority has confirmed its own history, so it does not matter that another member differs too.
    lastWordsAbout(5, 'it exited because the majority has another history', /"code":"history-forked"/),
    {
      id: 'damaged',
      from: 'store alarms',
      means: 'a checksum failed as well, so disk damage explains the difference',
      weight: -5,
      finding: (f) => alarmed(0, '', 'rot', 'corrupt').finding(f),
    },
    {
      id: 'others-differ-too',
      from: 'neighbours',
      means: 'another member differs too, so the correct state is unknown',
      weight: -5,
      finding: ({ neighbours }) => {
        const others = neighbours.filter(({ sameGroup, verdict }) => sameGroup === true && verdict === 'diverged');
        return others.length === 0 ? undefined : `${others.map(({ subject }) => subject).join(', ')} is reported to differ too`;
      },
    },
  ],
  experiments: [],
  ladder: [['rebuild'], ['replace'], ['page']],
  cooldownMs: 600_000,
  verification: FULL_VERIFICATION,
  neighbours: ['corruption', 'correlated'],
  suppresses: ['crash', 'crash-loop', 'torn-tail', 'lagging', 'unhealthy'],
  waitsFor: ['quorum-lost'],
  follows: [],
};
