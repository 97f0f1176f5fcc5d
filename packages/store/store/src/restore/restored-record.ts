// A restore leaves a data directory with the loaded keyspaces and `restored.json`, but without an identity. Its member begins as a
// new one, so the genesis gives the cluster a new branch. At the genesis the members compare what they were restored from, and
// agree on the revision to jump to (cluster/genesis.ts).
import type { Disk } from '@reknit/runtime';
import type { MemberOptions } from '../options.js';

export const RESTORED = 'restored.json';

/** What a member tells its peers at the genesis. */
export interface RestoreOrigin {
  /** The SHA-256 of the snapshot, in hex. */
  readonly sha256: string;
  /** With `keep`, only `_system` jumps, and `default` goes on from the snapshot's revision. */
  readonly revisions: 'jump' | 'keep';
  /** The cluster jumps to the highest revision that one of its members proposes. */
  readonly jumpTo: number;
  /** The revision of the snapshot. It serves only for messages, and earlier versions leave it out. */
  readonly revision?: number | undefined;
}

export interface RestoredKeyspace {
  readonly name: string;
  readonly shards: number;
  readonly replicas: number;
  /** The version of the function that maps keys to shards. */
  readonly hash: number;
}

export interface RestoredRecord extends RestoreOrigin {
  /** The sharded keyspaces that were loaded too, if any. `sha256` then covers them. See restored-shards.ts. */
  readonly keyspaces?: readonly RestoredKeyspace[] | undefined;
  /** If it is given, it takes the place of the --initial-* flags. */
  readonly bootstrap?: Pick<MemberOptions, 'name' | 'initialCluster' | 'token'> | undefined;
}

export const isRestored = (disk: Disk, path: string): boolean => disk.exists(`${path}/${RESTORED}`);

/** Members may form a cluster only if this text is the same for all. */
export function describeOrigin(origin: RestoreOrigin | undefined): string {
  if (origin === undefined) return 'not restored';
  return `restored from the snapshot with SHA-256 ${origin.sha256}${origin.revisions === 'keep' ? ', keeping its revisions' : ''}`;
}
