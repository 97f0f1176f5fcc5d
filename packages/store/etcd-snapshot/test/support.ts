import { createHash } from 'node:crypto';
import { utf8Encode } from '@reknit/base';
import {
  NO_AUTH,
  type ReadableFile,
  type SnapshotContent,
  type SnapshotSummary,
  type Version,
  verifySnapshot,
  writeSnapshot,
} from '../src/index.js';

export const fileOf = (bytes: Uint8Array): ReadableFile => ({
  size: bytes.length,
  read(position, length) {
    if (position + length > bytes.length) throw new RangeError('a read beyond the file');
    return bytes.slice(position, position + length);
  },
});

export const joined = (chunks: Iterable<Uint8Array>): Uint8Array => new Uint8Array(Buffer.concat([...chunks]));

export const put = (revision: number, key: string, value: string, more: Partial<Version> = {}): Version => ({
  revision,
  sub: 0,
  deleted: false,
  key: utf8Encode(key),
  value: utf8Encode(value),
  createRevision: revision,
  version: 1,
  lease: 0n,
  ...more,
});

export const deletion = (revision: number, key: string, sub = 0): Version =>
  put(revision, key, '', { sub, deleted: true, createRevision: 0, version: 0 });

export const contentOf = (versions: readonly Version[], more: Partial<SnapshotContent> = {}): SnapshotContent => ({
  revision: versions.at(-1)?.revision ?? 1,
  compactRevision: -1,
  leases: [],
  auth: NO_AUTH,
  alarms: [],
  versions: () => versions,
  ...more,
});

export const written = (content: SnapshotContent, pageBytes = 4096): Uint8Array =>
  joined(writeSnapshot(content, createHash('sha256'), { pageBytes }));

export const manyPuts = (count: number): Version[] =>
  Array.from({ length: count }, (_, at) => put(at + 2, `key-${at}`, 'v'.repeat(at % 300)));

export function verified(bytes: Uint8Array, skipHashCheck = false): SnapshotSummary {
  const steps = verifySnapshot(fileOf(bytes), createHash('sha256'), { skipHashCheck });
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
