// Compares a cluster's keys with a state in the backup. Each key tells when it was created and last changed, so this works even
// after the cluster has compacted that revision.
import { createHash } from 'node:crypto';
import { toBinaryString } from '@reknit/base';
import { type Client, EtcdError, type KeyValue } from '@reknit/client';
import type { SnapshotContent, Version } from '@reknit/etcd-snapshot';
import { type Branch, reachOf } from '../catalogue.js';
import { isFileFault } from '../errors.js';
import { FIRST_KEY, SCAN_TIMEOUT_MS } from '../follow/calls.js';
import type { Repository } from '../format/framing.js';
import { firstRevisionOf } from '../history.js';
import { keyAfter } from '../move/compare.js';
import { readStoredState } from '../restore/materialize.js';
import type { ScratchOptions } from '../scratch-file.js';

export interface CompareOptions extends Repository, ScratchOptions {
  readonly client: Client;
  readonly signal: AbortSignal;
}

export type Likeness =
  /** Keys have the stored values and revisions, and none contradicts. */
  | 'same'
  /** The cluster has a key that cannot follow from the stored state. */
  | 'different'
  /** Keys were created at the stored revisions, but all have changed since. */
  | 'plausible'
  /** No key of the stored state is left. */
  | 'disjoint'
  /** Neither side has a key from that time. */
  | 'empty'
  | 'unreadable';

/** Two histories differ in their latest writes, so this many of the latest keys are compared. */
const SAMPLE_KEYS = 10_000;
const PAGE_BYTES = 4 * 1024 * 1024;
const PAGE_KEYS = { first: 16, max: 10_000 };
/** Each branch that is tried costs the download of a snapshot. */
const SOURCES_MAX = 3;

interface Sampled extends Pick<Version, 'revision' | 'createRevision' | 'version'> {
  readonly key: string;
  readonly digest: string;
}

/** Compares with the last state of the branch that can be restored. */
export async function compareState(options: CompareOptions, branch: Branch): Promise<Likeness> {
  const snapshot = branch.snapshots.at(-1);
  if (snapshot === undefined) return 'unreadable';
  const revision = reachOf(branch, snapshot.revision);
  const exact = await sampleKeys(options, revision, 'as they were').catch((error: unknown) =>
    isCompactedError(error) ? undefined : Promise.reject(error),
  );
  const sample = exact ?? (await sampleKeys(options, revision, 'as they are'));
  return await inStoredState(options, branch, revision, (content): Likeness => {
    if (sample.length === 0) return hasKeys(content) ? (exact === undefined ? 'disjoint' : 'different') : 'empty';
    if (countFitting(sample, content) < sample.length) return 'different';
    return sample.some((key) => key.revision <= revision) ? 'same' : 'plausible';
  });
}

/** Tells whether a restored cluster has keys from the time of these branches, and the branches know none of them. */
export async function isRestoredFromElsewhere(options: CompareOptions, branches: readonly Branch[]): Promise<boolean> {
  const last = Math.max(...branches.map(({ lastRevision }) => lastRevision));
  const sample = (await sampleKeys(options, last, 'as they are')).filter(({ revision }) => revision <= last);
  if (sample.length === 0) return false;
  // The restore may have gone back to any moment since the latest of these keys was written.
  const written = Math.max(...sample.map(({ revision }) => revision));
  const sources = branches
    .filter(({ lastRevision, snapshots }) => lastRevision >= written && snapshots.length > 0)
    .sort((a, b) => b.generation - a.generation || firstRevisionOf(a) - firstRevisionOf(b));
  for (const branch of sources.slice(0, SOURCES_MAX)) {
    const knowsAny = (content: SnapshotContent): boolean => [...storedAs(sample, content)].some(isSameKey);
    if ((await inStoredState(options, branch, Math.max(written, firstRevisionOf(branch)), knowsAny)) !== false) return false;
  }
  return sources.length > 0;
}

export const isCompactedError = (error: unknown): boolean =>
  error instanceof EtcdError && error.message.includes('has been compacted');

async function inStoredState<Result>(
  { storage, key, oldKeys, scratchDirectory, reserveBytes, signal }: CompareOptions,
  branch: Branch,
  revision: number,
  read: (content: SnapshotContent) => Result,
): Promise<Result | 'unreadable'> {
  try {
    return await readStoredState({ storage, key, oldKeys, scratchDirectory, reserveBytes, signal }, branch, revision, read);
  } catch (error) {
    if (isFileFault(error)) return 'unreadable';
    throw error;
  }
}

/** Returns the latest of the keys that existed at the revision. */
async function sampleKeys(
  { client, signal }: CompareOptions,
  revision: number,
  state: 'as they were' | 'as they are',
): Promise<readonly Sampled[]> {
  const knownAt = (key: Sampled): number => (key.revision <= revision ? key.revision : key.createRevision);
  const range = { rangeEnd: FIRST_KEY, revision: state === 'as they were' ? revision : 0 };
  let sample: readonly Sampled[] = [];
  for (let [key, limit] = [FIRST_KEY, PAGE_KEYS.first]; ;) {
    const { kvs, more } = await client.kv.range({ ...range, key, limit }, { signal, timeoutMs: SCAN_TIMEOUT_MS });
    const existed = kvs.filter(({ createRevision }) => createRevision <= revision).map((kv) => sampled(kv, kv.modRevision));
    sample = [...sample, ...existed].sort((a, b) => knownAt(b) - knownAt(a)).slice(0, SAMPLE_KEYS);
    if (!more) return sample;
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    key = keyAfter(kvs.at(-1)!.key);
    limit = Math.min(PAGE_KEYS.max, limit * 4, Math.ceil((limit * PAGE_BYTES) / bytes));
  }
}

function sampled({ key, value, createRevision, version }: KeyValue | Version, revision: number): Sampled {
  const digest = createHash('sha256').update(value).digest('base64');
  return { key: toBinaryString(key), digest, revision, createRevision, version };
}

type Pair = readonly [live: Sampled, stored: Sampled];

/** Pairs each key of the sample with the stored one, if that exists. */
function storedAs(sample: readonly Sampled[], content: SnapshotContent): Iterable<Pair> {
  const wanted = new Map(sample.map((live) => [live.key, live]));
  const stored = new Map<Sampled, Sampled>();
  for (const version of content.versions()) {
    const live = wanted.get(toBinaryString(version.key));
    if (live === undefined) continue;
    if (version.deleted) stored.delete(live);
    else stored.set(live, sampled(version, version.revision));
  }
  return stored;
}

const isSameKey = ([live, stored]: Pair): boolean =>
  live.createRevision === stored.createRevision &&
  (live.revision !== stored.revision || (live.version === stored.version && live.digest === stored.digest));

/** A key that has changed since the stored state has gained at most one version with each revision. */
function countFitting(sample: readonly Sampled[], content: SnapshotContent): number {
  return [...storedAs(sample, content)].filter(isSameKey).filter(([live, stored]) => {
    const [revisions, versions] = [live.revision - content.revision, live.version - stored.version];
    return revisions <= 0 ? live.revision === stored.revision : versions > 0 && versions <= revisions;
  }).length;
}

function hasKeys(content: SnapshotContent): boolean {
  const keys = new Set<string>();
  for (const { key, deleted } of content.versions()) keys[deleted ? 'delete' : 'add'](toBinaryString(key));
  return keys.size > 0;
}
