// Follows two sections of docs/fleets.md with the Django stack, on machines that are namespaces: it grows from one machine to three, and
// gets one address. The commands are read from the page. A client writes all the time, and each acknowledged note must be there.
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Running } from '@reknit/drill/rig';
import { afterAll, describe, expect, test } from 'vitest';
import { layOut } from '../release/stacks/scenario.js';
import { installBuild, scratch } from '../scenarios/installed-package.js';
import { canHaveMachines, type MachineName, Site } from '../support/machines/site.js';
import type { Status } from '../support/reknit-command.js';

const PAGE = readFileSync(new URL('../../docs/fleets.md', import.meta.url), 'utf8');
const WRITER = fileURLToPath(new URL('../support/machines/write-notes.mjs', import.meta.url));
const PATIENCE = { timeout: 180_000, interval: 1000 };
const QUICKLY = { ...PATIENCE, interval: 200 };
const HOSTS = ['a', 'b', 'c'] as const;
const SHARED = '10.0.0.50';
/** Stopping Celery and starting Django three times takes most of the pause, and a busy machine takes several times as long. */
const PAUSE_MS_MAX = 60_000;
/** With it the database gets so many megabytes of rows before its last growth, to measure the pause. */
const BALLAST_MB = Number(process.env.TESTS_BALLAST_MB ?? 0);
const WALL = 'to 10.0.0.3 ipproto tcp dport 8010 prohibit';
const UP = 'MARK=of-the-shell reknit up -d -f reknit.yaml';

