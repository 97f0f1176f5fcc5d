// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Runs the commands of docs/postgres-moves.md on a fleet of three hosts. Only paths and systemctl are replaced.
import fs from 'node:fs';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { Incident } from '@reknit/model';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { Fleet } from '../support/fleet.js';
import { PatroniNode } from '../support/patroni.js';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT, scratch } from '../support/postgres-servers.js';
import { DATA, openShell, stepsOf } from '../support/procedures.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { PASSWORD } from '../twin/database.js';
import { isAdmitted, sql } from '../twin/postgres-clients.js';

const HOSTS = ['a', 'b', 'c'];
const PATIENCE = { timeout: 120_000, interval: 1500 };
const SLOTS = 'select slot_name from pg_replication_slots order by 1';

/** Starts a fleet without a database. @param programs directories for its PATH */
async function startFleet(programs: readonly string[]) {
  const [bench, top, first] = [new Fleet(), fs.mkdtempSync(join(scratch(), 'reknit-moves-')), await freePortBlock(70)];
  const dataOf = (host: string): string => join(top, `db-${HOSTS.indexOf(host) + 1}`);
  const env = { PATH: [...programs, process.env.PATH].join(':'), PGPASSWORD: PASSWORD, TMPDIR: top };
  fs.chownSync(top, ACCOUNT.ids!.uid, ACCOUNT.ids!.gid);
  fs.chmodSync(bench.directory, 0o755);
  const operator = openShell({ cwd: bench.directory, env: { ...env, REKNIT_DATA: 'a', XDG_STATE_HOME: bench.path('state') } });
  const owner = openShell({ cwd: top, env, ...ACCOUNT.ids });
  onTestFailed(() => console.error(HOSTS.map((host) => `${host}:\n${bench.upOf(host).output}`).join('\n')));
  onTestFinished(async () => {
    for (const shell of [operator, owner]) shell.close();
    await bench.close();
    for (const host of HOSTS)
      attempt(() => process.kill(Number.parseInt(fs.readFileSync(join(dataOf(host), 'postmaster.pid'), 'utf8'), 10), 'SIGQUIT'));
    fs.rmSync(top, { recursive: true, force: true, maxRetries: 10 });
  });
  const [store, port] = [`127.0.0.1:${first}`, first + 50];
  const fleet = { ...bench.section(HOSTS, first + 40), remoteCommands: true, store: [store] };
  const common = {
    driver: 'postgres',
    hosts: HOSTS,
    data: join(top, '${subject}'),
    user: 'postgres',
    ports: port,
    envFile: 'db.env',
  };
  const declare = (db?: object): void => {
    const app = { driver: 'process', command: ['sleep', 'infinity'], hosts: ['a'] };
    bench.write('reknit.yaml', { fleet, components: { app, db: db && { ...common, rollout: { pause: '1s' }, ...db } } });
  };
  fs.writeFileSync(bench.path('db.env'), `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=${PASSWORD}\n`, { mode: 0o600 });
  bench.environment = { PATH: env.PATH };
  declare();
  await bench.startStore(first);
  await bench.startHosts(HOSTS);
  await operator.run(`reknit() { ${process.execPath} ${LAUNCHER} "$@"; }`);
  const succeed = async (words: string): Promise<string> => {
    const { code, output, errors } = await bench.on('a', ...words.split(' '));
    expect(code, output + errors).toBe(0);
    return output;
  };
  const follow = async (heading: string, adapt = (script: string, _host: string): string | Promise<string> => script) => {
    for (const { hosts, isAsPostgres, script } of stepsOf(heading))
      for (const host of hosts)
        await (isAsPostgres ? owner : operator).run(await adapt(script.replaceAll(DATA, dataOf(host)), host));
  };
  const untilHealthy = () => vi.waitFor(() => succeed('status'), PATIENCE);
  return { bench, top, store, primary: { port, user: 'postgres' }, operator, dataOf, declare, succeed, follow, untilHealthy };
}

