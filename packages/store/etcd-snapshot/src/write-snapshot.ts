import { assert, compareBytes, EMPTY_BYTES, utf8Encode } from '@reknit/base';
import { encodeAlarmMember, encodeRole, encodeUser } from '@reknit/etcd-api';
import type { TreeWriter } from './bbolt/tree-writer.js';
import { type BoltOptions, type BucketSource, writeBolt } from './bbolt/writer.js';
import { addVersion, bigEndian, encodeLease, revisionKey, STORAGE_VERSION } from './records.js';
import { sortInSteps } from './sort-in-steps.js';
import type { Sha256, SnapshotLease, WritableContent } from './types.js';

type Entry = readonly [key: Uint8Array, value: Uint8Array];

/** The writer offers a pause after this much work, which takes well under a millisecond. */
const PAUSE_BYTES = 128 * 1024;
const ENTRIES_PER_PAUSE = 200;
/** The fixed cost of a version equals that of this many bytes. */
const VERSION_COST_BYTES = 512;

/**
 * Yields a snapshot file in chunks that the caller may keep. The last chunk is the hash and nothing else. An empty chunk marks a
 * point at which the caller may pause. `measured` reports the size without the hash.
 */
export function* writeSnapshot(content: WritableContent, sha256: Sha256, options?: BoltOptions): Generator<Uint8Array, void> {
  for (const chunk of writeBolt(bucketsOf(content), options)) {
    if (chunk.length > 0) sha256.update(chunk);
    yield chunk;
  }
  yield sha256.digest();
}

function bucketsOf(content: WritableContent): BucketSource[] {
  const { auth, alarms } = content;
  const users = auth.users.map((user): Entry => [user.name, encodeUser(user)]);
  const roles = auth.roles.map((role): Entry => [role.name, encodeRole(role)]);
  const raised = alarms.map((alarm): Entry => [encodeAlarmMember(alarm), EMPTY_BYTES]);
  return [
    { name: 'key', fill: (tree) => addVersions(tree, content) },
    leaseBucket(content.leases),
    smallBucket('meta', metaEntries(content.compactRevision)),
    smallBucket('auth', [
      [utf8Encode('authEnabled'), Uint8Array.of(auth.enabled ? 1 : 0)],
      [utf8Encode('authRevision'), bigEndian(BigInt(auth.revision))],
    ]),
    smallBucket('authUsers', users),
    smallBucket('authRoles', roles),
    smallBucket('alarm', raised),
    // A restore replaces the members, so the file names none.
    ...['cluster', 'members', 'members_removed'].map((name) => smallBucket(name, [])),
  ];
}

function* addVersions(tree: TreeWriter, content: WritableContent): Generator<void> {
  let revision = 0;
  let sub = 0;
  let work = 0;
  for (const version of content.versions(tree.measuring ? 'sizes' : 'content')) {
    if (version !== undefined) {
      assert(version.revision > revision || (version.revision === revision && version.sub > sub), 'versions come in order');
      revision = version.revision;
      sub = version.sub;
      addVersion(tree, version);
      work += VERSION_COST_BYTES + version.key.length + version.value.length;
      if (work < PAUSE_BYTES) continue;
    }
    work = 0;
    yield;
  }
  assert(revision <= content.revision, 'no version lies above the revision of its snapshot');
  // etcd's tools take the revision from the last record.
  if (content.revision > Math.max(revision, 1)) tree.add(revisionKey(content.revision, 0), EMPTY_BYTES);
}

function leaseBucket(leases: readonly SnapshotLease[]): BucketSource {
  let sorted: readonly SnapshotLease[] | undefined;
  return {
    name: 'lease',
    *fill(tree: TreeWriter): Generator<void> {
      sorted ??= yield* sortInSteps(leases, byUnsignedId);
      yield* addEntries(tree, sorted, (lease) => [bigEndian(lease.id), encodeLease(lease)]);
    },
  };
}

function* addEntries<T>(tree: TreeWriter, items: readonly T[], entryOf: (item: T) => Entry): Generator<void> {
  for (const [at, item] of items.entries()) {
    tree.add(...entryOf(item));
    if ((at + 1) % ENTRIES_PER_PAUSE === 0) yield;
  }
}

function byUnsignedId({ id: left }: SnapshotLease, { id: right }: SnapshotLease): number {
  if (left < 0n !== right < 0n) return left < 0n ? 1 : -1;
  return left < right ? -1 : 1;
}

function metaEntries(compactRevision: number): Entry[] {
  const version: Entry = [utf8Encode('storageVersion'), utf8Encode(STORAGE_VERSION)];
  if (compactRevision < 0) return [version];
  const compacted = revisionKey(compactRevision, 0).slice();
  return [version, [utf8Encode('finishedCompactRev'), compacted], [utf8Encode('scheduledCompactRev'), compacted]];
}

function smallBucket(name: string, entries: readonly Entry[]): BucketSource {
  const sorted = entries.toSorted(([left], [right]) => compareBytes(left, right));
  return { name, fill: (tree) => addEntries(tree, sorted, (entry) => entry) };
}
