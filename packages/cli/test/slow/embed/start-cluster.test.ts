import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { testAuthority } from '../../../../../tests/support/certificates.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { freeLoopbackPorts } from '../../../src/embed/free-ports.js';
import {
  createClient,
  directoryStorage,
  type LocalCluster,
  memoryStorage,
  startCluster,
  startMember,
} from '../../../src/index.js';

const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);
const disposables: AsyncDisposable[] = [];
const opened = <T extends AsyncDisposable>(one: T): T => {
  disposables.push(one);
  return one;
};
afterEach(async () => {
  for (const one of disposables.splice(0).reverse()) await one[Symbol.asyncDispose]();
});

const stored = async (cluster: LocalCluster, key: string, endpoint?: string): Promise<string> =>
  text((await cluster.client().kv.range({ key }, { endpoint })).kvs[0]?.value);

describe.each(['memory', 'disk'] as const)('a cluster with its state in %s', (storage) => {
  test("starts, serves and elects a leader while the application's timers are fake", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await using cluster = await startCluster({ storage });
    await cluster.client().put('k', 'v');
    await cluster.leader!.kill();
    await expect.poll(() => cluster.leader).toBeDefined();
    const next = cluster.leader!;
    await cluster.client({ endpoints: [next.endpoint] }).put('k', 'w');
    expect(await stored(cluster, 'k', next.endpoint)).toBe('w');
  });

  test('serves on every node what was written on one', async () => {
    const cluster = opened(await startCluster({ storage }));
    const [first] = cluster.endpoints;
    await cluster.client({ endpoints: [first!] }).kv.put({ key: 'k', value: 'v' });
    expect(cluster.endpoints).toHaveLength(3);
    for (const endpoint of cluster.endpoints) expect(await stored(cluster, 'k', endpoint)).toBe('v');
    expect(cluster.nodes.filter(({ leads }) => leads)).toEqual([cluster.leader]);
  });

  test('goes on when its leader is killed, and takes it back with all that was written', async () => {
    const cluster = opened(await startCluster({ storage }));
    const client = cluster.client();
    await client.kv.put({ key: 'before', value: '1' });
    const killed = cluster.leader!;
    await killed.kill();
    expect(killed.running).toBe(false);
    await client.kv.range({ key: 'before' });
    await client.kv.put({ key: 'after', value: '2' });
    await killed.start();
    expect(await stored(cluster, 'before', killed.endpoint)).toBe('1');
    expect(await stored(cluster, 'after', killed.endpoint)).toBe('2');
  });

  test('remembers everything when all of its nodes were stopped', async () => {
    const cluster = opened(await startCluster({ storage }));
    await cluster.client().kv.put({ key: 'k', value: 'v' });
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    expect(cluster.leader).toBeUndefined();
    await Promise.all(cluster.nodes.map((node) => node.start()));
    expect(await stored(cluster, 'k')).toBe('v');
  });
});

test('a stopped cluster leaves no file behind and answers nobody', async () => {
  const mine = (): readonly string[] => readdirSync(tmpdir()).filter((name) => /^reknit-\w{6}$/.test(name));
  const before = mine();
  const cluster = await startCluster({ nodes: 1, storage: 'disk' });
  const client = cluster.client();
  await cluster.stop();
  expect(mine().filter((name) => !before.includes(name))).toEqual([]);
  await expect(client.kv.put({ key: 'k' })).rejects.toMatchObject({ reason: 'closed', outcome: 'refused' });
});

test('clusters live side by side and know nothing of each other', async () => {
  const clusters = await Promise.all([1, 2].map(() => startCluster({ nodes: 1 })));
  clusters.forEach(opened);
  await Promise.all(clusters.map((cluster, at) => cluster.client().kv.put({ key: 'k', value: String(at) })));
  expect(await Promise.all(clusters.map((cluster) => stored(cluster, 'k')))).toEqual(['0', '1']);
});

test('a start during a stop waits for its end; a second start does nothing', async () => {
  const cluster = opened(await startCluster({ nodes: 1 }));
  const node = cluster.nodes[0]!;
  const stopped = node.stop();
  await Promise.all([stopped, node.start(), node.start()]);
  expect(node.running).toBe(true);
  await cluster.client().kv.put({ key: 'k' });
});

test('a node that is about to start when its cluster is stopped stays down', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const node = cluster.nodes[0]!;
  await node.kill();
  const starting = Promise.allSettled([node.start()]);
  await cluster.stop();
  await starting;
  expect(node.running).toBe(false);
  await expect(fetch(`http://${node.endpoint}/health`)).rejects.toThrow();
});

test.each([0, 2.5, 16, Number.NaN])('a cluster of %s nodes is refused', async (nodes) => {
  await expect(startCluster({ nodes })).rejects.toThrow(/nodes: .* whole number from 1 to 15/);
});

test.each([
  [{ protocol: 'Raft' }, "protocol must be one of 'raft', 'paxos', 'zab', not 'Raft'"],
  [{ node: 3 }, 'there is no option node; did you mean nodes?'],
  [{ nodes: '3' }, "nodes must be a number, not '3'"],
  [{ storage: 'file' }, "storage must be one of 'memory', 'disk'"],
  [{ electionTimeoutMs: 0 }, 'electionTimeoutMs must be a number of milliseconds above 0'],
  [3, 'the options must be an object'],
])('the cluster options %j are refused by name', async (options, message) => {
  await expect(startCluster(options as never)).rejects.toThrow(`startCluster: ${message}`);
});