function blocksOf(heading: string): readonly string[] {
  const section = PAGE.split(/^## /m).find((each) => each.startsWith(`${heading}\n`))!;
  return [...section.matchAll(/^```.*\n([\s\S]*?)^```$/gm)].map(([, block]) => block!);
}

const [SETUP = '', GROW = ''] = blocksOf('From one machine to three');
const PREPARE = SETUP.trim().split('\n').at(-1)!;
const UNDO = `${GROW.trim()} --undo`;

const project = join(scratch, 'project');
let installed: Promise<void> | undefined;

async function openSite(site: Site, hosts: readonly MachineName[]): Promise<void> {
  chmodSync(scratch, 0o755);
  chmodSync(site.directory, 0o755);
  await (installed ??= installBuild(project));
  await site.open(...hosts);
  symlinkSync(join(project, 'node_modules/.bin/reknit'), site.fileOn('desk', '/usr/local/bin/reknit'));
}

const typeAsOwner = (site: Site, line: string): Promise<string> =>
  site.type(`ssh guest@a 'cd /srv/shop; export HOME=/srv/shop PATH=${project}/node_modules/.bin:$PATH; ${line}'`);

describe.skipIf(!canHaveMachines())('a stack on one machine', () => {
  const site = new Site();
  let writer: Running;
  let hasFailed = false;
  afterAll(() => site.close());

  const step = (title: string, work: () => Promise<void>): void =>
    test(title, { timeout: 900_000 }, async ({ onTestFailed }) => {
      expect(hasFailed, 'an earlier step has failed').toBe(false);
      onTestFailed(async () => {
        hasFailed = true;
        console.log((await site.start('sh', '-c', 'reknit status; reknit incidents; ssh a tail -n 40 journal').ended()).output);
      }, 120_000);
      await work();
    });

  const asOwner = (line: string): Promise<string> => typeAsOwner(site, line);
  const edit = (path: string, change: (text: string) => string): void => writeFileSync(path, change(readFileSync(path, 'utf8')));
  const acknowledged = (): readonly { readonly note: string; readonly at: number }[] =>
    [...writer.output.matchAll(/^(\S+) (\d+)\n/gm)].map(([, note, at]) => ({ note: note!, at: Number(at) }));
  const untilWritten = (since: number = Date.now()): Promise<void> =>
    expect.poll(() => acknowledged().filter(({ at }) => at > since).length, PATIENCE).toBeGreaterThan(5);
  const untilHealthy = (): Promise<void> =>
    expect.poll(() => site.start('reknit', 'status').ended(), { ...PATIENCE, interval: 3000 }).toMatchObject({ code: 0 });

  const statusOn = async (host: MachineName): Promise<Status> =>
    JSON.parse((await site.start('ssh', host, 'reknit status --json').ended()).output);

  function longestPause(since: number): number {
    const times = [since, ...acknowledged().flatMap(({ at }) => (at > since ? at : []))];
    return Math.max(...times.map((at, index) => at - (times[index - 1] ?? at)));
  }

  async function read<Answer>(url: string): Promise<Answer> {
    let output = '';
    await expect
      .poll(async () => ({ output } = await site.start('curl', '-fsS', '-m', '10', url).ended()), PATIENCE)
      .toMatchObject({ code: 0 });
    return JSON.parse(output);
  }

  async function expectAllNotes(address: string, databases: readonly string[] = ['db', 'broker']): Promise<void> {
    const notes = acknowledged().map(({ note }) => note);
    const stored = await read<Record<string, string[]>>(`http://${address}:8000/rows`);
    for (const name of databases) {
      const kept = new Set(stored[name]);
      expect(
        notes.filter((note) => !kept.has(note)),
        `lost by ${name}`,
      ).toEqual([]);
    }
  }

  async function holders(names: readonly MachineName[]): Promise<readonly string[]> {
    const script = `for h in ${names.join(' ')}; do if ssh $h ip -o address | grep -F ${SHARED}/ >/dev/null; then echo $h; fi; done`;
    return (await site.type(script)).split('\n').filter(Boolean);
  }

  /** @returns the milliseconds until one of these hosts has the address */
  async function untilHeldBy(names: readonly MachineName[]): Promise<number> {
    const since = Date.now();
    await expect.poll(() => holders(names), QUICKLY).toHaveLength(1);
    return Date.now() - since;
  }

  step('runs as an ordinary user, and names the way to a fleet', async () => {
    await openSite(site, HOSTS);
    const home = site.fileOn('a', '/srv/shop');
    mkdirSync(home);
    layOut('django', home, 8000);
    edit(join(home, 'reknit.yaml'), (text) => text.replace('hold: 1m', 'hold: 1m, listen: 0.0.0.0'));
    await site.type('ssh a chown -R guest: /srv/shop; ssh a install -d -o guest /mnt/shop');
    await asOwner(`ln -s releases/1 current && ${UP}`);
    writeFileSync(site.atDesk('front'), 'http://10.0.0.1:8000');
    writer = site.start(process.execPath, WRITER);
    await untilWritten();
    const fleet =
      'fleet: { secret: secrets.env, insecure: true, hosts: { a: \\"10.0.0.1:7400\\" } }\\ncluster: { nodes: per-host }';
    await asOwner(`(cat reknit.yaml; printf "${fleet}\\n") > var/fleet.yaml`);
    for (const command of ['apply', 'up --host a'])
      expect(await asOwner(`! reknit ${command} -f var/fleet.yaml`)).toContain('reknit grow');
  });

  step('each refusal names the next step, and stops nothing', async () => {
    const since = Date.now();
    const [init, install, copy] = SETUP.split('\n');
    await site.type(init!);
    expect(await site.type(`! ${PREPARE}`)).toMatch(/run {2}reknit install/);
    await site.type(install!);
    expect(await site.type(`! ${GROW}`)).toContain(PREPARE);
    expect(await site.type(`! ${PREPARE}`)).toMatch(/b: .*\/srv\/shop\/current/);
    await site.type(`${copy}
      ssh b install -D /dev/null /srv/shop/var/db/PG_VERSION
      ssh a ip rule add ${WALL}`);
    const refusal = await site.type(`! ${GROW}`);
    for (const problem of [
      /web listens only on the loopback/,
      /REDIS_PASSWORD/,
      /its programs inherit MARK, which/,
      /the backup of db goes to \/srv\/shop\/backups\/db, which a does not share with b, c/,
      /b: \/srv\/shop\/var\/db is not empty/,
      /a: it cannot reach c at 10.0.0.3:8010/,
    ])
      expect(refusal).toMatch(problem);

    await asOwner('umask 027; echo REDIS_PASSWORD=a-long-password > broker.env');
    await site.type(`ssh b rm -r /srv/shop/var; ssh a ip rule delete ${WALL}`);
    edit(site.atDesk('fleet/grow.yaml'), (text) =>
      text
        .replace('--bind 127.0.0.1', '--bind 0.0.0.0')
        .replace('/srv/shop/backups/db', '/mnt/shop/db')
        .replace(/env: \{ ?REDIS_PASSWORD: "" ?\}/, 'envFile: /srv/shop/broker.env')
        .replace(/^ {2}(worker|web):\n/gm, '$&    envFile: /srv/shop/broker.env\n')
        .replace(/^ {2}web:\n/m, '$&    instances: 2\n    whenCutOff: run\n'),
    );
    await asOwner('echo MARK=of-the-fleet >> broker.env');
    await site.type(PREPARE);
    expect(await site.type('ssh c stat -c "\'%U %a\'" /srv/shop/broker.env')).toBe('guest 640\n');
    await untilWritten();
    expect(longestPause(since)).toBeLessThan(10_000);
  });

  step('if a program exits soon after its start in the fleet, the machine runs as it was started, with every note', async () => {
    const [path, good] = [site.atDesk('fleet/grow.yaml'), readFileSync(site.atDesk('fleet/grow.yaml'), 'utf8')];
    writeFileSync(path, good.replace(/command: celery .*/, 'command: sleep 2'));
    const failure = await site.type(`! ${GROW}`);
    expect(failure).toMatch(/worker-1 has not stayed up/);
    expect(failure).toContain('a runs on its own again');
    expect(await asOwner('reknit exec web -- printenv MARK')).toContain('of-the-shell');
    await untilWritten();
    await expectAllNotes('10.0.0.1');
    writeFileSync(path, good);
  });

  step('the app serves on all hosts before the database is copied, and Ctrl-C does not disturb it', async () => {
    // A copy that does not end stands for a database of any size.
    const held = '#!/bin/sh\ntouch /mnt/shop/copying\nuntil [ -e /mnt/copy ]; do sleep 0.2; done\nexec "$0.real" "$@"\n';
    writeFileSync(site.atDesk('held'), held);
    const hold = `bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1); cp -a $bin /opt/pg; mv /opt/pg/pg_basebackup /opt/pg/pg_basebackup.real
      install /dev/stdin /opt/pg/pg_basebackup; mount --bind /opt/pg $bin`;
    await site.type(`for h in b c; do ssh $h '${hold}' < held; done`);
    const since = Date.now();
    const grow = site.start(...GROW.trim().split(' '));
    await grow.said(/the fleet has taken over/, 0, PATIENCE.timeout);
    await untilWritten();
    console.log(`the writes paused for ${longestPause(since)} ms`);
    expect(longestPause(since)).toBeLessThan(PAUSE_MS_MAX);

    const continued = Date.now();
    await expect.poll(() => site.start('test', '-e', '/mnt/shop/copying').ended(), PATIENCE).toMatchObject({ code: 0 });
    expect((await grow.kill('SIGINT')).errors).toContain('run the command again to continue');
    await untilWritten();
    await expectAllNotes('10.0.0.2');
    await site.type('ssh b test ! -e /srv/shop/var/db/PG_VERSION; touch /mnt/copy');
    await site.type(GROW);
    await untilHealthy();
    await untilWritten();
    expect(longestPause(continued)).toBeLessThan(10_000);
  });

  step('a second run changes nothing, and the former deployment cannot disturb the fleet', async () => {
    const pids = async (): Promise<unknown> => (await statusOn('a')).instances.map(({ name, pid }) => [name, pid]);
    const before = await pids();
    expect(await site.type(GROW)).toContain('the fleet runs what fleet/reknit.yaml declares');
    expect(await site.type(`! ${PREPARE}`)).toContain('reknit apply --fleet');
    expect(await asOwner(`cp reknit.yaml.before-growing reknit.yaml; ! ${UP}`)).toContain('a fleet has taken over');
    await asOwner('rm reknit.yaml; reknit down');
    expect(JSON.parse(await site.type('reknit install --json 2>/dev/null'))).toMatchObject({ outcome: 'unchanged' });
    expect(await pids()).toEqual(before);
  });

  step('it is undone only from the newest copy, and keeps what another primary has taken', async () => {
    await site.type('ssh a reknit switchover db --to b; ssh a reknit switchover broker --to c');
    await untilWritten();
    for (const name of ['db', 'broker']) {
      const cure = `reknit switchover ${name} --to a`;
      expect(await site.type(`! ${UNDO}`)).toContain(cure);
      await untilHealthy();
      await site.type(`ssh c ${cure}`);
    }
    await untilHealthy();
    const [, up] = /as guest on a run {2}(.*)/.exec(await site.type(UNDO))!;
    await asOwner(up!);
    await site.type(UNDO);
    await untilWritten();
    await expectAllNotes('10.0.0.1');
    expect(await site.type('ssh b ls /srv/shop/var/db.undone-*')).toContain('PG_VERSION');
  });

  step('it grows again with one command, and keeps every note', async () => {
    const rows = `create table ballast as select repeat(md5(n::text), 30) from generate_series(1, ${BALLAST_MB * 900}) n`;
    await asOwner(`reknit exec db -- psql -c "${rows}"`);
    const since = Date.now();
    await site.type(GROW);
    await untilHealthy();
    await untilWritten();
    await expectAllNotes('10.0.0.3');
    console.log(`with ${BALLAST_MB} MB of ballast, the writes paused for ${longestPause(since)} ms`);
    expect(longestPause(since)).toBeLessThan(PAUSE_MS_MAX);
    await site.type('curl -fsS -o /dev/null -d queued http://10.0.0.2:8000/notes');
    await expect.poll(() => read('http://10.0.0.2:8000/notes'), PATIENCE).toContain('queued');
    // The machine has archived its WAL elsewhere for a while.
    const verify = () => site.start('ssh', 'a', 'reknit backup verify --component db').ended();
    await expect.poll(verify, { ...PATIENCE, interval: 5000 }).toMatchObject({ code: 0 });
  });

  step('keepalived moves one address away from the first machine when it is lost, and PostgreSQL has every note', async () => {
    const [configuration = ''] = blocksOf('One address for your users');
    writeFileSync(site.atDesk('keepalived.conf'), configuration);
    for (const name of HOSTS) {
      await site.type(`link=$(ssh ${name} ip -o address | awk '/10.0.0/ { print $2; exit }')
        sed s/eth0/$link/ keepalived.conf | ssh ${name} 'cat > /etc/keepalived/keepalived.conf
          setsid -f keepalived --dont-fork --log-console > /run/keepalived.log 2>&1'`);
      await expect.poll(() => holders(HOSTS), PATIENCE).toEqual(['a']);
    }
    writeFileSync(site.atDesk('front'), `http://${SHARED}:8000`);
    await untilWritten();
    await expectAllNotes(SHARED);
    await site.powerOff('a');
    console.log(`the address has left a dead host after ${await untilHeldBy(['b', 'c'])} ms`);
    await untilWritten();
    // Redis replicates asynchronously.
    await expectAllNotes(SHARED, ['db']);
  });

  step('it also leaves a host whose port accepts connections and answers none, unless all are like that', async () => {
    const freezeProxy = async (host: 'b' | 'c'): Promise<void> => {
      const { pid } = (await statusOn(host)).instances.find(({ name }) => name.startsWith('web-proxy'))!;
      await site.type(`ssh ${host} 'reknit pause --for 5m && kill -STOP ${pid} && : > /run/keepalived.log'`);
    };
    const [holder, other] = (await holders(['b'])).length > 0 ? (['b', 'c'] as const) : (['c', 'b'] as const);
    await freezeProxy(holder);
    console.log(`the address has left a silent port after ${await untilHeldBy([other])} ms`);
    await untilWritten();
    await freezeProxy(other);
    await expect.poll(() => site.type(`ssh ${other} cat /run/keepalived.log`), PATIENCE).toContain('priority from 100 to 50');
    expect(await holders(['b', 'c'])).toHaveLength(1);
  });
});

const DATABASES = `components:
  db: { driver: postgres, data: var/db, envFile: shop.env, backup: { to: backups/db } }
  cache: { driver: redis, data: var/cache, envFile: shop.env, backup: { to: backups/cache } }
`;

describe.skipIf(!canHaveMachines())('databases that the fleet has restored in place', () => {
  test('are served and backed up by the single machine after --undo', { timeout: 900_000 }, async ({ onTestFinished }) => {
    const site = new Site();
    onTestFinished(() => site.close(), 60_000);
    const asOwner = (line: string): Promise<string> => typeAsOwner(site, line);
    const inFleet = (line: string): Promise<string> => site.type(`ssh a '${line}'`);
    const write = (note: string): string =>
      `reknit exec db -- psql -c "create table ${note} ()" && reknit exec cache -- redis-cli rpush notes ${note}`;
    const READ = `reknit exec db -- psql -Atc "select relname from pg_stat_user_tables order by relid" &&
      reknit exec cache -- redis-cli --raw lrange notes 0 -1`;
    const forBoth = (command: string): string => `for name in db cache; do reknit ${command} --component $name || exit; done`;
    const [BACK_UP, RESTORE] = [forBoth('backup now'), forBoth('restore --confirm $name')];

    await openSite(site, ['a']);
    mkdirSync(site.fileOn('a', '/srv/shop'));
    writeFileSync(site.fileOn('a', '/srv/shop/reknit.yaml'), DATABASES);
    await site.type('ssh a chown -R guest: /srv/shop');
    await asOwner('umask 077; printf "%s_PASSWORD=a-long-password\\n" POSTGRES REPLICATION REDIS > shop.env');
    await asOwner(`${UP} && ${write('alone')} && ${BACK_UP}`);
    await site.type(`reknit init --remote-commands --hosts a=10.0.0.1; reknit install; ${PREPARE} --confirm MARK`);
    await site.type(`${GROW.trim()} --confirm MARK`);
    await inFleet(`${write('grown')} && ${BACK_UP} && ${RESTORE} && ${write('restored')}`);

    const advice = await site.type(UNDO);
    const cures = [...advice.matchAll(/as root on a run {2}(.*)/g)].map(([, cure]) => cure!);
    expect(cures).toEqual(['chown -R guest /srv/shop/backups/cache']);
    await site.type(`ssh a ${cures[0]}`);
    expect(await site.type(UNDO)).not.toContain('chown');
    await asOwner(`${UP} && ${write('undone')}`);
    const notes = 'alone\ngrown\nrestored\nundone\n'.repeat(2);
    expect(await asOwner(READ)).toBe(notes);
    await asOwner(`${BACK_UP} && ${forBoth('backup verify')} && ${RESTORE} && reknit down && ${UP}`);
    expect(await asOwner(READ)).toBe(notes);
    // The permission to adopt holds for one start.
    await asOwner('! grep -r givenBack .reknit --include "*.role.json"');
  });
});
