// The status of a running backup agrees with what a restore returns, when the place, the key or the writers change under it.

import { createSecretKey, randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { ON_NODE } from '../../../../../tests/support/on-node.js';
import {
  BackupError,
  backupNow,
  fingerprintOf,
  inKnownPlace,
  type Keys,
  markVerified,
  prune,
  readCatalogue,
  readEarlierFiles,
  readKeyOfFile,
  removeBranch,
  tryPlace,
} from '../../src/index.js';
import { locateBranch } from '../../src/keyspaces/shard-storage.js';
import { volatileMemory } from '../../src/place.js';
import { Bench, HOUR, type Writer } from '../support/bench.js';
import { MemoryStorage } from '../support/memory-storage.js';

const newKey = () => createSecretKey(randomBytes(32));
const faultsOf = (writer: Writer) => writer.status.problems?.map(({ fault }) => fault);

/** Waits for a check that began after this call, and for all writes before it to be promised. */
async function confirmed(writer: Writer): Promise<void> {
  const now = Date.now();
  await expect
    .poll(() => Math.min(writer.status.confirmedAt ?? 0, writer.status.storedUntil ?? 0), { interval: 5 })
    .toBeGreaterThan(now);
}

async function refuted(writer: Writer, fault: string): Promise<void> {
  await expect.poll(() => faultsOf(writer), { interval: 2 }).toContain(fault);
  expect(writer.status).toMatchObject({ isBroken: true, storedUntil: undefined, confirmedAt: undefined });
}

/** The byte is in the gzip checksum. A change in the compressed data before it may read as a truncated file. */
function flipByte({ files }: MemoryStorage, name: string): void {
  const bytes = Buffer.from(files.get(name)!);
  bytes[bytes.length - 6]! ^= 1;
  files.set(name, bytes);
}

/** Production with a backup, and a cluster that was restored from it. */
async function withCopy() {
  const bench = await Bench.start();
  const memory = volatileMemory();
  const writer = await bench.begin({ memory });
  await writer.stored(await bench.load.put(bench.client, 'a', 'production'));
  const copy = await bench.startRestored();
  await copy.load.run(copy.client, 20);
  return { bench, copy, writer, memory, storage: bench.storage };
}

test('a trial beside an idle cluster neither takes over nor prunes, and the status says so until its branch is removed', async () => {
  const { bench, copy, writer, storage } = await withCopy();
  const own = storage.names(writer.status.branch!);
  const trial = await copy.begin({ storage, memory: volatileMemory(), everyMs: 20, keepMs: 1 });
  await refuted(writer, 'competing');
  await refuted(trial, 'competing');
  await expect.poll(() => storage.states.some((files, at) => files.size < (storage.states[at - 1]?.size ?? 0))).toBe(true);
  await trial.stop();
  expect(storage.names('')).toEqual(expect.arrayContaining(own));
  const branches = [trial, writer].map(({ status }) => `--branch ${status.branch}`);
  await expect(bench.restore()).rejects.toThrow(new RegExp(branches.join('.*'), 's'));
  await expect(prune({ storage, keepMs: 1, now: Date.now() + HOUR })).rejects.toThrow('Nothing is pruned');
  expect((await bench.restore({ branch: writer.status.branch })).revision).toBe(bench.load.revision);

  await removeBranch({ storage, branch: trial.status.branch! });
  await confirmed(writer);
  expect([faultsOf(writer), storage.names(trial.status.branch!)]).toEqual([[], []]);
  expect((await bench.restore()).revision).toBe(bench.load.revision);
  await expect(removeBranch({ storage, branch: writer.status.branch! })).rejects.toThrow('holds the newest backup');
});

test('a cluster that was stopped during a trial backs up again, and a new branch makes it the one that is restored', async () => {
  const { bench, copy, writer, storage, memory } = await withCopy();
  const { client, scratchDirectory, load } = bench;
  await writer.stop();
  await (await copy.begin({ storage, memory: volatileMemory() })).stop();
  await client.kv.compact(await load.run(client, 3));
  const next = await bench.begin({ memory });
  await refuted(next, 'competing');
  await backupNow({ ...ON_NODE, storage, client, scratchDirectory, memory, newBranch: true });
  await expect.poll(() => next.status.branch).toMatch(/^2-/);
  await load.run(client, 3);
  await confirmed(next);
  expect((await bench.restore()).revision).toBe(load.revision);
});

test('a cluster that is restored after the loss of the old one needs no --branch, and leaves the old history alone', async () => {
  const { copy, writer, storage } = await withCopy();
  await writer.stop();
  const old = storage.names(writer.status.branch!);
  const restored = await copy.begin({ storage, memory: volatileMemory() });
  await confirmed(restored);
  await prune({ storage, keepMs: 1, now: Date.now() + HOUR });
  expect([faultsOf(restored), storage.names(writer.status.branch!)]).toEqual([[], old]);
  expect((await copy.restore({ storage })).revision).toBe(copy.load.revision);
});

test('a copy with the same id and the same revisions does not write into the branch of the original', async () => {
  const bench = await Bench.start();
  const original = await bench.begin({ memory: volatileMemory() });
  await original.stored(await bench.load.run(bench.client, 3));
  const copy = await bench.begin({ memory: volatileMemory() });
  expect(copy.status.branch).not.toBe(original.status.branch);
  await refuted(original, 'competing');
});

test.each([
  ['an empty one', () => new Map<string, Buffer>()],
  ['that of another cluster', () => new Map([['place-0123456789abcdef.json', Buffer.from('{}')]])],
])('a place that is swapped for %s gets no file, also from the next writer, until it is back', async (_, swapped) => {
  const bench = await Bench.start();
  const { storage, client, load, scratchDirectory } = bench;
  const memory = volatileMemory();
  const first = await bench.begin({ memory });
  await confirmed(first);
  const mount = (files: ReadonlyMap<string, Buffer>): void => {
    storage.files.clear();
    for (const [name, bytes] of files) storage.files.set(name, bytes);
  };
  const original = new Map(storage.files);
  mount(swapped());
  await refuted(first, 'other-place');
  await load.run(client, 3);
  const second = bench.write({ memory });
  await refuted(second, 'other-place');
  await expect(backupNow({ ...ON_NODE, storage, client, scratchDirectory, memory })).rejects.toThrow('--new-place');
  expect(storage.files).toEqual(swapped());
  mount(original);
  for (const writer of [first, second]) await confirmed(writer);
  expect((await bench.restore()).revision).toBe(load.revision);
});

test('a verification that meets a swapped place reports the place, and not what it finds missing there', async () => {
  const bench = await Bench.start();
  const [{ storage }, memory] = [bench, volatileMemory()];
  const writer = await bench.begin({ memory });
  await confirmed(writer);
  await writer.stop();
  const missing = new BackupError('damaged', 'The snapshot is missing.');
  const verify = (meanwhile: () => void) =>
    inKnownPlace({ storage, memory, signal: new AbortController().signal }, () => {
      meanwhile();
      return Promise.reject(missing);
    });
  await expect(verify(() => undefined)).rejects.toBe(missing);
  await expect(verify(() => storage.files.clear())).rejects.toMatchObject({ fault: 'other-place' });
});

test('a running backup goes on in an emptied place once that is declared the new one', async () => {
  const bench = await Bench.start();
  const { storage, client, load, scratchDirectory } = bench;
  const memory = volatileMemory();
  const writer = await bench.begin({ memory });
  await confirmed(writer);
  const lost = writer.status.branch!;
  storage.files.clear();
  await load.run(client, 3);
  await refuted(writer, 'other-place');
  await backupNow({ ...ON_NODE, storage, client, scratchDirectory, memory, newPlace: true });
  await load.run(client, 3);
  await confirmed(writer);
  expect([faultsOf(writer), storage.names(lost), (await bench.restore()).revision]).toEqual([[], [], load.revision]);
});

const SPOILERS: Record<string, [string, (storage: MemoryStorage, name: string) => unknown]> = {
  removed: ['missing', ({ files }, name) => files.delete(name)],
  truncated: ['truncated', ({ files }, name) => files.set(name, files.get(name)!.subarray(0, -9))],
  changed: ['damaged', flipByte],
};

test.each(Object.keys(SPOILERS))(
  'a snapshot or the newest log that is %s ends the promise until a new snapshot is stored',
  async (how) => {
    const bench = await Bench.start();
    const { storage, client, load } = bench;
    const [fault, spoil] = SPOILERS[how]!;
    const writer = await bench.begin();
    for (const kind of ['snapshot', 'log']) {
      await load.put(client, 'a', kind);
      await confirmed(writer);
      spoil(storage, storage.names(kind).at(-1)!);
      await expect
        .poll(() => writer.reports.find((status) => status.problem?.fault === fault))
        .toMatchObject({ storedUntil: undefined });
      await confirmed(writer);
      writer.reports.length = 0;
      expect(await bench.restore()).toMatchObject({ revision: load.revision, warnings: [] });
    }
  },
);

test('the promise of an idle cluster stops advancing while the storage cannot be listed', async () => {
  const bench = await Bench.start();
  const writer = await bench.begin();
  await confirmed(writer);
  bench.storage.before = () => Promise.reject(new BackupError('storage-away', 'It is away.'));
  const lostAt = Date.now();
  await expect.poll(() => faultsOf(writer)).toContain('storage-away');
  expect(writer.status.storedUntil).toBeLessThanOrEqual(lostAt);
});

test('in S3 a check is one listing, and reads no file that this writer has stored', async () => {
  const bench = await Bench.start();
  const storage = Object.assign(new MemoryStorage(), { place: 's3://bucket' });
  const reads: string[] = [];
  storage.before = (operation, name) => operation === 'read' && reads.push(name);
  const writer = await bench.begin({ storage });
  await bench.load.run(bench.client, 5);
  await confirmed(writer);
  expect(reads).toEqual([]);
  const name = storage.names('log').at(-1)!;
  storage.files.set(name, storage.files.get(name)!.subarray(0, -9));
  await expect.poll(() => writer.reports.some(({ problem }) => problem?.fault === 'truncated')).toBe(true);
});

test('a changed key is followed and reported until the old one is declared, and an unusable one never replaces it', async () => {
  const bench = await Bench.start();
  const { storage, client, load } = bench;
  const [first, second] = [newKey(), newKey()];
  let keys: Keys | undefined = { key: first };
  const readKeys = async (): Promise<Keys> => keys ?? Promise.reject(new BackupError('bad-setting', 'It is empty.'));
  const writer = await bench.begin({ key: first, readKeys });
  keys = undefined;
  await refuted(writer, 'bad-setting');
  const early = await load.run(client, 3);
  await writer.stored(early);

  // The new key cannot store its snapshot, so the log goes on with the old one.
  storage.before = (operation, name) =>
    operation === 'write' && name.includes('snapshot') && Promise.reject(new BackupError('storage-full', 'It is full.'));
  keys = { key: second };
  await refuted(writer, 'storage-full');
  await writer.stored(await load.run(client, 3));
  expect((await bench.restore({ key: first })).revision).toBe(load.revision);

  storage.before = () => undefined;
  await expect.poll(() => faultsOf(writer)).toEqual(['old-key']);
  await load.run(client, 3);
  await confirmed(writer);
  for (const key of [first, second]) expect(writer.status.problem?.message).toContain(fingerprintOf(key));
  const { snapshot, revision } = await bench.restore({ key: second });
  expect(revision).toBe(load.revision);
  expect(await readKeyOfFile({ storage }, snapshot)).toEqual({ kind: 'other', fingerprint: fingerprintOf(second) });
  await expect(bench.restore({ key: second, revision: early })).rejects.toThrow(fingerprintOf(first));

  keys = { key: second, oldKeys: [first] };
  await expect.poll(() => faultsOf(writer)).toEqual([]);
  await bench.restore({ ...keys, revision: early });
});

const BASE64 = `${'A'.repeat(64)}\n${'B'.repeat(22)}==`;
const SAVED = {
  LF: Buffer.from(BASE64),
  CRLF: Buffer.from(BASE64.replace('\n', '\r\n')),
  'UTF-16': Buffer.from(`\ufeff${BASE64}\r\n`, 'utf16le'),
};

test.each([
  ['LF', 'CRLF'],
  ['CRLF', 'LF'],
  ['LF', 'UTF-16'],
] as const)('a backup whose key was saved with %s is read and continued with one in %s', async (before, after) => {
  const bench = await Bench.start();
  const { storage, client, load, scratchDirectory } = bench;
  const [first, key] = [createSecretKey(SAVED[before]), createSecretKey(SAVED[after])];
  await backupNow({ ...ON_NODE, storage, client, scratchDirectory, key: first });
  const writer = await bench.begin({ key });
  await load.run(client, 3);
  await confirmed(writer);
  expect(faultsOf(writer)).toEqual([]);
  expect((await bench.restore({ key })).revision).toBe(load.revision);
  await writer.stop();
  const ofNewShard = locateBranch(storage, `shard-${'0'.repeat(16)}-1-0-`).storage;
  await backupNow({ ...ON_NODE, storage: ofNewShard, client, scratchDirectory, key });
  const files = (await storage.list()).filter(({ name }) => name.endsWith('.rkb'));
  const used = await Promise.all(files.map(async (file) => (await readKeyOfFile({ storage }, file)).fingerprint));
  expect(new Set(used)).toEqual(new Set([fingerprintOf(first)]));
});

test('a key that is put back continues its branch, and nothing is left to report', async () => {
  const bench = await Bench.start();
  const { client, load } = bench;
  const original = newKey();
  let key = original;
  const writer = await bench.begin({ key, readKeys: async () => ({ key }) });
  await writer.stored(await load.run(client, 3));
  const { branch } = writer.status;
  key = newKey();
  await expect.poll(() => faultsOf(writer)).toEqual(['old-key']);
  await writer.stored(await load.run(client, 3));
  key = original;
  await expect.poll(() => faultsOf(writer)).toEqual([]);
  await confirmed(writer);
  expect(await bench.restore({ key })).toMatchObject({ branch, revision: load.revision });
});

test.each(['compacted', 'caught up'])(
  'a time at which the backup did not run is refused, when its revisions were %s later',
  async (how) => {
    const bench = await Bench.start();
    const { client, load } = bench;
    const first = await bench.begin();
    const before = await load.run(client, 3);
    await first.stored(before);
    await first.stop();
    const after = await load.run(client, 3);
    if (how === 'compacted') await client.kv.compact(after);
    const clock = { ...ON_NODE.clock, wall: () => Date.now() + HOUR };
    const second = await bench.begin({ clock, keepMs: 2 * HOUR });
    await confirmed(second);
    const cure = new RegExp(`gap from .* --revision ${before}, .* --revision ${after}\\.`);
    await expect(bench.restore({ to: Date.now() + HOUR / 2 })).rejects.toThrow(cure);
    for (const revision of [before, after]) await bench.restore({ revision });
    expect((await bench.restore({ to: clock.wall() + 1 })).revision).toBe(after);
  },
);

test('a time at which the backup did not run is restored if the cluster did not change meanwhile', async () => {
  const bench = await Bench.start();
  await (await bench.begin()).stop();
  await confirmed(await bench.begin({ clock: { ...ON_NODE.clock, wall: () => Date.now() + HOUR }, keepMs: 2 * HOUR }));
  expect((await bench.restore({ to: Date.now() + HOUR / 2 })).revision).toBe(bench.load.revision);
});

test('damage before the newest snapshot is found among the files since the last verification', async () => {
  const bench = await Bench.start();
  const { client, load, scratchDirectory } = bench;
  const writer = await bench.begin();
  for (const value of ['1', '2', '3']) await writer.stored(await load.put(client, 'a', value));
  await writer.stop();
  await backupNow({ ...ON_NODE, storage: bench.storage, client, scratchDirectory });
  const { snapshots, logs } = (await readCatalogue(bench.storage)).branches[0]!;
  const made = await bench.restore();
  expect(await readEarlierFiles(bench, made)).toEqual({ files: logs.length + 1, faults: [] });
  for (const [fault, spoil] of Object.values(SPOILERS))
    for (const { name } of fault === 'missing' ? [logs.at(-2)!] : [snapshots[0]!, logs.at(-2)!]) {
      const storage = new MemoryStorage(bench.storage.files);
      spoil(storage, name);
      expect((await readEarlierFiles({ storage }, made)).faults).toMatchObject([{ fault }]);
      await markVerified(storage, made, Date.now());
      expect(await readEarlierFiles({ storage }, made)).toEqual({ files: 0, faults: [] });
    }
});

test('a place is tried without leaving a file, and refused if it fails or belongs to another cluster', async () => {
  const [bench, other] = [await Bench.start(), await Bench.start()];
  const { storage, client } = bench;
  await tryPlace({ ...ON_NODE, storage, client, memory: volatileMemory() }, 'write');
  expect([storage.states.length, storage.files.size]).toEqual([2, 0]);
  await (await other.begin({ storage })).stop();
  await expect(tryPlace({ ...ON_NODE, storage, client }, 'read')).rejects.toMatchObject({ fault: 'other-cluster' });
  storage.before = (operation) => operation === 'write' && Promise.reject(new BackupError('storage-denied', 'It is read-only.'));
  await expect(tryPlace({ ...ON_NODE, storage, client: other.client }, 'write')).rejects.toMatchObject({
    fault: 'storage-denied',
  });
});
