// Bugs that released versions had. Each shows only in a full deployment, and the truth checker must call it harm.
import type { Mutant } from '../mutant.js';

export const HARM_MUTANTS: readonly Mutant[] = [
  {
    name: 'full-redis-killed',
    why: 'A switchover of a full Redis fails, and each server that then refuses its promotion is killed with its data.',
    reference: { text: 'the key eviction of Redis', url: 'https://redis.io/docs/latest/develop/reference/eviction/' },
    part: 'failover',
    search: {
      kind: 'truth',
      workload: 'redis',
      round: { state: 'full', operation: 'switchover', fault: 'none', component: 'db' },
    },
    edits: [
      {
        file: 'packages/recovery/failover/src/replication/primary.ts',
        find: 'const { current } = step;',
        replace: `const { current } = step;
          const refusal = term.isPromoted || term.isAdopted ? undefined : whyNotPromotable(step);
          if (refusal !== undefined) return giveUp(step, term, refusal);`,
      },
    ],
  },
  {
    name: 'shards-fill-the-disk',
    why: 'Only `default` raises NOSPACE and flushes do not wait for room, so writes to a keyspace go on until the member exits.',
    reference: { text: 'the space quota of etcd', url: 'https://etcd.io/docs/v3.5/op-guide/maintenance/' },
    part: 'shards',
    search: {
      kind: 'truth',
      workload: 'keyspaces',
      round: { state: 'full', operation: 'none', fault: 'none', component: 'web' },
    },
    edits: [
      {
        file: 'packages/store/store/src/health/disk-space-policy.ts',
        find: "group.name === '_system'",
        replace: "group.name !== 'default'",
      },
      {
        file: 'packages/store/store/src/health/disk-space.ts',
        find: 'free < needed + segmentBytes * KEPT_FROM_STATES || ',
        replace: '',
      },
    ],
  },
  {
    name: 'instances-named-by-position',
    why: "A change of a database's hosts renames the instances that stay, so they are stopped and start on other directories.",
    reference: { text: 'changing the hosts of a database', url: 'databases.md#changing-its-hosts' },
    part: 'failover',
    search: { kind: 'edits' },
    edits: [
      {
        file: 'packages/operations/src/cluster/databases/instance-names.ts',
        find: 'assignNames(listed, known)',
        replace: 'listed',
      },
      { file: 'packages/recovery/rollout/src/database-changes.ts', find: ' ?? whyRenamed(old, next)', replace: '' },
    ],
  },
];
