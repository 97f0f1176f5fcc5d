// `reknit keyspace` and `reknit member drain` against four real members. The tests build on each other.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingKeyspaces } from '@reknit/operations/keyspaces';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ON_NODE } from '../../../../tests/support/on-node.js';
import { capture } from '../../../../tests/support/output.js';
import { freePorts } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { openStorage, runClusterBackup } from '../../../store/backup/src/index.js';
import { volatileMemory } from '../../../store/backup/src/place.js';
import { CliError } from '../../src/cli-error.js';
import { startCluster } from '../../src/embed/start-cluster.js';
import { runProgram } from '../../src/program.js';
import { useCluster } from '../client/cluster.js';

const cluster = await useCluster({ nodes: 4 });
let output = '';
beforeEach(() => {
  capture('stdout', (text) => (output += text));
});
afterEach(() => vi.restoreAllMocks());

async function reknit(line: string): Promise<{ readonly code: number; readonly text: string }> {
  output = '';
  try {
    return { code: await runProgram([...line.split(' '), '--endpoints', cluster.endpoints.join()]), text: output };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { code: error.exitCode, text: error.message };
  }
}

const expectRun = async (line: string, code: number, text: RegExp): Promise<void> =>
  expect(await reknit(line)).toEqual({ code, text: expect.stringMatching(text) });

const fits = new Ajv2020().compile(
  JSON.parse(readFileSync(new URL('../../schemas/keyspace.schema.json', import.meta.url), 'utf8')),
);

async function json(line: string) {
  const { text } = await reknit(`${line} --json`);
  expect(fits(JSON.parse(text)), text + JSON.stringify(fits.errors)).toBe(true);
  return JSON.parse(text);
}

async function shardsOn(member: string): Promise<readonly number[]> {
  const { shards } = await cluster.client().keyspaces.describe('orders');
  return shards.filter(({ members }) => members.includes(member)).map(({ index }) => index);
}

/** Returns the folder of a backup that holds all writes so far, and no later ones. */
async function backUp(): Promise<string> {
  const directory = scratchDirectory();
  const [to, ending, now] = [join(directory, 'backup'), new AbortController(), Date.now()];
  const connectShard = (keyspace?: string) => cluster.client({ keyspace, timeoutMs: 60_000 });
  await runClusterBackup({
    ...ON_NODE,
    ...{
      client: connectShard(),
      connectShard,
      storage: await openStorage({ to }, ON_NODE.clock),
      scratchDirectory: join(directory, 'scratch'),
    },
    ...{ reserveBytes: 0, everyMs: 3_600_000, keepMs: 3_600_000, flushMs: 100, memory: volatileMemory(), signal: ending.signal },
    onStatus: ({ storedUntil = 0 }) => storedUntil > now && ending.abort(),
  });
  return to;
}

test('a keyspace is created, listed and described, for people and as JSON', async () => {
  await expectRun('keyspace list', 0, /no keyspaces besides default/);
  await expectRun('keyspace describe orders', 2, /no keyspace orders; create it first/);
  await expectRun('keyspace create orders --shards 4', 0, /created orders: 4 shards with 3 replicas each/);
  await cluster.client({ timeoutMs: 60_000 }).keyspace('orders').put('a', 'b');
  await expectRun('keyspace list', 0, /orders +4 +3/);
  await expectRun('keyspace describe orders', 0, /orders\/3 +n\d, n\d, n\d +n\d +\d +\d/);
  await expectRun('keyspace describe orders', 0, /failure domain +weight +replicas +size\n +n1 +– +1 +3 +\d/);
  expect((await json('keyspace create small --shards 1 --replicas 1')).keyspace).toMatchObject({ shards: 1, replicas: 1 });
  expect((await json('keyspace list')).keyspaces).toHaveLength(2);
  expect((await json('keyspace describe orders')).keyspace.shards).toHaveLength(4);
  await json('keyspace delete small --confirm small');
});

