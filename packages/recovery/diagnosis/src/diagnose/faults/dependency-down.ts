// The subject is ill because a dependency is down, which is known and being repaired. Restarting it heals nothing, and
// restarting many dependants at once would overwhelm the dependency that has just come back. So the engine waits, and
// restarts it only if it does not recover by itself.
//
// The dependency must have fallen ill first, judged by its onset and not by the time of detection.
import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { earlierDependencies, sickDependencies } from './shared/dependencies.js';
import { HEALTHY_ITSELF } from './shared/illness.js';
import { DEAD_AND_NOT_LOOPING, KERNEL_NOT_ASKED, STOPPED } from './shared/process.js';
import { computes } from './shared/silence.js';

export const DEPENDENCY_DOWN: FaultDefinition = {
  name: 'dependency-down',
  title: TEXTS['fault.dependency-down'],
  severity: 45,
  scope: 'component',
  evidence: [
    KERNEL_NOT_ASKED,
    DEAD_AND_NOT_LOOPING,
    STOPPED,
    HEALTHY_ITSELF,
    {
      id: 'dependency-diagnosed',
      from: 'neighbours',
      means: 'its dependency failed before it and is diagnosed',
      weight: 6,
      finding: (f) => {
        const [sick] = earlierDependencies(f).filter(({ verdict }) => verdict !== undefined);
        return sick === undefined ? undefined : `it depends on ${sick.subject}, which failed before it: ${sick.verdict}`;
      },
    },
    {
      id: 'dependency-suspected',
      from: 'neighbours',
      means: 'its dependency failed before it and is not diagnosed yet',
      weight: 2,
      finding: (f) => {
        const [sick] = earlierDependencies(f).filter(({ verdict }) => verdict === undefined);
        return sick === undefined ? undefined : `it depends on ${sick.subject}, which is suspected too`;
      },
    },
    {
      id: 'dependency-later',
      from: 'neighbours',
      means: 'its dependency failed after it',
      weight: -2,
      finding: (f) => {
        const later = sickDependencies(f).find(({ since }) => f.onset !== undefined && since > f.onset);
        return later === undefined ? undefined : `${later.subject}, on which it depends, failed after it`;
      },
    },
    {
      id: 'other-dependants',
      from: 'neighbours',
      means: 'other dependants fail for the same reason',
      weight: 1,
      finding: ({ neighbours }) => {
        const others = neighbours.filter(({ verdict }) => verdict === 'dependency-down');
        return others.length === 0 ? undefined : `the same cause affects ${others.map(({ subject }) => subject).join(', ')}`;
      },
    },
    {
      id: 'computes',
      from: 'effort',
      means: 'its main thread is computing, not waiting',
      weight: -4,
      finding: (f) => (computes(f) ? 'its main thread is computing, not waiting' : undefined),
    },
  ],
  experiments: ['connect', 'read-log'],
  ladder: [['wait'], ['restart'], ['page']],
  cooldownMs: 60_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash', 'crash-loop', 'config-error', 'hang', 'blocked-loop', 'correlated', 'unhealthy'],
  suppresses: ['crash', 'crash-loop', 'config-error', 'hang', 'gray', 'overload', 'lagging', 'unhealthy'],
  waitsFor: [],
  follows: ['dependsOn'],
};
