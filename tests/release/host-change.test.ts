// `reknit host add`, `replace` and `remove` on real processes: interrupted, repeated, undone, and with last copies.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ChangingFleet, PATIENCE, SLEEPER } from '../support/changing-fleet.js';
import { expectFailure } from '../support/reknit-command.js';

const LONG = { timeout: 900_000 };
const KEYS = Array.from({ length: 20 }, (_, at) => `key${at}`);
const keyspaces = { single: { shards: 3, replicas: 1 }, triple: { shards: 2 } };

test('a living host keeps its last copies until they are copied, and can come back empty', LONG, async () => {
  const others = { cron: { ...SLEEPER, hosts: 'c' }, web: { ...SLEEPER, instances: 3, env: { VERSION: 'v1' } } };
  const fleet = await ChangingFleet.open({ cluster: { keyspaces }, db: { hosts: ['c'] }, others });
  await using store = createClient({ endpoints: [`http://127.0.0.1:${fleet.port}`] });
  for (const key of KEYS) await store.keyspace('single').put(key, key);
  await fleet.connect('a').set('key', 'value');
  const expectData = async (): Promise<void> => {
    await fleet.untilHealthy('b');
    expect(await fleet.connect('b').get('key')).toBe('value');
    expect(await Promise.all(KEYS.map((key) => store.keyspace('single').get(key)))).toEqual(KEYS);
  };
  const replace = 'host replace c d=127.0.0.4';
  fleet.write('a.yaml', fleet.read('a.yaml').replace('"v1"', '"v2"'));
  expectFailure(await fleet.on('a', replace), 2, /web would be restarted/);
  await fleet.succeed('a', 'apply -f a.yaml --fleet');
  expectFailure(await fleet.on('a', 'host remove c'), 1, /db, cron may run on no other host/);
  expect(await fleet.succeed('a', `${replace} --dry-run`)).toMatch(
    /copied first: shard single.*copied first: no other host has/s,
  );

  await fleet.succeed('a', `${replace} --no-wait`);
  fleet.boot('d', 'a');
  for (const step of [/… move \d+ shards/, /… remove the member/, /… take c out/]) {
    const command = fleet.start(...replace.split(' '), '--data', 'a');
    await command.said(step);
    await command.kill();
  }
  await fleet.succeed('d', replace);
  await fleet.succeed('a', replace);
  expect(fleet.pidsOn('c')).toEqual([]);
  await expectData();

  // The file of b still has c and lacks d.
  await fleet.succeed('b', 'down');
  await fleet.boot('b').said(/Ctrl-C stops/);
  await expectData();
  expect(await fleet.succeed('a', 'rollback --fleet')).toMatch(/env.VERSION/);
  await expectData();

  fleet.write('a.yaml', fleet.read('a.yaml').replace('"v2"', '"v1"'));
  for (const name of ['c', 'db-1']) rmSync(fleet.path(name), { recursive: true });
  await fleet.change('a', 'host replace d c=127.0.0.3', 'c');
  await expectData();
  expect(await fleet.members('c')).toEqual(['a@127.0.0.1 voter', 'b@127.0.0.2 voter', 'c@127.0.0.3 voter']);
});

test(
  'a host that never starts can be removed again, and the first one replaced with its primary and its files',
  LONG,
  async () => {
    const keeper = { ...SLEEPER, command: ['sh', '-c', 'exec sleep 3600 3>> notes.db'] };
    const fleet = await ChangingFleet.open({
      others: { keeper, web: { ...SLEEPER, instances: 3 }, job: { driver: 'process', oneShot: true, command: ['true'] } },
    });
    const keeperOn = async (host: string) => (await fleet.statusOn(host)).instances.find(({ name }) => name === 'keeper-1');
    await fleet.connect('a').set('key', 'value');
    await expect
      .poll(() => fleet.succeed('b', 'host replace a d=127.0.0.4 --dry-run'), PATIENCE)
      .toMatch(/keeper-1 would start without/);
    const { pid } = (await keeperOn('a'))!;
    expectFailure(await fleet.on('b', 'host replace a d=127.0.0.4'), 1, /keeper-1.*--accept-loss/s);
    await fleet.succeed('b', 'host replace a d=127.0.0.4 --no-wait --accept-loss');
    await fleet.succeed('b', 'host remove d --confirm-off');
    await fleet.untilHealthy('b');
    expect(await keeperOn('a')).toMatchObject({ pid });
    await fleet.change('b', 'host replace a e=127.0.0.5 --accept-loss', 'e');
    await fleet.untilHealthy('e');
    expect(fleet.pidsOn('a')).toEqual([]);
    expect(await fleet.succeed('e', 'status')).toMatch(/notes\.db/);
    expect(await fleet.connect('e').get('key')).toBe('value');
    expect(await fleet.members('e')).toEqual(['b@127.0.0.2 voter', 'c@127.0.0.3 voter', 'e@127.0.0.5 voter']);
  },
);

