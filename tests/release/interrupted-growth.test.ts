// `reknit grow` loses its command, its agents and its hosts at each step, on machines that are namespaces. The programs hold the takeover
// at a step for as long as the test wants. The tests follow each other on the same machines.
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Running } from '@reknit/drill/rig';
import { afterAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { canHaveMachines, type MachineName, Site } from '../support/machines/site.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { LAUNCHER } from '../support/reknit-command.js';

const GROW = 'reknit grow a:/srv/shop/reknit.yaml';
const INSTALL = 'reknit install --tarball light.tar.gz';
const COPY_PROGRAMS =
  'for h in b c; do ssh a tar -cC /srv --exclude=shop/var --exclude=shop/.reknit shop | ssh $h tar -xC /srv; done';
const TUNNEL_WALL = 'to 10.0.0.3 ipproto tcp dport 7500 prohibit';
const PATIENCE = { timeout: 240_000, interval: 300 };

/** A POST stores a row. Each answer has the release and the number of rows. */
const APP = `const { Pool } = require(${JSON.stringify(createRequire(import.meta.url).resolve('pg'))});
const pool = new Pool({ host: '127.0.0.1', user: 'shop', password: process.env.SHOP_PASSWORD, connectionTimeoutMillis: 3000 });
pool.on('error', () => {});
require('node:http').createServer(async ({ method, url }, response) => {
  try {
    if (method === 'POST') await pool.query('create table if not exists notes (); insert into notes default values');
    response.end(url === '/health' ? '' : process.env.RELEASE + ' ' + (await pool.query('select from notes')).rowCount);
  } catch (error) { response.writeHead(500).end(error.message); }
}).listen(process.env.PORT, '0.0.0.0');`;

/** It waits while the test holds the gate that it is given. All machines share /mnt. */
const GATE = 'while [ -e /mnt/hold-$1 ]; do touch /mnt/at-$1; sleep 0.2; done';
type Gate = 'stop' | 'job';

/** A singleton that notes a second copy of itself. */
const WORKER = `exec 9< /mnt/lock; flock -n 9 || touch /mnt/twice
trap 'sh gate.sh stop; exit' TERM
sleep 1d 9<&- & wait`;

const SOAK = 'verify: [{ soak: 500ms }]';
const DECLARATION = `pages: [{ command: [sh, -c, "cat >> /mnt/pages"] }]
components:
  db: { driver: postgres, data: var/db, envFile: shop.env, databases: [shop], ${SOAK} }
  job: { command: [sh, gate.sh, job], oneShot: true, files: local, start: { within: 10m }, recover: { dependsOn: [db] } }
  web:
    command: [${process.execPath}, app.cjs]
    env: { RELEASE: v1, PORT: "\${port}" }
    envFile: shop.env
    files: disposable
    ports: 8001
    proxy: { port: 8000, listen: 0.0.0.0 }
    detect: [{ http: "http://127.0.0.1:\${port}/health" }]
    ${SOAK}
    recover: { dependsOn: [db, job] }
`;
const LATER = `  worker: { command: [sh, worker.sh], files: disposable, stop: { grace: 10m }, verify: [{ soak: 4s }] }\n`;

const pidIn = (dataDir: string): string => `sed -n 's/.*"process":{[^}]*"pid":\\([0-9]*\\).*/\\1/p' ${dataDir}/agent/agent.json`;
/** Each prints the id of a process on a. */
const VICTIMS = {
  takeover: `pgrep -f '^[^ ]*node .* takeover --data'`,
  agent: pidIn('/var/lib/reknit'),
  formerAgent: pidIn('/srv/shop/.reknit'),
};

const edit = (path: string, change: (text: string) => string): void => writeFileSync(path, change(readFileSync(path, 'utf8')));

describe.skipIf(!canHaveMachines())('an interrupted growth', () => {
  const site = new Site();
  const runs: Running[] = [];
  let rows = 0;
  let hasFailed = false;
  afterAll(() => site.close(), 60_000);

  const step = (title: string, work: () => Promise<void>): void =>
    test(title, { timeout: 900_000 }, async ({ onTestFailed }) => {
      expect(hasFailed, 'an earlier step has failed').toBe(false);
      onTestFailed(async () => {
        hasFailed = true;
        const { output } = await site.start('sh', '-c', 'reknit status 2>&1; ssh a tail -n 80 journal').ended();
        console.log(runs.at(-1)?.output, output);
      }, 120_000);
      await work();
      expect(existsSync(shared('twice')), 'the worker has run twice').toBe(false);
    });

  const onA = (name: string): string => site.fileOn('a', `/srv/shop/${name}`);
  const shared = (name: string): string => join(site.directory, 'shared', name);
  const runOnA = async (script: string): Promise<string> => (await site.start('ssh', 'a', script).ended()).output.trim();
  const asOwner = (line: string): Promise<string> =>
    site.type(`ssh guest@a 'cd /srv/shop; export HOME=/srv/shop; ${line.replace('reknit', `${process.execPath} ${LAUNCHER}`)}'`);
  const startGrowing = (): Running => runs[runs.push(site.start('sh', '-c', `exec ${GROW} 2>&1`)) - 1]!;
  const status = (): Promise<string> => site.type('reknit status || true');
  const programPids = (): Promise<string> =>
    runOnA("pgrep -fx 'sh worker.sh'; pgrep -f 'app[.]cjs'; head -n 1 /srv/shop/var/db/postmaster.pid");

  const hold = (gate: Gate): void => writeFileSync(shared(`hold-${gate}`), '');
  const release = (gate: Gate): void => rmSync(shared(`hold-${gate}`));
  async function untilAt(gate: Gate): Promise<void> {
    rmSync(shared(`at-${gate}`), { force: true });
    await expect.poll(() => existsSync(shared(`at-${gate}`)), PATIENCE).toBe(true);
  }

  const untilStage = (stage: string): Promise<void> =>
    expect
      .poll(() => readFileSync(site.fileOn('a', '/var/lib/reknit/growth.json'), 'utf8'), PATIENCE)
      .toContain(`"stage":"${stage}"`);
  const untilHealthy = (): Promise<void> =>
    expect.poll(() => site.start('reknit', 'status').ended(), { ...PATIENCE, interval: 3000 }).toMatchObject({ code: 0 });

  /** The newest release must have all rows, and take one more. */
  async function untilServed(): Promise<void> {
    const request = () => site.start('curl', '-fsS', '-m', '5', 'http://10.0.0.1:8000').ended();
    await expect.poll(request, PATIENCE).toMatchObject({ output: `v2 ${rows}` });
    expect(await site.type('curl -fsS -X POST http://10.0.0.1:8000')).toBe(`v2 ${++rows}`);
  }

  /** Each must be replaced without anybody's help. */
  async function kill(...victims: readonly (keyof typeof VICTIMS)[]): Promise<void> {
    for (const victim of victims) {
      const pid = await runOnA(`pid=$(${VICTIMS[victim]}) && kill -KILL $pid && echo $pid`);
      expect(pid, victim).toMatch(/^\d+$/);
      await expect.poll(() => runOnA(VICTIMS[victim]), PATIENCE).toMatch(new RegExp(`^(?!${pid}$)\\d+$`));
    }
  }

  /** No program holds the check that everything stays up. It lasts for the soak of the worker, in which the takeover is frozen. */
  async function freezeAtCheck(goOn: () => unknown): Promise<void> {
    const script = `from=$(wc -c < journal); echo watching
      until tail -c +$from journal | grep -q 'everything stays up'; do sleep 0.1; done; kill -STOP $(${VICTIMS.takeover})`;
    const watcher = site.start('ssh', 'a', script);
    await watcher.said(/watching/);
    await goOn();
    expect(await watcher.ended()).toMatchObject({ code: 0 });
  }

  async function reboot(name: MachineName): Promise<void> {
    await site.powerOff(name);
    await site.boot(name);
  }

  async function bringBack(...names: readonly MachineName[]): Promise<void> {
    await Promise.all(names.map((name) => site.boot(name)));
    await untilHealthy();
  }

  step('refuses unsafe settings, an old release on a host and a closed port of the tunnel, and stops nothing', async () => {
    chmodSync(site.directory, 0o755);
    await site.open('a', 'b', 'c');
    chmodSync(shared(''), 0o777);
    writeFileSync(shared('lock'), '');
    symlinkSync(LAUNCHER, site.fileOn('desk', '/usr/local/bin/reknit'));
    await makeTarballs(site, { light: (await site.type('reknit --version')).trim() });
    mkdirSync(onA(''));
    const files = { 'app.cjs': APP, 'gate.sh': GATE, 'worker.sh': WORKER, 'reknit.yaml': DECLARATION };
    for (const [name, text] of Object.entries(files)) writeFileSync(onA(name), text);
    const passwords = ['POSTGRES', 'REPLICATION', 'SHOP'].map((name) => `${name}_PASSWORD=that-of-${name}\n`).join('');
    writeFileSync(onA('shop.env'), passwords, { mode: 0o600 });
    await site.type('ssh a chown -R guest: /srv/shop');
    await asOwner('reknit up -d -f reknit.yaml');
    await site.type(`reknit init --remote-commands --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3; ${INSTALL}
      ${COPY_PROGRAMS}; mkdir other; cp -a fleet other; ${GROW} --prepare; curl -fsS -X POST http://10.0.0.1:8000`);
    rows++;
    edit(onA('app.cjs'), (text) => `${text}\n// The second release.\n`);
    edit(onA('reknit.yaml'), (text) => text.replace('v1', 'v2') + LATER);
    await asOwner('reknit apply');

    const [draft, pids] = [site.atDesk('fleet/grow.yaml'), await programPids()];
    const unsafe = '  cache: { driver: redis, data: /srv/cache, ports: 6400 }\n';
    edit(draft, (text) => text.replace(/^components:\n/m, `$&${unsafe}`));
    const refusal = await site.type(`ssh a ip rule add ${TUNNEL_WALL}; ! ${GROW}`);
    for (const problem of [
      /b: it has another version of \/srv\/shop\/app.cjs/,
      /a: it cannot reach c at 10.0.0.3:7500/,
      /✗ components.cache.env.REDIS_PASSWORD is not set/,
      /✗ components.cache.user is not set/,
    ])
      expect(refusal).toMatch(problem);
    expect(await programPids()).toBe(pids);
    edit(draft, (text) => text.replace(/^ {2}cache:.*\n/m, ''));
    await site.type(`ssh a ip rule delete ${TUNNEL_WALL}; ${COPY_PROGRAMS}`);
  });

  step('goes back by itself if the majority is lost, whatever else is killed at each step of that', async () => {
    hold('job');
    const grow = startGrowing();
    await untilAt('job');
    await site.powerOff('b', 'c');
    await grow.said(/has failed \(the fleet has no majority, and no answer from b, c\)\. Going back/, 0, PATIENCE.timeout);
    await grow.kill('SIGKILL');

    // A job that runs is not cut off, so it holds the fleet's stop.
    await kill('agent', 'takeover');
    expect(existsSync(onA('reknit.yaml'))).toBe(false);
    expect(await status()).toMatch(/the takeover has failed .*, and the fleet is giving a:\S+ back/);
    await reboot('a');

    await expect.poll(() => existsSync(onA('reknit.yaml')), PATIENCE).toBe(true);
    await untilAt('job');
    await kill('agent', 'takeover', 'formerAgent');
    await reboot('a');
    release('job');
    await untilStage('given-back');
    await untilServed();
    expect(await status()).toMatch(/takeover of \S+ has failed \(the fleet has no majority/);

    const pids = await programPids();
    await bringBack('b', 'c');
    expect(JSON.parse(await site.type('reknit status --json 2>/dev/null')).conditions).not.toContainEqual(
      expect.objectContaining({ kind: 'component' }),
    );
    expect(await programPids()).toBe(pids);
  });

  step('takes over without anybody, whatever is killed at each step', async () => {
    hold('stop');
    hold('job');
    // The lock holds the command before its order, and the frozen agent then holds the takeover before its first step.
    const lock = site.start(
      'ssh',
      'a',
      'flock /run/reknit-takeover.lock sh -c "echo locked; until [ -e /mnt/go ]; do sleep 0.1; done"',
    );
    await lock.said(/locked/);
    const grow = startGrowing();
    await grow.said(/waiting for it/);
    await runOnA(`kill -STOP $(${VICTIMS.agent}); touch /mnt/go`);
    await untilStage('taking-over');
    expect(existsSync(onA('reknit.yaml'))).toBe(true);
    await kill('takeover', 'agent');
    expect(await grow.ended()).toMatchObject({ code: 1, output: expect.stringContaining('a goes on by itself') });

    await untilAt('stop');
    await kill('agent', 'takeover');
    await site.powerOff('c');
    expect(await status()).toContain(`the fleet is taking over a:/srv/shop/reknit.yaml; follow and finish that with  ${GROW}`);
    await reboot('a');
    release('stop');

    await untilAt('job');
    await kill('agent', 'takeover');
    await reboot('a');

    await freezeAtCheck(() => release('job'));
    await kill('agent');
    await freezeAtCheck(() => kill('takeover'));
    await reboot('a');
    await untilStage('copying');
    await untilServed();
  });

  step('serves after a reboot before the replicas, and every command names the one that finishes', async () => {
    await reboot('a');
    await untilServed();
    const onHost = '! ssh a reknit apply --fleet -f /etc/reknit/reknit.yaml';
    for (const line of ['! reknit apply --fleet', 'reknit status || true', onHost])
      expect(await site.type(line), line).toContain(`only on a so far; finish it with  ${GROW}`);
    writeFileSync(onA('reknit.yaml'), DECLARATION);
    expect(await asOwner('! reknit up -d -f reknit.yaml')).toContain(`finish that with  ${GROW}`);
    rmSync(onA('reknit.yaml'));
  });

  step('pages if the majority is lost then, and goes back with the command that it names', async () => {
    writeFileSync(shared('pages'), '');
    await site.powerOff('b');
    await expect.poll(() => readFileSync(shared('pages'), 'utf8'), PATIENCE).toContain('majority');
    expect(await site.type(`! ${GROW}`)).toContain(`go back without them with  ${GROW} --undo`);
    const [, up] = /as guest on a run {2}(.*)/.exec(await site.type(`${GROW} --undo`))!;
    await asOwner(up!);
    await untilServed();
    await bringBack('b', 'c');
  });

  step('adds the replicas while the programs serve, although it loses its command, an agent and a host', async () => {
    const grow = startGrowing();
    await grow.said(/the fleet has taken over/, 0, PATIENCE.timeout);
    const pids = await programPids();
    await grow.said(/db-2 +starting/, 0, PATIENCE.timeout);
    await grow.kill('SIGKILL');
    await site.powerOff('c');
    await kill('agent');
    await untilServed();
    expect(await site.type(`! ${GROW}`)).toContain('the fleet has grown, but not every host');
    await bringBack('c');
    await site.type(`(cd other; ${GROW}); ${GROW}`);
    const [own, other] = ['', 'other'].map((folder) => parse(readFileSync(site.atDesk(folder, 'fleet/reknit.yaml'), 'utf8')));
    expect(other).toEqual(own);
    expect(await programPids()).toBe(pids);
    // A replica streams from the entrance of its tunnel, which is another address of the loopback.
    expect(await site.type('ssh b ss -Htnp state established')).toMatch(/ 127\.(?!0\.0\.1:)\S+ +users:\(\("postgres"/);
  });

  step('is undone with its replicas, and names what has changed in the fleet', async () => {
    await untilServed();
    edit(site.atDesk('fleet/reknit.yaml'), (text) => text.replace('grace: 10m', 'grace: 11m'));
    expect(await site.type(`reknit apply --fleet; ! ${GROW} --undo`)).toContain('--confirm worker');
    await site.type(`${GROW} --undo --confirm worker; for h in b c; do ssh $h ls /srv/shop/var/db.undone-*/PG_VERSION; done`);
    await asOwner('reknit up -d -f reknit.yaml');
    await untilServed();
    expect(readFileSync(site.atDesk('fleet/grow.yaml'), 'utf8')).toContain('grace: 11m');
    expect(await status()).not.toContain('grow');
  });
});
