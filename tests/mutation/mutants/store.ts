import type { Edit, Mutant } from '../mutant.js';

const LEASES = {
  kind: 'simulator',
  protocol: 'raft',
  workloads: ['leases'],
  faults: ['pause-leader', 'deaf-leader', 'isolate-leader', 'clock-drift'],
} as const;

/** The bug needs both edits: a deposed leader keeps counting down its leases, and forwards the expiries to the new leader. */
const COUNTS_ON: Edit = {
  file: 'packages/store/store/src/group/leases/leases.ts',
  find: "this.#lessor.observe(role === 'leader' && ready && isOpen ? termOf(status) : undefined, this.#host.now());",
  replace: "if (role === 'leader' && ready) this.#lessor.observe(termOf(status), this.#host.now());",
};

const FORWARDS: Edit = {
  file: 'packages/store/store/src/group/leases/leases.ts',
  find: `    if (termOf(status) !== term) return false;
    const { epoch, round } = status;`,
  replace: `    const { epoch, round, leader } = status;
    if (leader !== undefined && leader !== this.#host.self) {
      this.#host.send(leader, PartKind.forward, (writer) => {
        writer.u32(leases.length);
        for (const { id, granted } of leases) {
          const request = encodeExpiry({ epoch, round, id, granted });
          writer.bytes(this.#sealer.seal(Operation.leaseExpiry, NOBODY_WAITS, request));
        }
      });
      return true;
    }`,
};

const ANSWERS_DEADLINE_EXCEEDED: Edit = {
  file: 'packages/store/grpc/src/call.ts',
  find: 'undecidedOf(this.#method) ?? DEADLINE',
  replace: 'DEADLINE',
};

const ETCDS_RETRIES = {
  text: "the retry rules of etcd's Go client",
  url: 'https://github.com/etcd-io/etcd/blob/main/client/v3/retry_interceptor.go',
};

export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'deadline-from-stale-tick',
    why: 'After a stall a deadline counts from the last tick before it and fires early; the client sends the write again.',
    reference: ETCDS_RETRIES,
    part: 'the store',
    search: { kind: 'simulator', protocol: 'raft', workloads: [], faults: ['pause', 'pause-leader', 'stall'] },
    edits: [
      ANSWERS_DEADLINE_EXCEEDED,
      {
        file: 'packages/store/grpc/src/deadlines.ts',
        find: 'const deadline = new Deadline(owner, tickOf(this.#now() + delay) + 1);',
        replace: `if (this.#count === 0) this.#tick = tickOf(this.#now());
    const deadline = new Deadline(owner, this.#tick + tickOf(delay) + 2);`,
      },
    ],
  },
  {
    name: 'repeatable-answer-to-a-write',
    why: 'A member with a fast clock answers DeadlineExceeded for a write that is under way; the client sends it again.',
    reference: ETCDS_RETRIES,
    part: 'the store',
    search: { kind: 'simulator', protocol: 'raft', workloads: [], faults: ['clock-drift', 'slow-disk', 'pause-leader', 'clog'] },
    edits: [ANSWERS_DEADLINE_EXCEEDED],
  },
  {
    name: 'keep-alive-without-barrier',
    why: 'A deposed leader answers a keep-alive while the new leader expires the lease.',
    reference: {
      text: 'etcd #15247: the old leader still handles keep-alives',
      url: 'https://github.com/etcd-io/etcd/issues/15247',
    },
    part: 'the store',
    search: LEASES,
    edits: [
      {
        file: 'packages/store/store/src/group/leases/leases.ts',
        find: 'this.#host.read({ ready: () => finish(this.#lessor.term === term), failed: () => finish(false) });',
        replace: 'reply(this.#answersTo(questions));',
      },
    ],
  },
  {
    name: 'revoke-by-deposed-leader',
    why: 'A deposed leader expires a lease that the new leader has renewed.',
    reference: {
      text: 'etcd #12528: old leader still revokes lease after it stepped to follower',
      url: 'https://github.com/etcd-io/etcd/issues/12528',
    },
    part: 'the store',
    search: LEASES,
    edits: [COUNTS_ON, FORWARDS],
  },
  {
    name: 'state-ahead-of-log',
    why: 'The state is flushed with entries that are not yet durable in the member’s own log.',
    reference: {
      text: 'ZOOKEEPER-4882: the log lags behind the database, and has a hole after the next start',
      url: 'https://github.com/apache/zookeeper/pull/2268',
    },
    part: 'the store',
    search: { kind: 'simulator', protocol: 'raft', workloads: [], faults: ['slow-death'] },
    edits: [
      {
        file: 'packages/store/store/src/group/storage-maintenance.ts',
        find: 'if (applied.index > this.#callbacks.durableIndex()) return;',
        replace: '',
      },
    ],
  },
];
