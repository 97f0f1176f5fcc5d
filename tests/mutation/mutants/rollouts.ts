// Each breaks a rule of deploys only across hosts.
import type { Mutant } from '../mutant.js';

const mutant = (name: string, why: string, { file, ...change }: Mutant['edits'][number]): Mutant => ({
  name,
  why,
  reference: { text: 'the rules of deploys', url: 'docs/deploys.md' },
  part: 'failover',
  search: { kind: 'rollouts' },
  edits: [{ file: `packages/recovery/src/${file}`, ...change }],
});

export const ROLLOUT_MUTANTS: readonly Mutant[] = [
  mutant('last-instance-stopped', 'A rollout stops the last serving instance after the host of the other one is lost.', {
    file: 'rollout/fleet/assign.ts',
    find: 'if (others.length === 0 ||',
    replace: 'if (others.length >= 0 ||',
  }),
  mutant('no-catch-up', 'A host that has missed the end of a rollout takes its record, but keeps its declaration.', {
    file: 'rollout/fleet/follower.ts',
    find: 'let declaration = declarationFor(',
    replace: 'let declaration = catchesUp ? undefined : declarationFor(',
  }),
];
