import type { Mutant } from '../mutant.js';

const common = { part: 'mvcc', search: { kind: 'key space' } } as const;

export const KEY_SPACE_MUTANTS: readonly Mutant[] = [
  {
    ...common,
    name: 'tombstone-compacted-early',
    why: 'A compaction at the revision of a deletion removes the tombstone, so a watch from that revision misses it.',
    reference: {
      text: 'etcd #18089: watch dropping an event when compacting on delete',
      url: 'https://github.com/etcd-io/etcd/issues/18089',
    },
    edits: [
      {
        file: 'packages/store/mvcc/src/compaction/scan-by-records.ts',
        find: 'recordDeleted(record) && main < this.#to;',
        replace: 'recordDeleted(record) && main <= this.#to;',
      },
      {
        file: 'packages/store/mvcc/src/compaction/scan-by-index.ts',
        find: 'if (head.main === this.#to) return;',
        replace: 'if (head.main === this.#to && !head.deleted) return;',
      },
    ],
  },
  {
    ...common,
    name: 'needed-revision-compacted',
    why: 'A compaction goes one revision too far and removes a version that must stay readable.',
    reference: { text: 'etcd #10713: range failed to find revision pair', url: 'https://github.com/etcd-io/etcd/issues/10713' },
    edits: [
      {
        file: 'packages/store/mvcc/src/compaction/scan-by-records.ts',
        find: 'to: copyOf(recordKey(this.#to + 1, 0)) };',
        replace: 'to: copyOf(recordKey(this.#to + 2, 0)) };',
      },
      {
        file: 'packages/store/mvcc/src/compaction/scan-by-index.ts',
        find: 'if (head.main > this.#to) return;',
        replace: 'if (head.main > this.#to + 1) return;',
      },
    ],
  },
  {
    ...common,
    name: 'index-before-data',
    why: 'The applied index becomes durable before the data, so a crash loses those entries.',
    reference: {
      text: 'etcd #13766: inconsistent revision and data occurs',
      url: 'https://github.com/etcd-io/etcd/issues/13766',
    },
    edits: [
      {
        file: 'packages/store/mvcc/src/flush.ts',
        find: '  yield* parts.leftovers;\n',
        replace: '  yield stateWrite(parts.state, parts.salt);\n  yield* parts.leftovers;\n',
      },
    ],
  },
  {
    ...common,
    name: 'put-leaves-old-lease',
    why: 'A key that moves to another lease stays attached to the old one, whose expiry deletes it.',
    reference: {
      text: 'etcd #6102: a key that changed its lease must outlive the first',
      url: 'https://github.com/etcd-io/etcd/issues/6102',
    },
    edits: [
      {
        file: 'packages/store/mvcc/src/writer.ts',
        find: 'this.#leases.move(key, before === undefined ? 0n : before.lease, head.lease);',
        replace: 'if (before === undefined || before.lease === 0n) this.#leases.move(key, 0n, head.lease);',
      },
    ],
  },
  {
    ...common,
    name: 'progress-ahead-of-events',
    why: 'A progress notification overtakes events that have not been sent yet.',
    reference: {
      text: 'etcd #15220: progress notifications ahead of events',
      url: 'https://github.com/etcd-io/etcd/issues/15220',
    },
    search: { kind: 'watches' },
    edits: [
      {
        file: 'packages/store/mvcc/src/watch/stream.ts',
        find: 'return this.#behind === 0 && !this.#blocked;',
        replace: 'return true;',
      },
    ],
  },
  {
    ...common,
    name: 'slow-watcher-skips',
    why: 'A watcher with a slow client skips the revision that it missed.',
    reference: { text: 'etcd #17529: watch event loss', url: 'https://github.com/etcd-io/etcd/issues/17529' },
    search: { kind: 'watches' },
    edits: [
      {
        file: 'packages/store/mvcc/src/watch/hub.ts',
        find: 'stream.park(watcher, missed);',
        replace: 'stream.park(watcher, revision + 1);',
      },
    ],
  },
  {
    ...common,
    name: 'watch-lost-at-snapshot',
    why: 'After a member installs a snapshot, its watchers skip the events that the snapshot covers.',
    reference: {
      text: 'etcd #17529: watchers that miss events',
      url: 'https://github.com/etcd-io/etcd/issues/17529',
    },
    search: { kind: 'simulator', protocol: 'raft', workloads: ['watches'], faults: ['exile'] },
    edits: [
      {
        file: 'packages/store/mvcc/src/watch/hub.ts',
        find: `    this.#foremost = new Cohort(revision + 1);
    this.#fellBehind(left);
    this.#settle();`,
        replace: '    left.next = revision + 1;',
      },
    ],
  },
  {
    part: 'mvcc',
    search: { kind: 'key space' },
    name: 'hidden-key-unnoticed',
    why: 'The scrubber does not check that each record still has its index entry.',
    reference: {
      text: 'Alagappan et al. 2018, Protocol-Aware Recovery',
      url: 'https://www.usenix.org/conference/fast18/presentation/alagappan',
    },
    edits: [
      { file: 'packages/store/mvcc/src/scrub-job.ts', find: 'readView.view.get(table, place) === undefined', replace: 'false' },
    ],
  },
  {
    part: 'mvcc',
    search: { kind: 'key space' },
    name: 'hidden-record-unnoticed',
    why: 'The scrubber does not check that the record of each index entry is still there.',
    reference: {
      text: 'Alagappan et al. 2018, Protocol-Aware Recovery',
      url: 'https://www.usenix.org/conference/fast18/presentation/alagappan',
    },
    edits: [
      {
        file: 'packages/store/mvcc/src/scrub-job.ts',
        find: 'readView.view.get(RECORDS, recordKey(main, sub)) !== undefined',
        replace: 'true',
      },
    ],
  },
];
