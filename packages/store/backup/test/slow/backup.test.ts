// The continuous backup of a real member. `Bench.restore` compares each result with the model of the load.

import { createSecretKey, randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import * as api from '@reknit/etcd-api';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ON_NODE } from '../../../../../tests/support/on-node.js';
import { BackupError, backupNow, markVerified, prune, readCatalogue } from '../../src/index.js';
import { Bench, HOUR } from '../support/bench.js';
import { MemoryStorage } from '../support/memory-storage.js';

const branchesOf = async (storage: MemoryStorage): Promise<string[]> =>
  (await readCatalogue(storage)).branches.map(({ name }) => name);

test('every revision can be restored, whole or by prefix, with a key and across several snapshots', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const key = createSecretKey(randomBytes(32));
  const first = await load.run(client, 10);
  const writer = await bench.begin({ key, everyMs: 50 });
  for (let round = 0; round < 3; round++) {
    const revision = await load.run(client, 15);
    await expect.poll(() => writer.status.snapshot?.revision).toBe(revision);
  }
  await writer.stored(load.revision);
  await writer.stop();
  for (let revision = first; revision <= load.revision; revision++) await bench.restore({ key, revision });
  const orders = await bench.restore({ key, revision: load.revision - 5, prefix: Buffer.from('orders/') });
  expect(Object.keys(orders.keys).length).toBeGreaterThan(3);
  expect(orders.highestRevision).toBe(load.revision);
  for (const revision of [first - 1, load.revision + 1])
    await expect(bench.restore({ key, revision })).rejects.toThrow(`has revisions ${first} to ${load.revision}`);
  await expect(bench.restore()).rejects.toMatchObject({ fault: 'key-missing', message: expect.stringContaining('--key-file') });
  await expect(bench.restore({ storage: new MemoryStorage() })).rejects.toMatchObject({ fault: 'empty' });
  expect(readdirSync(bench.scratchDirectory)).toEqual(['restored.db']);
  expect(await branchesOf(storage)).toHaveLength(1);
});

test('a time restores what was written before it and nothing later, with the leases of that moment', async () => {
  const bench = await Bench.start();
  const { load, client } = bench;
  const before = Date.now() - 1;
  const writer = await bench.begin();
  const settled = async (): Promise<number> => {
    const now = Date.now();
    await expect.poll(() => writer.status.storedUntil).toBeGreaterThan(now);
    const time = Date.now();
    await expect.poll(Date.now).toBeGreaterThan(time + 1);
    return time;
  };
  const { ID } = await client.leases.grant({ ttl: 7777 });
  const revision = await load.put(client, 'a', '1');
  const early = await settled();
  await client.leases.revoke(ID);
  await load.put(client, 'a', '2');
  const late = await settled();
  expect(await bench.restore({ to: early })).toMatchObject({ revision, leases: [{ id: ID, ttl: 7777 }] });
  expect(await bench.restore({ to: late })).toMatchObject({ revision: revision + 1, leases: [] });
  await expect(bench.restore({ to: before })).rejects.toMatchObject({ fault: 'out-of-range' });
});

test('a second writer continues the branch without a snapshot, and two at once do no harm', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const first = await bench.begin();
  await first.stored(await load.run(client, 20));
  const second = await bench.begin({ flushMs: 33 });
  for (let round = 0; round < 4; round++) await first.stored(await load.run(client, 15));
  await Promise.all([first.stop(), second.stop()]);
  await load.run(client, 20);
  await bench.begin();
  expect(storage.names('snapshot')).toHaveLength(1);
  expect(await bench.restore()).toMatchObject({ revision: load.revision, warnings: [] });
});

test('a history that was compacted meanwhile begins a new branch, and the old one stays restorable', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const writer = await bench.begin();
  const old = await load.run(client, 10);
  await writer.stored(old);
  await writer.stop();
  await client.kv.compact(await load.run(client, 10));
  await (await bench.begin()).stored(await load.run(client, 10));
  expect(await branchesOf(storage)).toHaveLength(2);
  expect((await bench.restore()).revision).toBe(load.revision);
  await bench.restore({ revision: old });
  await expect(bench.restore({ revision: old + 1 })).rejects.toMatchObject({ fault: 'out-of-range' });
});

