// Compares a restored backup with what its cluster had at the same revision. Two members of Reknit compare the hash of the whole history,
// which costs no traffic. etcd hashes otherwise, so there every key is read. No message names a key or a value.
import { createHash } from 'node:crypto';
import { type CallOptions, type Client, Code, EtcdError } from '@reknit/client';

/** The backup can be restored, but holds other data than the cluster had. */
export class BackupDiffersError extends Error {
  override readonly name = 'BackupDiffersError';
}

export type Comparison =
  /** `history` covers every version that is not compacted, and `keys` the state at the revision. */
  { readonly kind: 'history' | 'keys' } | { readonly kind: 'none'; readonly reason: string };

/** What the cluster had at a revision. */
export type Expected =
  | { readonly kind: 'history'; readonly keys: number; readonly hash: number; readonly compactRevision: number }
  | { readonly kind: 'keys'; readonly keys: number; readonly digest: string }
  | Extract<Comparison, { readonly kind: 'none' }>;

export interface BackupIdentity {
  readonly cluster: string;
  readonly revision: number;
  readonly compactRevision: number;
}

const ALL = { key: '', prefix: true };
/** Hashing gigabytes on a busy member takes minutes. */
const SCAN_TIMEOUT_MS = 30 * 60_000;
const PAGE_BYTES = 4 * 1024 * 1024;
const PAGE_KEYS = { first: 16, max: 20_000 };

/** Ask before the restore, because the cluster may compact the revision soon. Rejects with an EtcdError. */
export async function askCluster(live: Client, backup: BackupIdentity, signal: AbortSignal): Promise<Expected> {
  const { revision } = backup;
  const scan = { signal, timeoutMs: SCAN_TIMEOUT_MS };
  const header = (await live.kv.range({ key: '\0', countOnly: true }, { signal })).header!;
  if (header.clusterId !== BigInt(`0x${backup.cluster}`)) return { kind: 'none', reason: 'it is the backup of another cluster' };
  if (header.revision < revision) return { kind: 'none', reason: `the cluster has not reached revision ${revision}` };
  try {
    const keys = await countKeys(live, revision, scan);
    const hashed = (await isReknit(live, signal)) ? await live.maintenance.hashKV(revision, undefined, scan) : undefined;
    // A hash from before the backup's last compaction covers more versions than the file holds.
    if (hashed === undefined || hashed.compactRevision < backup.compactRevision)
      return { kind: 'keys', keys, digest: await digestKeys(live, revision, scan) };
    return { kind: 'history', keys, hash: hashed.hash, compactRevision: hashed.compactRevision };
  } catch (error) {
    if (!(error instanceof EtcdError && error.message.includes('has been compacted'))) throw error;
    return { kind: 'none', reason: `the cluster has compacted revision ${revision}` };
  }
}

/**
 * @param backup.keys the number of keys in the file
 * @throws BackupDiffersError
 */
export async function compareRestored(
  scratch: Client,
  backup: BackupIdentity & { readonly keys: number },
  expected: Expected,
  signal: AbortSignal,
): Promise<void> {
  const { revision } = backup;
  const scan = { signal, timeoutMs: SCAN_TIMEOUT_MS };
  const differs = (what: string): BackupDiffersError =>
    new BackupDiffersError(
      `The backup of revision ${revision} is wrong: restored, it ${what}. Take a new snapshot with \`reknit backup now\`, and compare the members with \`reknit check\`.`,
    );
  const keys = await countKeys(scratch, revision, scan);
  if (keys !== backup.keys) throw differs(`serves ${keys} of its ${backup.keys} keys`);
  if (expected.kind === 'none') return;
  if (keys !== expected.keys) throw differs(`has ${keys} keys, and the cluster had ${expected.keys}`);
  if (expected.kind === 'keys') {
    if ((await digestKeys(scratch, revision, scan)) !== expected.digest)
      throw differs('has other keys or values than the cluster had');
    return;
  }
  if (expected.compactRevision > backup.compactRevision) await scratch.kv.compact(expected.compactRevision, scan);
  // The newest revision is the backup's. Asked by its number, a member would repeat the hash from before that compaction.
  const { hash } = await scratch.maintenance.hashKV(0, undefined, scan);
  if (hash !== expected.hash) throw differs(`has the hash ${hash}, and the cluster had ${expected.hash}`);
}

async function isReknit(live: Client, signal: AbortSignal): Promise<boolean> {
  try {
    await live.configuration.show({ signal });
    return true;
  } catch (error) {
    if (error instanceof EtcdError && error.code === Code.unimplemented) return false;
    throw error;
  }
}

const countKeys = async (client: Client, revision: number, options: CallOptions): Promise<number> =>
  (await client.kv.range({ ...ALL, revision, countOnly: true }, options)).count;

async function digestKeys(client: Client, revision: number, options: CallOptions): Promise<string> {
  const digest = createHash('sha256');
  let from: Uint8Array = Uint8Array.of(0);
  for (let limit = PAGE_KEYS.first; ;) {
    const { kvs, more } = await client.kv.range({ key: from, rangeEnd: '\0', revision, limit }, options);
    let bytes = 1;
    for (const { key, value, createRevision, modRevision, version, lease } of kvs) {
      digest
        .update(`${[key.length, value.length, createRevision, modRevision, version, lease]};`)
        .update(key)
        .update(value);
      bytes += key.length + value.length;
    }
    if (!more) return digest.digest('hex');
    from = Buffer.concat([kvs.at(-1)!.key, Uint8Array.of(0)]);
    limit = Math.min(PAGE_KEYS.max, limit * 2, Math.ceil((limit * PAGE_BYTES) / bytes));
  }
}
