// Acknowledged data are damaged on this disk: a checksum failed in the middle of the log or in a stored record. Its peers
// have good copies, so its data are set aside and fetched again. The log is never truncated.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { DAMAGED_DATA } from './shared/member-refusals.js';
import { alarmed, lastWordsAbout } from './shared/member-reports.js';

/** Matches the store members' messages, by text or by code. It must stay narrow, because a match leads to a rebuild. */
export const CORRUPTION: FaultDefinition = {
  name: 'corruption',
  title: TEXTS['fault.corruption'],
  severity: 60,
  scope: 'process',
  evidence: [
    alarmed(7, 'a checksum failed in acknowledged data', 'rot', 'corrupt'),
    lastWordsAbout(4, 'it exited with a message that its log or its state is damaged', DAMAGED_DATA),
    {
      id: 'peers-damaged-too',
      from: 'neighbours',
      means: 'the data of another member are damaged too, so there may be no good copy',
      weight: -6,
      finding: ({ neighbours }) => {
        const damaged = neighbours.filter(({ sameGroup, verdict }) => sameGroup === true && verdict === 'corruption');
        return damaged.length === 0
          ? undefined
          : `the data of ${damaged.map(({ subject }) => subject).join(', ')} are damaged too`;
      },
    },
  ],
  experiments: ['read-exit-journal', 'read-log'],
  ladder: [['rebuild'], ['replace'], ['page']],
  cooldownMs: 600_000,
  verification: FULL_VERIFICATION,
  neighbours: ['torn-tail', 'lost-write', 'diverged', 'correlated'],
  suppresses: ['crash', 'crash-loop', 'torn-tail', 'lagging', 'unhealthy'],
  waitsFor: ['quorum-lost'],
  follows: ['sameHost'],
};