test.each([
  ['keyspace create more --replicas 5', 1, /5 replicas need .*; add members, or ask for fewer replicas/],
  ['keyspace create more --replicas 2', 2, /--replicas is "2"; use 1 or 3 or 5/],
  ['keyspace create more --shards 65', 2, /--shards.*64/],
  ['keyspace create orders', 2, /exists already; choose another name/],
  ['keyspace create Orders', 2, /differs only in case from orders; choose another name/],
  ['keyspace create default', 2, /exists already; choose another name/],
  ['keyspace create a/b', 2, /must begin with a letter.*; see {2}reknit keyspace --help/],
  ['keyspace describe order', 2, /no keyspace order; there are orders/],
  ['keyspace delete order --confirm order', 2, /no keyspace order; there are orders/],
  ['keyspace delete default --confirm default', 2, /default and _system belong to the cluster/],
  ['keyspace delete orders', 2, /destroys 1 key for good.*; .*--confirm orders/],
  ['keyspace delete orders --confirm order', 2, /nothing was deleted/],
  ['member drain n9', 2, /no member n9 in this cluster; there are .*n1/],
  ['member drain n1 --cancel', 2, /n1 is not drained, so there is nothing to cancel/],
  ['member drain n1 --dry-run --cancel', 2, /cannot be combined/],
])('%s is refused with cause and cure', expectRun);

test('a declared keyspace that differs only in case is not among those that would be created', async () => {
  const missing = (name: string): Promise<unknown> =>
    missingKeyspaces({ endpoints: cluster.endpoints, dataDir: undefined }, [{ name, shards: 4, replicas: 3 }]);
  expect(await missing('orders')).toEqual([]);
  await expect(missing('Orders')).rejects.toThrow('Orders differs only in case from orders');
});

test('a snapshot and an export are refused beside sharded keyspaces, and a restore says which keyspaces it lacks', async () => {
  const directory = scratchDirectory();
  const errors = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  for (const command of [
    `backup now --output ${directory}/a.db`,
    `export --to 127.0.0.1:${(await freePorts(1))[0]} --work-dir ${directory}/move`,
  ])
    await expectRun(command, 2, /only the keyspace default, and not orders.*--only-default/s);
  await expectRun(`backup now --output ${directory}/a.db --only-default`, 0, /is saved as/);
  const file = `${directory}/reknit.yaml`;
  writeFileSync(file, 'cluster: { nodes: 1, keyspaces: { orders: { shards: 2, replicas: 1 } } }');
  expect(await runProgram(['restore', `${directory}/a.db`, '-f', file, '--data', `${directory}/data`])).toBe(0);
  expect(errors).toHaveBeenCalledWith(expect.stringContaining('the keyspace orders was not restored, and will start empty'));
});

test('a drain shows its moves, does them, and can be taken back', async () => {
  const held = await shardsOn('n4');
  await expectRun('member drain n4 --dry-run', 0, /orders\/\d +n4 +n\d +\d.*3 replicas \(.*\) would move/s);
  const { moves } = await json('member drain n4 --dry-run');
  expect(moves.map(({ shard }: { shard: number }) => shard).sort()).toEqual(held);
  expect([await shardsOn('n4'), (await json('keyspace list')).draining]).toEqual([held, []]);

  await expectRun('member drain n4', 0, /moving 3 replicas.*n4 holds no shard/s);
  expect(await shardsOn('n4')).toEqual([]);
  expect(await json('member drain n4')).toMatchObject({ outcome: 'drained', moves: [] });
  for (const line of ['keyspace list', 'keyspace describe orders']) await expectRun(line, 0, /draining: n4/);
  for (const flag of ['', ' --dry-run']) await expectRun(`member drain n3${flag}`, 1, /needs 3 members.*; add a member first/);

  await expectRun('member drain n4 --cancel', 0, /n4 may hold replicas again/);
  await expect.poll(() => shardsOn('n4')).toHaveLength(3);
  expect(await cluster.client().keyspace('orders').get('a')).toBe('b');
});

