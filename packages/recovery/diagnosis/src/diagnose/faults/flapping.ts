// The subject was repaired, passed its soak, and fell ill in the same way, again and again. The repair works but does not
// last: the cause is elsewhere, and one more repair hides it for a few minutes. A human is paged, and nothing is done
// until it has been quiet for long.
//
// This does not apply to dead or stopped processes. Those are repaired by reflex, which has its own budget.
import { TEXTS } from '@reknit/base/codes';
import type { Facts, FaultName } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { illnessOf } from './shared/illness.js';
import { PROCESS_GONE, STOPPED } from './shared/process.js';

const RECURRENCES_MIN = 4;
const BLOCK_MS = 600_000;

/**
 * The faults that count as a recurrence of the current one. Earlier crashes or partitions, for example, do not make a
 * hang flap.
 */
const WAYS: Readonly<Record<'silent' | 'heard', readonly FaultName[]>> = {
  silent: ['hang', 'blocked-loop'],
  heard: ['gray', 'slow-disk', 'overload', 'lagging', 'leaked-lock', 'unhealthy'],
};

function recurring({ recentIncidents, at, silence }: Facts): { readonly fault: FaultName; readonly times: number } | undefined {
  const ways = WAYS[silence === undefined ? 'heard' : 'silent'];
  const counts = new Map<FaultName, number>();
  for (const { fault, closedAt } of recentIncidents)
    if (ways.includes(fault) && at - closedAt <= BLOCK_MS) counts.set(fault, (counts.get(fault) ?? 0) + 1);
  const [most] = [...counts].sort((a, b) => b[1] - a[1]);
  return most === undefined ? undefined : { fault: most[0], times: most[1] };
}

export const FLAPPING: FaultDefinition = {
  name: 'flapping',
  title: TEXTS['fault.flapping'],
  severity: 48,
  scope: 'process',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    {
      id: 'well',
      from: 'detectors',
      means: 'nothing is wrong with it now',
      weight: 'rules-out',
      finding: (f) => (illnessOf(f) === undefined ? 'nothing is wrong with it now' : undefined),
    },
    {
      id: 'recurs',
      from: 'past incidents',
      means: `${RECURRENCES_MIN} incidents of one class were closed within ${BLOCK_MS / 60_000} minutes`,
      weight: 6,
      finding: (f) => {
        const found = recurring(f);
        return found === undefined || found.times < RECURRENCES_MIN
          ? undefined
          : `${found.fault} was repaired ${found.times} times within ${BLOCK_MS / 60_000} minutes`;
      },
    },
  ],
  experiments: [],
  ladder: [['page']],
  cooldownMs: 1_200_000,
  verification: ['identity', 'probe', 'own', 'soak', 'metrics', 'identity'],
  neighbours: ['crash-loop', 'blocked-loop', 'unhealthy'],
  suppresses: [
    'hang',
    'blocked-loop',
    'gray',
    'slow-disk',
    'overload',
    'lagging',
    'leaked-lock',
    'full-partition',
    'partial-partition',
    'unhealthy',
  ],
  waitsFor: [],
  follows: [],
};
