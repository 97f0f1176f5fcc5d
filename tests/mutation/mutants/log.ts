import type { Mutant } from '../mutant.js';

const common = { part: 'the log', search: { kind: 'log' } } as const;

export const LOG_MUTANTS: readonly Mutant[] = [
  {
    ...common,
    name: 'sync-left-out',
    why: 'A write counts as durable before it is synced, so a power loss drops acknowledged entries.',
    reference: {
      text: 'etcd #10166: tocommit is out of range, after a sync that was lost',
      url: 'https://github.com/etcd-io/etcd/issues/10166',
    },
    edits: [
      {
        file: 'packages/store/wal/src/commit/group-commit.ts',
        find: 'this.#segment.file.writeAndSync(offset, chunks, (error) => this.#written(batch, error));',
        replace: `const first = chunks[0]!;
    this.#segment.file.write(offset, first);
    this.#segment.file.write(offset + first.length, body);
    this.#options.clock.soon(() => this.#written(batch, undefined));`,
      },
    ],
  },
  {
    ...common,
    name: 'rot-cut-off',
    why: 'A damaged entry is taken for the end of the log, and the acknowledged entries after it are cut off.',
    reference: {
      text: 'Alagappan et al. 2018, Protocol-Aware Recovery: what etcd, ZooKeeper and LogCabin do with a corrupt entry',
      url: 'https://www.usenix.org/conference/fast18/presentation/alagappan',
    },
    edits: [
      {
        file: 'packages/store/wal/src/recovery/judge.ts',
        find: '    this.#at++;\n',
        replace: '    this.#at++;\n    if (this.torn !== undefined) return;\n',
      },
      {
        file: 'packages/store/wal/src/recovery/judge.ts',
        find: "if (this.#at < this.#lastBatch || item === this.#first) return 'rot';",
        replace: "if (this.#at < this.#lastBatch || item === this.#first) return 'torn';",
      },
    ],
  },
  {
    ...common,
    name: 'torn-tail-as-whole',
    why: 'A torn write is accepted as complete without a look at its checksums.',
    reference: {
      text: 'Pillai et al. 2014, All File Systems Are Not Created Equal: appends that are not atomic',
      url: 'https://www.usenix.org/conference/osdi14/technical-sessions/presentation/pillai',
    },
    edits: [
      {
        file: 'packages/store/wal/src/recovery/judge.ts',
        find: "if (item.kind === 'batch' && isWhole(item.check)) {",
        replace: "if (item.kind === 'batch') {",
      },
    ],
  },
  {
    ...common,
    name: 'directory-not-synced',
    why: 'The directory of a new segment is not synced, so a power loss drops the file.',
    reference: {
      text: 'etcd #6368: possible data loss, fsync parent directories',
      url: 'https://github.com/etcd-io/etcd/issues/6368',
    },
    edits: [
      {
        file: 'packages/store/wal/src/segment-file.ts',
        find: '  disk.syncDirectory(directory);\n',
        replace: '',
      },
    ],
  },
  {
    ...common,
    name: 'segment-dropped-early',
    why: 'A segment is deleted before the record that makes it obsolete is durable.',
    reference: { text: 'etcd #2470: open wal error: wal: file not found', url: 'https://github.com/etcd-io/etcd/issues/2470' },
    edits: [
      {
        file: 'packages/store/wal/src/log.ts',
        find: 'this.#dropSegments(batch.dropThrough);',
        replace: 'this.#dropSegments(this.#droppableThrough());',
      },
    ],
  },
  {
    ...common,
    name: 'cut-file-as-whole',
    why: 'A truncated log file is read as if it were complete.',
    reference: {
      text: 'Alagappan et al. 2018, Protocol-Aware Recovery',
      url: 'https://www.usenix.org/conference/fast18/presentation/alagappan',
    },
    edits: [{ file: 'packages/store/wal/src/recovery/judge.ts', find: '  judge.measure(scanned);\n', replace: '' }],
  },
  {
    ...common,
    name: 'zeroed-end-as-torn',
    why: 'A zeroed sector in the last batch of a closed log is taken for a torn write, and an acknowledged entry is cut off.',
    reference: {
      text: 'Alagappan et al. 2018, Protocol-Aware Recovery',
      url: 'https://www.usenix.org/conference/fast18/presentation/alagappan',
    },
    edits: [{ file: 'packages/store/wal/src/open.ts', find: 'readCloseMark(disk, options)', replace: '0' }],
  },
  {
    ...common,
    name: 'drop-not-recorded',
    why: 'A group is dropped only in memory, so a deleted replica is back after a restart.',
    reference: {
      text: 'raft-engine #141: a lost tombstone brings deleted data back',
      url: 'https://github.com/tikv/raft-engine/issues/141',
    },
    edits: [
      {
        file: 'packages/store/wal/src/log.ts',
        find: 'if (group.recorded) writeDropGroup(',
        replace: 'if (false) writeDropGroup(',
      },
    ],
  },
  {
    ...common,
    name: 'relocation-truncates',
    why: 'Copying an old entry forward removes the acknowledged entries after it, as an overwrite in Raft does.',
    reference: {
      text: 'raft-engine #142: a rewrite of old files removes later entries',
      url: 'https://github.com/tikv/raft-engine/issues/142',
    },
    edits: [
      {
        file: 'packages/store/wal/src/log.ts',
        find: '{ ...identity, truncateFrom: undefined, entries, hardState: undefined }',
        replace: '{ ...identity, truncateFrom: index > group.epochStart ? index : undefined, entries, hardState: undefined }',
      },
    ],
  },
];