test('a protocol switch waits for the shards, or says that they are held back', async () => {
  const { keyspaces } = cluster.client();
  const protocols = async (): Promise<unknown> =>
    new Set((await keyspaces.describe('orders')).shards.map(({ protocol }) => protocol));
  await expectRun('protocol switch zab', 0, /zab/);
  expect(await protocols()).toEqual(new Set(['zab']));
  await keyspaces.hold(true);
  await expectRun('protocol switch raft', 0, /4 shards still to switch.*held back/);
  await keyspaces.hold(false);
  await expectRun('protocol switch raft', 0, /raft/);
  expect(await protocols()).toEqual(new Set(['raft']));
});

test('a keyspace or a drain for which the members have no room is refused', async () => {
  await expectRun('keyspace create large --shards 64', 0, /created/);
  await expectRun('keyspace create more --shards 64', 1, /no room .*; add members, or ask for fewer shards/);
  await expectRun('member drain n1', 1, /from n1 has room, because each holds at most 64 replicas; add a member first/);
  await expectRun('keyspace delete large --confirm large', 0, /deleted large/);
});

test('a shard without a majority is shown, holds up no other, and is recovered by an approved plan', async () => {
  await expectRun('keyspace create lone --shards 1 --replicas 1', 0, /created/);
  const lone = cluster.client({ timeoutMs: 60_000 }).keyspace('lone');
  await lone.put('key', 'saved');
  const storage = await backUp();
  const issued = await lone.put('key', 'lost');
  await expectRun('keyspace recover lone', 0, /every shard of lone has its majority/);
  const [holder] = (await json('keyspace describe lone')).keyspace.shards[0].members;
  await cluster.nodes.find(({ name }) => name === holder)!.kill();
  await expect.poll(async () => (await reknit('keyspace recover lone')).text).toMatch(/replica of lone\/0.*--from backup/);
  await expectRun(`member drain ${holder}`, 1, /lone\/0 .*majority.*reknit keyspace recover lone/);
  expect(await shardsOn(holder)).toEqual([]);
  await expectRun(`member drain ${holder} --cancel`, 0, /may hold replicas again/);
  await expectRun(`member drain ${holder}`, 1, /lone\/0 has no majority.*; bring back/);
  await expectRun('keyspace describe lone', 1, /lone\/0 +n\d +– +– +– +.*unavailable: n\d.*reknit keyspace recover lone/s);

  await expectRun('keyspace recover lone --shard 1', 2, /no shard 1/);
  await expectRun('keyspace recover lone --from empty', 2, /loses +all its keys.*must be off.*--approve \w+ --off n\d/s);
  const recover = `keyspace recover lone --from backup --storage ${storage}`;
  const { plan } = await json(recover);
  expect(plan).toMatchObject({ off: [holder], shards: [{ index: 0, revision: issued - 1 }] });
  await expectRun(`keyspace recover lone --from empty --approve ${plan.id} --off ${holder}`, 2, /not the current plan/);
  await expectRun(`${recover} --approve ${plan.id}`, 2, /may still serve.*--off n\d/);
  await expectRun(`${recover} --approve ${plan.id} --off ${holder}`, 0, /recovered lone\/0/);
  expect(await lone.get('key')).toBe('saved');
  expect(await lone.put('key', 'new')).toBeGreaterThan(issued);
});

test('a removal that would leave no majority running is reported as refused', async () => {
  await using three = await startCluster({ nodes: 3, keyspaces: { orders: { shards: 1 } } });
  await three.nodes[2].kill();
  for (const endpoint of three.endpoints.slice(0, 2)) {
    const { keyspaces } = three.client({ endpoints: [endpoint] });
    await expect.poll(async () => (await keyspaces.describe('orders')).shards[0].unavailable).toEqual(['n3']);
  }
  const removal = runProgram(['member', 'remove', 'n1', '--endpoints', three.endpoints[0]]);
  await expect(removal).rejects.toThrow(/nothing was changed.*remove one of those that are down/);
});