describe('an embedded member', () => {
  const single = async (): Promise<Parameters<typeof startMember>[0]> => {
    const [client, peer] = await freeLoopbackPorts(2);
    return {
      name: 'only',
      cluster: { only: `127.0.0.1:${peer}` },
      clientAddress: `127.0.0.1:${client}`,
      storage: memoryStorage(),
      secret: randomBytes(16),
    };
  };

  test('keeps its state in its directory', async () => {
    const directory = scratchDirectory();
    const options = { ...(await single()), storage: directoryStorage(directory) };
    const member = opened(await startMember(options));
    await member.ready;
    expect(existsSync(join(directory, 'wal'))).toBe(true);
    expect([member.leads, member.endpoint]).toEqual([true, options.clientAddress]);
    await member.stop();
  });

  test.each(['directory', 'memory'])('is the only writer of its %s until it has stopped', async (kind) => {
    const options = { ...(await single()), ...(kind === 'directory' && { storage: directoryStorage(scratchDirectory()) }) };
    const inUse = { code: 'data-directory-in-use' };
    const first = opened(await startMember(options));
    await first.ready;
    const client = createClient({ endpoints: [first.endpoint] });
    onTestFinished(() => client.close());
    await expect(startMember(options)).rejects.toMatchObject(inUse);
    await client.put('order', 'paid');
    await first.stop('at-once');
    const stranger = { ...options, token: 'another cluster' };
    await expect(startMember(stranger)).rejects.toMatchObject({ code: 'data-directory-foreign' });
    await opened(await startMember(options)).ready;
    await first.stop();
    await expect(startMember(options)).rejects.toMatchObject(inUse);
    expect(await client.get('order')).toBe('paid');
  });

  test('reports a size in use while it is empty, because the gateway omits a zero', async () => {
    const directory = scratchDirectory();
    await using member = await startMember({ ...(await single()), storage: directoryStorage(directory) });
    await member.ready;
    const client = createClient({ endpoints: [member.endpoint] });
    onTestFinished(() => client.close());
    expect((await client.maintenance.status()).dbSizeInUse).toBeGreaterThan(0);
  });

  test('uses TLS for clients and peers, and serves only clients with a certificate', async () => {
    const directory = scratchDirectory();
    const authority = await testAuthority(directory);
    const { certFile: cert, keyFile: key } = await authority.issue('member');
    const tls = { ca: authority.caFile, cert, key };
    const [a, b, ...clientAddresses] = (await freeLoopbackPorts(4)).map((port) => `127.0.0.1:${port}`);
    const logged: unknown[] = [];
    const log = { log: (...line: unknown[]) => void logged.push(line) };
    const shared = { cluster: { a: a!, b: b! }, secret: randomBytes(16), tls, log };
    const start = async (name: string, at: number) =>
      opened(await startMember({ ...shared, name, clientAddress: clientAddresses[at]!, storage: memoryStorage() }));
    const [member] = await Promise.all(['a', 'b'].map(start));
    await member!.ready;
    await using client = createClient({ endpoints: member!.endpoint, tls, timeoutMs: 60_000 });
    await client.kv.put({ key: 'a', value: 'b' });
    await using anonymous = createClient({ endpoints: member!.endpoint, tls: { ca: tls.ca }, retry: 'none' });
    await expect(anonymous.kv.range({ key: 'a' })).rejects.toThrow(/certificate/);
    await expect(fetch(`http://${a}`)).rejects.toThrow();
    expect(JSON.stringify(logged)).toMatch(/rejected connection on peer endpoint.*expects TLS/);
    const unreadable = { ...(await single()), tls: { ...tls, key: join(directory, 'none') } };
    await expect(startMember(unreadable)).rejects.toMatchObject({ code: 'tls' });
  });

  test('is refused beyond loopback unless told otherwise, and under a name that the cluster has not', async () => {
    const options = await single();
    await expect(startMember({ ...options, clientAddress: '0.0.0.0:2379' })).rejects.toMatchObject({ code: 'insecure-address' });
    await expect(startMember({ ...options, name: 'other' })).rejects.toMatchObject({ code: 'name-not-in-cluster' });
  });

  test.each([
    [{ protocol: 'Raft' }, 'protocol must be one of'],
    [{ quota: 5 }, 'quota is 5: expected a size of at least 1MB'],
    [{ autoCompaction: 'daily' }, 'autoCompaction is "daily": expected the history to keep'],
    [{ backup: { to: 'vault', kep: '1d' } }, 'invalid value for backup: kep is not known here'],
    [{ flags: ['--data-dir=data'] }, 'flags has --data-dir; use the option storage'],
    [{ flags: ['--weight=0'] }, 'invalid value "0" for flag -weight'],
    [{ secret: undefined }, 'secret is missing'],
    [{ tls: { cert: 'cert.pem', key: 'key.pem' } }, 'tls: ca is missing'],
    [{ storage: './data' }, 'storage must be directoryStorage(path) or memoryStorage()'],
    [{ clientAddress: 2379 }, 'clientAddress must be host:port, not 2379'],
    [{ cluster: { only: 'http://127.0.0.1:2380' } }, 'cluster must be an object that maps'],
    [{ heartbeatIntervalMs: 1000 }, 'electionTimeoutMs (1000) must be finite and above heartbeatIntervalMs'],
  ])('names the wrong option in %j', async (wrong, message) => {
    await expect(startMember({ ...(await single()), ...wrong } as never)).rejects.toThrow(`startMember: ${message}`);
  });

  test('says whose port it wanted', async () => {
    const options = await single();
    opened(await startMember(options));
    const second = startMember({ ...options, cluster: { only: '127.0.0.1:1' }, storage: memoryStorage() });
    await expect(second).rejects.toMatchObject({ code: 'address-in-use' });
  });
});