test('a restore says so when it passes over a newer branch that has lost its snapshot', async () => {
  const bench = await Bench.start();
  const { load, client, storage, scratchDirectory } = bench;
  const old = await backupNow({ ...ON_NODE, storage, client, scratchDirectory });
  await client.kv.compact(await load.run(client, 10));
  const writer = await bench.begin();
  await writer.stored(await load.run(client, 10));
  await writer.stop();
  for (const name of storage.names(`${writer.status.branch}/snapshot`)) storage.files.delete(name);
  const message = expect.stringContaining(`up to revision ${load.revision}`);
  expect(await bench.restore()).toMatchObject({ revision: old.revision, warnings: [{ fault: 'missing', message }] });
  await expect(bench.restore({ ifNewerIsUnusable: 'refuse' })).rejects.toThrow(`--branch ${old.branch}`);
  for (const choice of [{ to: old.time }, { revision: old.revision }, { branch: old.branch }])
    expect((await bench.restore(choice)).warnings).toEqual([]);
  await backupNow({ ...ON_NODE, storage, client, scratchDirectory });
  expect(await bench.restore()).toMatchObject({ revision: load.revision, warnings: [] });
});

test('a snapshot of a cluster that has lost its data does not enter the branch', async () => {
  const [bench, emptied] = [await Bench.start(), await Bench.start()];
  let source = bench.client;
  const client = new Proxy(bench.client, {
    get: (target, name) =>
      name === 'snapshot' ? (options) => source.snapshot(options) : (target[name].bind?.(target) ?? target[name]),
  });
  const revision = await bench.load.run(bench.client, 10);
  const writer = await bench.begin({ client, everyMs: 50 });
  source = emptied.client;
  await expect.poll(() => writer.status.problem?.message).toContain(`revision 1, although it had reached ${revision}`);
  await writer.stop();
  expect((await readCatalogue(bench.storage)).branches[0].snapshots[0].revision).toBe(revision);
});

test('a snapshot without the key is not stored beside an encrypted backup, unless a new branch is asked for', async () => {
  const { storage, client, scratchDirectory } = await Bench.start();
  const plain = { storage, client, scratchDirectory };
  await backupNow({ ...ON_NODE, ...plain, key: createSecretKey(randomBytes(32)) });
  const stored = storage.names('');
  await expect(backupNow({ ...ON_NODE, ...plain })).rejects.toMatchObject({ fault: 'key-missing' });
  expect(storage.names('')).toEqual(stored);
  await backupNow({ ...ON_NODE, ...plain, newBranch: true });
  await backupNow({ ...ON_NODE, ...plain });
});

test('while the storage fails it is reported and retried ever more rarely, the buffer is bounded, and a compaction is survived', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const delays: number[] = [];
  const after = (delay: number, callback: () => void) => {
    if (delay >= 250 && delay <= 4000) delays.push(delay);
    return ON_NODE.clock.after(delay >= 250 && delay < 5000 ? 20 : delay === 15_000 ? HOUR : Math.min(delay, 5000), callback);
  };
  const writer = await bench.begin({ clock: { ...ON_NODE.clock, after } });
  await writer.stored(await load.put(client, 'a', 'stored'));
  storage.before = () => Promise.reject(new BackupError('storage-full', 'It is full.'));
  const lost = await load.put(client, 'a', 'not yet');
  const acknowledged = Date.now();
  await expect.poll(() => writer.status.problem?.fault).toBe('storage-full');
  for (let count = 0; count < 48; count++) await load.put(client, 'large', String(count % 10).repeat(1_000_000));
  await client.kv.compact(load.revision);
  await expect.poll(() => delays).toEqual([250, 500, 1000, 2000, 4000]);
  expect(writer.status.storedUntil ?? 0).toBeLessThanOrEqual(acknowledged);
  storage.before = () => undefined;
  await writer.stored(await load.put(client, 'large', 'small'));
  await expect.poll(() => writer.status.problem).toBeUndefined();
  const [newer, older] = (await readCatalogue(storage)).branches;
  // An unbounded buffer would have held all of it.
  expect(older!.lastRevision).toBeLessThan(lost + 40);
  expect(await bench.restore()).toMatchObject({ branch: newer!.name, revision: load.revision });
  await bench.restore({ revision: lost });
});

