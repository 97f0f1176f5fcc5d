// Each breaks a rule of deploys only across hosts.
import type { Mutant } from '../mutant.js';

const mutant = (name: string, why: string, ...edits: Mutant['edits']): Mutant => ({
  name,
  why,
  reference: { text: 'the rules of deploys', url: 'docs/deploys.md' },
  part: 'failover',
  search: { kind: 'rollouts' },
  edits: edits.map(({ file, ...change }) => ({ file: `packages/recovery/${file}`, ...change })),
});

export const ROLLOUT_MUTANTS: readonly Mutant[] = [
  mutant(
    'last-instance-stopped',
    'A rollout passes over the instance of a lost host, and stops the last one that serves.',
    {
      file: 'fleet/src/serving.ts',
      find: '|| awaited.length === 0)',
      replace: '|| awaited.length >= 0)',
    },
    { file: 'rollout/src/fleet/assign.ts', find: 'if (waitedMs < limitMs)', replace: 'if (waitedMs < 0)' },
  ),
  mutant('no-catch-up', 'A host that has missed the end of a rollout takes its record, but keeps its declaration.', {
    file: 'rollout/src/fleet/follower.ts',
    find: 'let declaration = declarationFor(',
    replace: 'let declaration = catchesUp ? undefined : declarationFor(',
  }),
];
