// Planned moves that break the order of the old process's end and the new one's start.
import type { Mutant } from '../mutant.js';

export const MOVE_MUTANTS: readonly Mutant[] = [
  {
    name: 'handover-before-exit',
    why: 'The source passes a singleton on once it has sent the stop signal, so it is killed or runs twice during its grace period.',
    reference: {
      text: 'the forced deletion of pods in Kubernetes',
      url: 'https://kubernetes.io/docs/tasks/run-application/force-delete-stateful-set-pod/',
    },
    part: 'failover',
    search: { kind: 'moves' },
    edits: [
      {
        file: 'packages/recovery/fleet/src/moves/turn.ts',
        find: 'if (!isDown) return false;',
        replace: 'if (!isDown) return true;',
      },
    ],
  },
];