test('the log goes on while a snapshot cannot be stored, and a hanging storage is reported and does not prevent the end', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const after = (delay: number, callback: () => void) => ON_NODE.clock.after(delay >= 5000 ? 200 : delay, callback);
  const writer = await bench.begin({ everyMs: 20, clock: { ...ON_NODE.clock, after } });
  const hung = new Set<() => void>();
  onTestFinished(() => {
    for (const release of hung) release();
  });
  const hang = (): Promise<void> => new Promise((resolve) => hung.add(resolve));
  storage.before = (operation, name) => operation === 'write' && name.includes('snapshot') && hang();
  await expect.poll(() => hung.size).toBe(1);
  await writer.stored(await load.run(client, 10));
  storage.before = hang;
  await load.run(client, 1);
  await expect.poll(() => writer.status.problem?.message).toMatch(/did not accept a small file/);
  await writer.stop();
});

test('a prune that failed is tried again before the next snapshot, so that its problem ends', async () => {
  const bench = await Bench.start();
  const { storage } = bench;
  const away = new BackupError('storage-away', 'It is away.');
  storage.before = (operation) => operation === 'list' && storage.names('snapshot').length > 0 && Promise.reject(away);
  const writer = await bench.begin();
  await expect.poll(() => writer.status.problem?.fault).toBe('storage-away');
  storage.before = () => undefined;
  await expect.poll(() => writer.status.problem).toBeUndefined();
});

test('a snapshot is not taken into the reserve of the disk', async () => {
  const bench = await Bench.start();
  const writer = bench.write({ reserveBytes: 2 ** 60 });
  await expect.poll(() => writer.status.problem?.fault).toBe('scratch-full');
  expect(writer.status.storedUntil).toBeUndefined();
});

test('another cluster does not write into the place, unless it is declared the successor', async () => {
  const [bench, other] = [await Bench.start(), await Bench.start()];
  const { storage } = bench;
  const writer = await bench.begin();
  await writer.stored(await bench.load.run(bench.client, 20));
  await writer.stop();
  const files = storage.files.size;
  const intruder = other.write({ storage });
  await expect.poll(() => intruder.status.problem?.fault).toBe('other-cluster');
  const now = { storage, client: other.client, scratchDirectory: other.scratchDirectory };
  await expect(backupNow({ ...ON_NODE, ...now })).rejects.toThrow(/holds the backup of cluster .*--new-branch/);
  expect(storage.files.size).toBe(files);
  await backupNow({ ...ON_NODE, ...now, newBranch: true });
  await intruder.stored(await other.load.put(other.client, 'a', 'other'));
  expect(await other.restore({ storage })).toMatchObject({ revision: 2, highestRevision: bench.load.revision });
});

test('a cluster with the same id and another history is refused, whether its revision is lower or higher', async () => {
  const [bench, twin] = [await Bench.start(), await Bench.start()];
  const writer = await bench.begin();
  await writer.stored(await bench.load.put(bench.client, 'a', 'precious'));
  const { clusterId } = (await bench.client.kv.range({ key: 'a' })).header!;
  const range: typeof twin.client.kv.range = async (...words) => {
    const answer = await twin.client.kv.range(...words);
    return { ...answer, header: { ...answer.header!, clusterId } };
  };
  const client = { ...twin.client, kv: { ...twin.client.kv, range } };
  for (let round = 0; round < 3; round++) {
    await expect(
      backupNow({ ...ON_NODE, storage: bench.storage, client, scratchDirectory: twin.scratchDirectory }),
    ).rejects.toThrow(/another history/);
    await twin.load.put(twin.client, 'a', 'other');
  }
});

