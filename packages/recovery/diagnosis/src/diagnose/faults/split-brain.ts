// Two subjects hold what only one may hold, and the older holder keeps claiming it. Its actions are refused wherever the
// claim's epoch is checked. Elsewhere it must be ended before more is done twice.
//
// Every change of leaders has two claimants for a moment. It counts once the older one has continued for longer than any
// member needs to hear of the newer.

import { TEXTS } from '@reknit/base/codes';
import type { Claim, Facts } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { KERNEL_NOT_ASKED, PROCESS_GONE } from './shared/process.js';

/** Check-quorum ends a deposed leader's claim within an election time-out, a second or two. */
const GOES_ON_MS = 5000;

interface Rivalry {
  readonly own: Claim;
  readonly newer: Claim;
}

/** The subject's own claim, and a newer one beside which it went on. */
function rivalryOf({ claims, subject }: Facts): Rivalry | undefined {
  for (const own of claims.filter(({ by }) => by === subject)) {
    const newer = claims.find(({ by, role, epoch }) => by !== subject && role === own.role && epoch > own.epoch);
    if (newer !== undefined) return { own, newer };
  }
  return undefined;
}

/** A process that was paused repeats its stale claim once, so the time counts from when that claim was first seen. */
const wentOnMs = ({ own, newer }: Rivalry): number => own.at - Math.max(own.since, newer.since);

export const SPLIT_BRAIN: FaultDefinition = {
  name: 'split-brain',
  title: TEXTS['fault.split-brain'],
  severity: 70,
  scope: 'cluster',
  evidence: [
    KERNEL_NOT_ASKED,
    PROCESS_GONE,
    {
      id: 'no-newer-claim',
      from: 'claims',
      means: 'nobody else claims the same role with a higher epoch',
      weight: 'rules-out',
      finding: (f) => (rivalryOf(f) === undefined ? 'nobody else claims its role with a higher epoch' : undefined),
    },
    {
      id: 'goes-on',
      from: 'claims',
      means: `it kept claiming its role for ${GOES_ON_MS / 1000} s after another had it with a higher epoch`,
      weight: 6,
      opens: true,
      finding: (f) => {
        const rivalry = rivalryOf(f);
        if (rivalry === undefined || wentOnMs(rivalry) < GOES_ON_MS) return undefined;
        const { own, newer } = rivalry;
        return `it claims ${own.role} with epoch ${own.epoch}, ${Math.round(wentOnMs(rivalry) / 1000)} s after ${newer.by} took it with epoch ${newer.epoch}`;
      },
    },
  ],
  experiments: ['connect'],
  ladder: [['fence', 'restart'], ['page']],
  cooldownMs: 10_000,
  verification: FULL_VERIFICATION,
  neighbours: ['full-partition', 'clock-jump'],
  suppresses: ['full-partition', 'partial-partition', 'gray', 'unhealthy'],
  waitsFor: [],
  follows: ['sameGroup', 'sameHost'],
};
