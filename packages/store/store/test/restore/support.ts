import { concatBytes } from '@reknit/base';
import { decodeSnapshotResponse } from '@reknit/etcd-api';
import { readSnapshot, type SnapshotContent, type SnapshotFile } from '@reknit/etcd-snapshot';
import type { RestoredRecord } from '../../src/index.js';
import { OpenCall } from '../support/open-call.js';
import type { TestCluster, TestMember } from '../support/test-cluster.js';

export const ORIGIN: RestoredRecord = { sha256: 'aa', revisions: 'jump', jumpTo: 5_000_000_000, revision: 7 };

export const beginSnapshot = (member: TestMember, metadata: Readonly<Record<string, string>> = {}): OpenCall =>
  new OpenCall(member, '/etcdserverpb.Maintenance/Snapshot', new Uint8Array(0), metadata);

export function finishSnapshot(cluster: TestCluster, call: OpenCall): SnapshotFile {
  cluster.until(() => call.ended || call.failure !== undefined, 'the snapshot ends');
  if (call.failure !== undefined) throw new Error(call.failure.message);
  const bytes = concatBytes(call.answers.map((answer) => decodeSnapshotResponse(answer).blob));
  return readSnapshot({ size: bytes.length, read: (at, length) => bytes.subarray(at, at + length) });
}

export const snapshotOf = (cluster: TestCluster, member: TestMember, metadata = {}): SnapshotFile =>
  finishSnapshot(cluster, beginSnapshot(member, metadata));

export function restore(cluster: TestCluster, member: TestMember, content: SnapshotContent, record = ORIGIN): void {
  let loaded = false;
  member.restore(content, record, (outcome) => {
    if (!outcome.ok) throw outcome.error;
    loaded = true;
  });
  cluster.until(() => loaded, 'the snapshot is loaded');
}