test('two clusters that write side by side are reported, and a restore must choose', async () => {
  const bench = await Bench.start();
  const { storage } = bench;
  let ahead = 0;
  const options = { storage, everyMs: 50, clock: { ...ON_NODE.clock, wall: () => Date.now() + ahead } };
  const writer = await bench.begin(options);
  await writer.stored(await bench.load.put(bench.client, 'a', 'original'));
  const copy = await bench.startRestored();
  await copy.begin(options);
  ahead = HOUR / 2;
  await expect.poll(() => writer.status.problem?.message).toMatch(/Another cluster writes/);
  // The writer reports the rival at once, and stores the file that proves it once its cluster has answered again.
  await vi.waitFor(() => expect(bench.restore()).rejects.toThrow(/Choose one with --branch/), { timeout: 60_000 });
  await bench.restore({ branch: writer.status.branch });
});

test('a new user is in the backup without waiting for the interval', async () => {
  const bench = await Bench.start();
  await bench.begin();
  const request = api.encodeAuthUserAddRequest(api.createAuthUserAddRequest({ name: 'ada', password: 'secret' }));
  await bench.client.call({ path: '/etcdserverpb.Auth/UserAdd', effect: 'write' }, request);
  await expect.poll(async () => (await bench.restore()).auth.users).toHaveLength(1);
});

test('an unusable file is named, with the revision up to which the backup can still be restored', async () => {
  const bench = await Bench.start();
  const { load, client, scratchDirectory } = bench;
  const writer = await bench.begin();
  for (let round = 0; round < 3; round++) await writer.stored(await load.run(client, 8));
  const snapshot = await backupNow({ ...ON_NODE, storage: bench.storage, client, scratchDirectory });
  for (let round = 0; round < 3; round++) await writer.stored(await load.run(client, 8));
  await writer.stop();
  const logs = (await readCatalogue(bench.storage)).branches[0]!.logs.filter(({ after, revision }) => after < revision);
  const [early, late] = [logs[1]!, logs.at(-2)!];
  const spoilers: Record<string, (bytes: Buffer) => Buffer | undefined> = {
    missing: () => undefined,
    truncated: (bytes) => bytes.subarray(0, -9),
    damaged: (bytes) => Buffer.concat([bytes.subarray(0, -8), Buffer.alloc(8)]),
    foreign: () => Buffer.from('<html>'),
    newer: () => Buffer.from('reknit-backup 2 \n'),
  };
  for (const [fault, spoil] of Object.entries(spoilers)) {
    const spoiled = (...files: { name: string }[]): { storage: MemoryStorage } => {
      const storage = new MemoryStorage(bench.storage.files);
      for (const { name } of files) {
        const bytes = spoil(storage.files.get(name)!);
        if (bytes === undefined) storage.files.delete(name);
        else storage.files.set(name, bytes);
      }
      return { storage };
    };
    for (const to of [undefined, Date.now()]) {
      const message = expect.stringContaining(`--revision ${late.after}`);
      await expect(bench.restore({ ...spoiled(late), to })).rejects.toMatchObject({
        fault,
        message,
        restorableRevision: late.after,
      });
    }
    await bench.restore({ ...spoiled(late), revision: late.after });
    expect(await bench.restore(spoiled(early))).toMatchObject({ revision: load.revision, warnings: [] });
    const warnings = fault === 'missing' ? [] : [{ fault }];
    expect(await bench.restore(spoiled(snapshot))).toMatchObject({ revision: load.revision, warnings });
    await expect(bench.restore(spoiled(snapshot, early))).rejects.toMatchObject({ fault, restorableRevision: early.after });
  }
  // Only a mark can show that the last file is missing.
  await markVerified(bench.storage, await bench.restore(), Date.now());
  for (const { name, revision } of (await readCatalogue(bench.storage)).branches[0]!.logs)
    if (revision === load.revision) bench.storage.files.delete(name);
  await expect(bench.restore()).rejects.toMatchObject({ fault: 'missing', restorableRevision: logs.at(-1)!.after });
});

