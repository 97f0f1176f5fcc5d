// One mutant for each numbered rule of docs/contributing/adr/0021-sharded-keyspaces.md, one for the relay, and some for the
// recovery of a shard.
import type { Mutant, Search } from '../mutant.js';

const SHARDS = 'packages/store/store/src/shards';

const REPLICA_IDS = {
  text: 'the replica ids and tombstones of CockroachDB',
  url: 'https://github.com/cockroachdb/cockroach/blob/master/docs/RFCS/20150729_replica_tombstone.md',
};
const RECOVERY = {
  text: 'Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018',
  url: 'https://www.usenix.org/conference/fast18/presentation/alagappan',
};
const STOP_SIGNS = {
  text: 'Lamport, Malkhi and Zhou, Stoppable Paxos, 2008',
  url: 'https://lamport.azurewebsites.net/pubs/stoppable.pdf',
};
const RETRIES = {
  text: "the retry rules of etcd's Go client",
  url: 'https://github.com/etcd-io/etcd/blob/main/client/v3/retry_interceptor.go',
};

const LOST_QUORUM = {
  text: "etcd's guide to disaster recovery",
  url: 'https://etcd.io/docs/latest/op-guide/recovery',
};

type Scenario = Extract<Search, { kind: 'shards' }>['scenario'];

const mutant = (
  name: string,
  scenario: Scenario,
  why: string,
  reference: Mutant['reference'],
  ...edits: Mutant['edits']
): Mutant => ({ name, why, reference, part: 'shards', search: { kind: 'shards', scenario }, edits });

export const SHARD_MUTANTS: readonly Mutant[] = [
  mutant(
    'replica-id-reused',
    'a replica that returns has a new id, and marks its writes anew',
    'A member that gets a shard again gets the id of its deleted replica.',
    REPLICA_IDS,
    {
      file: `${SHARDS}/rebalancer.ts`,
      find: 'member: to, id: this.#nextId++,',
      replace: 'member: to, id: shard.id,',
    },
  ),
  mutant(
    'replica-from-a-message',
    'a late message creates no replica',
    'A late message for a shard makes its member open an empty replica.',
    REPLICA_IDS,
    {
      file: 'packages/store/store/src/member-inbox.ts',
      find: 'const group = groups.at(id);',
      replace: `const group = groups.at(id);
    if (group === undefined) shards.replicas.openFor(shards.table, id, branch);`,
    },
    {
      file: `${SHARDS}/replicas.ts`,
      find: '  of(shardId: number)',
      replace: `  openFor(table: ShardTable, id: number, branch: string): void {
    for (const placed of shardsOf(table))
      if (placed.shard.id === id && placed.shard.epoch > 1) this.#tryOpen(placed, { member: this.#host.shared.self, id: id + 1e6 }, branch);
  }

  of(shardId: number)`,
    },
  ),
  mutant(
    'table-from-the-replay',
    'a restart does not follow the tables that it replays',
    'A restarted member follows the old tables that `_system` replays.',
    REPLICA_IDS,
    {
      file: `${SHARDS}/shards.ts`,
      find: 'return tableOf(this.#host.shared.directory.configuration);',
      replace: 'return tableOf(this.#host.reconfiguration.applied);',
    },
  ),
  mutant(
    'new-replica-in-old-epochs',
    'a founder returns as a learner',
    'A returning founder takes its empty replica for a voter of the first epoch.',
    REPLICA_IDS,
    {
      file: 'packages/store/store/src/group/create-replica.ts',
      find: 'addedIn: shard?.addedIn,',
      replace: '',
    },
  ),
  mutant(
    'cancel-without-stop-sign',
    'a cancellation after the stop-sign changes nothing',
    'A move is dropped from the table although its stop-sign may be decided.',
    STOP_SIGNS,
    {
      file: `${SHARDS}/rebalancer.ts`,
      find: 'const isUnknown = to !== undefined && move.opened !== true;',
      replace: 'const isUnknown = true;',
    },
  ),
  mutant(
    'origin-of-the-process',
    'a replica that returns has a new id, and marks its writes anew',
    "An entry of a member's deleted replica can answer a write to its new one.",
    RETRIES,
    {
      file: `${SHARDS}/replicas.ts`,
      find: 'origin: Math.floor(runtime.random.next() * 2 ** 32),',
      replace: 'origin: Number.parseInt(self.slice(0, 4), 16) * 2 ** 16 + (runtime.processes.self.pid % 2 ** 16),',
    },
  ),
  mutant(
    'deletion-not-completed',
    'a start completes a deletion',
    'A start leaves the directory of a replica whose log was dropped before a crash.',
    REPLICA_IDS,
    {
      file: `${SHARDS}/replicas.ts`,
      find: '  #swept = false;',
      replace: '  #swept = true;',
    },
  ),
  mutant(
    'damaged-replica-recreated',
    'a damaged replica is removed and copied again, while its member goes on',
    'A damaged replica begins again with an empty log, and goes on voting.',
    RECOVERY,
    {
      file: `${SHARDS}/replicas.ts`,
      find: 'note: (detail) => this.#setAside(placed, replica, detail),',
      replace: `note: () => runtime.clock.soon(() => {
        const open = this.#open.get(placed.shard.id);
        if (open?.group.id !== replica.id) return;
        this.#close(open);
        this.#delete(open.group.id);
        this.#tryOpen(placed, { ...replica, id: replica.id + 1e6 }, open.group.identity.branch);
      }),`,
    },
  ),
  mutant(
    'relay-repeats-write',
    'a relayed write is not repeated when its server is lost',
    'A relayed write whose link is lost is sent to another replica.',
    RETRIES,
    {
      file: 'packages/store/store/src/api/keyspaces/relayed-call.ts',
      find: "this.#repeatable = method.kind !== 'unary' || method.undecided === undefined;",
      replace: 'this.#repeatable = true;',
    },
  ),
  mutant(
    'survivor-drops-its-tail',
    'a survivor keeps an acknowledged write that it did not know to be decided',
    'The survivor of a lost shard keeps only what it had applied.',
    LOST_QUORUM,
    { file: `${SHARDS}/survivor.ts`, find: '...log.base }, applyLog);', replace: '...log.base }, renewState);' },
  ),
  mutant(
    'recovery-without-jump',
    'a recovered shard passes the revisions that its survivor never saw',
    "A recovered shard goes on from its survivor's revision.",
    LOST_QUORUM,
    { file: `${SHARDS}/survivor.ts`, find: 'space.revision ? revision :', replace: 'space.revision ? space.revision + 1 :' },
  ),
  mutant(
    'old-table-after-a-start',
    'members that were off do not serve the old shard',
    'Members that return together serve a shard that was recovered without them.',
    REPLICA_IDS,
    { file: `${SHARDS}/table-trust.ts`, find: '#absences = 1;', replace: '#absences = 0;' },
    // The barrier for the roles would hide the defect from members that reach nobody else.
    {
      file: 'packages/store/store/src/api/keyspaces/router.ts',
      find: 'const isConfirmed = routing.confirmed.includes(users);',
      replace: 'const isConfirmed = true;',
    },
  ),
  mutant(
    'old-table-after-a-stall',
    'members that were frozen do not serve the old shard',
    'Members that resume together serve a shard that was recovered while they were frozen.',
    REPLICA_IDS,
    { file: `${SHARDS}/table-trust.ts`, find: 'this.#absences++;', replace: 'this.#absences += 0;' },
  ),
];