test('a database comes from Patroni, leaves Reknit, and returns to Patroni', { timeout: 900_000 }, async () => {
  const { store, primary, operator, dataOf, declare, succeed, follow, untilHealthy } = await startFleet([
    findBinaries(undefined),
  ]);
  const nodes: PatroniNode[] = [];
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.remove()))));
  for (const host of HOSTS)
    nodes.push(await PatroniNode.create(host, store, { data: dataOf(host), port: host === 'a' ? primary.port : undefined }));
  const [leader, ...replicas] = nodes as [PatroniNode, ...PatroniNode[]];
  const untilReplicating = () =>
    expect.poll(() => Promise.all(replicas.map((node) => node.is('replica'))), PATIENCE).toEqual([true, true]);
  leader.start();
  await expect.poll(() => leader.is('primary'), PATIENCE).toBe(true);
  for (const node of replicas) node.start();
  await untilReplicating();
  await sql(primary, 'create table orders as select 1 as id; create user former');
  expect(await sql(primary, SLOTS)).toEqual([{ slot_name: 'b' }, { slot_name: 'c' }]);

  declare({ replication: { adopt: 'a' }, hba: ['host all former all reject'], settings: { work_mem: '7MB' } });
  await follow('Coming from Patroni', async (script, host) => {
    if (script.startsWith('systemctl')) await nodes[HOSTS.indexOf(host)]!.stop();
    return script.replace('systemctl', ':').replace('/etc/patroni/config.yml', leader.configFile);
  });
  await untilHealthy();
  expect(await sql(primary, SLOTS)).toEqual([{ slot_name: 'reknit_b' }, { slot_name: 'reknit_c' }]);
  await succeed('switchover db --to b');
  await sql({ ...primary, host: '127.0.0.2' }, 'insert into orders values (2)');
  await untilHealthy();
  await succeed('switchover db --to a');
  await untilHealthy();

  declare();
  await follow('Leaving Reknit');
  const settings = "select current_setting('work_mem') as declared, current_setting('shared_buffers') as adopted";
  expect(await sql(primary, 'insert into orders values (3)', settings)).toEqual([{ declared: '7MB', adopted: '16MB' }]);
  expect([await sql(primary, SLOTS), await isAdmitted({ ...primary, user: 'former' })]).toEqual([[], false]);

  for (const { name } of replicas) fs.rmSync(dataOf(name), { recursive: true });
  for (const node of nodes) node.start();
  await expect.poll(() => leader.is('primary'), PATIENCE).toBe(true);
  await operator.run(`patronictl -c ${leader.configFile} resume`);
  await untilReplicating();
  expect(await replicas[0]!.query('select sum(id)::int from orders')).toEqual([{ sum: 6 }]);
});

test('an upgrade from 13 to 18 is given up, repeated and undone, and its backup goes on', { timeout: 900_000 }, async () => {
  const [old, next, pgBackRest] = ['postgres-13', 'postgres-18', 'pgbackrest'].map((name) => `/opt/reknit-${name}/bin`);
  const { bench, top, primary, dataOf, declare, succeed, follow, untilHealthy } = await startFleet([old!, next!, pgBackRest!]);
  const withVersions = (script: string): string =>
    script.replace('/usr/lib/postgresql/15/bin', old!).replace('/usr/lib/postgresql/17/bin', next!);
  const approve = async (): Promise<void> => {
    const incident = await vi.waitFor(async () => {
      const { incidents } = JSON.parse((await bench.on('a', 'incidents', '--json')).output) as { incidents: Incident[] };
      const pending = incidents.find(({ phase }) => phase.kind === 'awaiting-approval');
      expect(JSON.stringify(pending)).toContain('the data of replication.adopt replace them');
      return pending!;
    }, PATIENCE);
    const [, fingerprint] = /--plan (\w+)/.exec((await succeed(`incident ${incident.id}`)).split('reknit approve').at(-1)!)!;
    await follow('Approve', (script) => script.replaceAll(' ID', ` ${incident.id}`).replace('FINGERPRINT', fingerprint!));
  };
  const expectServing = async (major: number, sum: number): Promise<void> => {
    await untilHealthy();
    const state = "select current_setting('server_version_num')::int / 10000 as major, sum(id)::int from orders";
    for (const host of ['127.0.0.1', '127.0.0.3']) expect(await sql({ ...primary, host }, state)).toMatchObject([{ major, sum }]);
    expect(await sql(primary, 'show work_mem')).toEqual([{ work_mem: '7MB' }]);
    await succeed('backup verify --component db');
  };
  const db = { settings: { shared_buffers: '16MB' }, backup: join(top, 'backup') };
  for (const each of [db, { ...db, replication: { adopt: 'a' } }]) {
    declare(each);
    await succeed('apply --fleet -f reknit.yaml');
  }
  await untilHealthy();
  await sql(primary, 'create table orders as select 1 as id', "alter system set work_mem = '7MB'");

  await follow('Prepare', withVersions);
  await follow('Upgrade');
  for (const name of ['db-1', 'db']) await succeed(`start ${name}`);
  await untilHealthy();
  await sql(primary, 'insert into orders values (2)');
  fs.rmSync(`${dataOf('a')}-new`, { recursive: true });

  await follow('Prepare', withVersions);
  await follow('Upgrade');
  await follow('Switch');
  await approve();
  await expectServing(18, 3);
  await sql(primary, 'insert into orders values (4)');
  await succeed(`restore --component db --history main --into ${top}/before`);
  expect(fs.readFileSync(`${top}/before/PG_VERSION`, 'utf8')).toBe('13\n');

  await follow('Go back');
  await approve();
  await expectServing(13, 3);
  expect(fs.readdirSync(join(db.backup, 'histories'))).toHaveLength(1);
});