test('after a kill at any step of a backup nothing stored is lost, and the next writer goes on', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const promised: number[] = [];
  storage.before = (operation) =>
    (operation === 'write' || operation === 'remove') && (promised[storage.states.length] = writer.status.storedRevision ?? 0);
  const writer = bench.write({ everyMs: 150, keepMs: 150 });
  await writer.stored(1);
  await writer.stored(await load.run(client, 10));
  const [oldest] = storage.names('log');
  while (storage.files.has(oldest!)) await writer.stored(await load.run(client, 3));
  await writer.stop();
  for (const [step, files] of storage.states.slice(0, 60).entries()) {
    const left = new MemoryStorage(files);
    if (left.names('snapshot').length === 0) expect(promised[step + 1] ?? 0).toBe(0);
    else expect((await bench.restore({ storage: left })).revision).toBeGreaterThanOrEqual(promised[step + 1] ?? 0);
    await (await bench.begin({ storage: left })).stop();
    expect((await bench.restore({ storage: left })).revision).toBe(load.revision);
  }
});

test('small log files are replaced by one, without loss at any step or for a restore under way', async () => {
  const bench = await Bench.start();
  const { load, client, storage } = bench;
  const writer = await bench.begin();
  await writer.stored(await load.run(client, 5));
  const early = new Map(storage.files);
  const first = storage.names('log').at(-1)!;
  const revision = load.revision;
  while (storage.files.has(first)) await writer.stored(await load.put(client, 'large', 'x'.repeat(1_400_000)));
  await writer.stop();
  for (const files of storage.states.filter((state) => state.size > early.size || !state.has(first)).slice(-8))
    await bench.restore({ storage: new MemoryStorage(files), revision });
  const changing = new MemoryStorage(early);
  changing.before = (operation) => {
    if (operation !== 'read') return;
    changing.files.clear();
    for (const [name, bytes] of storage.files) changing.files.set(name, bytes);
  };
  expect(await bench.restore({ storage: changing })).toMatchObject({ revision, warnings: [] });
});

test('after a kill at any step of a prune the window, the newest backup and the newest verified one are restorable', async () => {
  const bench = await Bench.start();
  const { load, client, storage, scratchDirectory } = bench;
  let time = Date.now();
  const marks = [];
  // Each round is a day. The third begins a new branch, and the first two are verified.
  for (let day = 0; day < 5; day++) {
    time += 24 * HOUR;
    const clock = { ...ON_NODE.clock, wall: () => time };
    if (day === 2) await client.kv.compact(await load.run(client, 5));
    const writer = await bench.begin({ clock, everyMs: 1000 * HOUR, keepMs: 1000 * HOUR });
    await writer.stored(await load.run(client, 5));
    await backupNow({ ...ON_NODE, storage, client, scratchDirectory, clock });
    await writer.stored(await load.run(client, 5));
    await writer.stop();
    const restored = await bench.restore();
    marks.push(restored);
    if (day < 2) await markVerified(storage, restored, time);
  }
  const branch = marks[4]!.branch;
  storage.files.set('notes.txt', Buffer.from('mine'));
  storage.files.set(`${marks[0]!.snapshot.name}.0123abcd.part`, Buffer.from('half'));
  const options = { storage, keepMs: 12 * HOUR, now: time };
  const planned = await prune({ ...options, dryRun: true });
  const from = storage.states.length;
  expect(await prune(options)).toEqual(planned);
  expect(storage.states.length - from).toBeGreaterThan(8);
  for (const files of storage.states.slice(from)) {
    const left = new MemoryStorage(files);
    for (const revision of [marks[1]!.revision, marks[3]!.snapshot.revision + 1, load.revision])
      await bench.restore({ storage: left, revision });
    expect((await readCatalogue(left)).verified?.revision).toBe(marks[1]!.revision);
    await prune({ ...options, storage: left });
    expect(left.names('')).toEqual(storage.names(''));
  }
  expect(storage.names('snapshot')).toEqual([1, 3, 4].map((day) => marks[day]!.snapshot.name).sort());

  await prune({ storage, keepMs: 1, now: time + 1000 * HOUR });
  expect(storage.names('snapshot')).toHaveLength(2);
  await markVerified(storage, await bench.restore(), time);
  await prune({ storage, keepMs: 1, now: time + 1000 * HOUR });
  expect(storage.names('').filter((name) => !name.startsWith(branch))).toEqual(['notes.txt', ...storage.names('place-')]);
  expect((await bench.restore()).revision).toBe(load.revision);
});