test('a host that cannot run a program is not reported as added until it can', LONG, async () => {
  const fleet = await ChangingFleet.open({ others: { web: SLEEPER } });
  const putProgram = (): void => symlinkSync('/bin/sleep', fleet.path('serve'));
  putProgram();
  fleet.write('a.yaml', fleet.read('a.yaml').replace('"sleep"', '"./serve"'));
  await fleet.succeed('a', 'apply -f a.yaml --fleet');
  const add = 'host add d=127.0.0.4';
  await fleet.succeed('a', `${add} --no-wait`);
  // The hosts share this folder, and the running instance no longer needs the file.
  rmSync(fleet.path('serve'));
  fleet.boot('d', 'a');
  expectFailure(await fleet.on('a', add), 1, /host d cannot run web: .*serve.*run this command again/s);
  putProgram();
  expect(await fleet.succeed('a', add)).toContain('d is in the fleet');
});

test('a database does not follow the folder from which its file is applied', LONG, async () => {
  const fleet = await ChangingFleet.open({});
  await fleet.connect('a').set('key', 'value');
  const pids = fleet.pidsOn('b');
  mkdirSync(fleet.path('other'));
  fleet.write('other/a.yaml', fleet.read('a.yaml').replace(/("?secret"?: *)"?secret"?/, `$1"${fleet.path('secret')}"`));
  expectFailure(
    await fleet.on('a', 'apply -f other/a.yaml --fleet'),
    2,
    /db on a would move from \S+ to \S+other.*without --fleet/s,
  );
  expect(fleet.pidsOn('b')).toEqual(pids);
});

test('the last copies on a dead host are given up only on request', LONG, async () => {
  const fleet = await ChangingFleet.open({ cluster: { keyspaces }, db: { hosts: ['c'] } });
  await fleet.lose('c');
  await fleet.untilSilent('c');
  const replace = 'host replace c d=127.0.0.4 --confirm-off';
  expect((await fleet.on('a', replace)).errors).toMatch(/the last copy of single\/\d, db would be lost.*--accept-loss/);
  expect(await fleet.members('a')).toHaveLength(3);
  const output = await fleet.change('a', `${replace} --accept-loss`, 'd');
  expect(output).toMatch(/keyspace\/single is down/);
  expect(output).not.toMatch(/keyspace\/triple/);
});

test('numbered members keep their names when hosts are reordered and replaced', LONG, async () => {
  const fleet = await ChangingFleet.open({ cluster: { nodes: 3 } });
  const file = parse(fleet.read('a.yaml'));
  file.fleet.hosts = Object.fromEntries(Object.entries(file.fleet.hosts).reverse());
  fleet.write('a.yaml', file);
  const pids = fleet.pidsOn('a');
  await fleet.succeed('a', 'apply -f a.yaml --fleet');
  await fleet.change('a', 'host replace b d=127.0.0.4', 'd');
  await fleet.untilHealthy('a');
  await fleet.lose('d');
  await fleet.untilSilent('d');
  await fleet.change('a', 'host replace d e=127.0.0.5 --confirm-off', 'e');
  expect(fleet.pidsOn('a')).toEqual(pids);
  await fleet.succeed('e', 'down');
  await fleet.boot('e', 'a').said(/Ctrl-C stops/);
  await fleet.untilHealthy('e');
  await expect
    .poll(() => fleet.members('e'), PATIENCE)
    .toEqual(['n1@127.0.0.1 voter', 'n2@127.0.0.5 voter', 'n3@127.0.0.3 voter']);
});

test.each(['per-host', 3])('a store with  nodes: %s  is restored right after a replacement and a stop', LONG, async (nodes) => {
  const fleet = await ChangingFleet.open({ cluster: { nodes } });
  const hosts = ['b', 'c', 'd'];
  await fleet.connect('b').set('key', 'value');
  await fleet.change('b', 'host replace a d=127.0.0.4', 'd');
  await fleet.untilHealthy('b');
  await fleet.succeed('b', 'backup now --output store.db');
  await fleet.succeed('b', 'down --fleet');
  // The file of c still has a and lacks d.
  for (const host of hosts.toReversed()) {
    fleet.environment = { REKNIT_DATA: fleet.path(host) };
    const restored = await fleet.command('restore', 'store.db', '-f', `${host}.yaml`, '--host', host, '--force');
    expect(restored, restored.errors).toMatchObject({ code: 0, output: expect.stringContaining(`--data ${fleet.path(host)}`) });
  }
  await Promise.all(hosts.map((host) => fleet.boot(host).said(/Ctrl-C stops/)));
  // The new store has no record of the primary.
  const approves = async (host: string): Promise<boolean> => {
    const { incidents = [] } = JSON.parse((await fleet.on(host, 'incidents --json')).output || '{}');
    const plan = incidents.find(({ phase }) => phase.kind === 'awaiting-approval');
    const shown = plan && (await fleet.on(host, `approve ${plan.id}`));
    const flag = shown && /--plan \w+/.exec(shown.output + shown.errors)?.[0];
    return flag !== undefined && (await fleet.on(host, `approve ${plan.id} ${flag}`)).code === 0;
  };
  await expect.poll(async () => (await approves('b')) || (await fleet.statusOn('b')).health === 'healthy', PATIENCE).toBe(true);
  await fleet.untilHealthy('b');
  expect(await fleet.connect('d').get('key')).toBe('value');
  expect(await fleet.succeed('b', 'history')).toMatch(/^ +1 /m);
});
