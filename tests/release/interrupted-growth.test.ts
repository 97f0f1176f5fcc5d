// `reknit grow` loses its terminal, an agent or a host, on machines that are namespaces. Afterwards the newest release must serve all rows.
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Running } from '@reknit/drill/rig';
import { describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { canHaveMachines, type MachineName, Site } from '../support/machines/site.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { LAUNCHER } from '../support/reknit-command.js';

const GROW = 'reknit grow a:/srv/shop/reknit.yaml';
const INSTALL = 'reknit install --tarball light.tar.gz';
const PATIENCE = { timeout: 300_000, interval: 500 };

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

const DECLARATION = `components:
  db: { driver: postgres, data: var/db, envFile: shop.env, databases: [shop] }
  web:
    command: [${process.execPath}, app.cjs]
    env: { RELEASE: v1, PORT: "\${port}" }
    envFile: shop.env
    ports: 8001
    proxy: { port: 8000, listen: 0.0.0.0 }
    detect: [{ http: "http://127.0.0.1:\${port}/health" }]
    recover: { dependsOn: [db] }
`;

const edit = (path: string, change: (text: string) => string): void => writeFileSync(path, change(readFileSync(path, 'utf8')));

/** Takes the steps of the manual up to `--prepare`. The machine then gets a second release and a worker. */
async function prepare(...hosts: readonly MachineName[]) {
  const site = new Site();
  const runs: Running[] = [];
  onTestFinished(() => site.close(), 60_000);
  onTestFailed(() => console.log(runs.map(({ output }) => output).join('\n')));
  chmodSync(site.directory, 0o755);
  await site.open(...hosts);
  symlinkSync(LAUNCHER, site.fileOn('desk', '/usr/local/bin/reknit'));
  await makeTarballs(site, { light: (await site.type('reknit --version')).trim() });
  const onA = (name: string): string => site.fileOn('a', `/srv/shop/${name}`);
  const asOwner = (line: string): Promise<string> =>
    site.type(`ssh guest@a 'cd /srv/shop; export HOME=/srv/shop; ${line.replace('reknit', `${process.execPath} ${LAUNCHER}`)}'`);
  const copyPrograms = `for h in ${hosts.slice(1).join(' ')}; do
    ssh a tar -cC /srv --exclude=shop/var --exclude=shop/.reknit shop | ssh $h tar -xC /srv; done`;
  mkdirSync(onA(''));
  writeFileSync(onA('app.cjs'), APP);
  writeFileSync(onA('reknit.yaml'), DECLARATION);
  writeFileSync(
    onA('shop.env'),
    ['POSTGRES', 'REPLICATION', 'SHOP'].map((name) => `${name}_PASSWORD=that-of-${name}\n`).join(''),
    { mode: 0o600 },
  );
  await site.type('ssh a chown -R guest: /srv/shop');
  await asOwner('reknit up -d -f reknit.yaml');
  await site.type(`reknit init --remote-commands --hosts ${hosts.map((name, at) => `${name}=10.0.0.${at + 1}`)}; ${INSTALL}
    ${copyPrograms}; mkdir other; cp -a fleet other; ${GROW} --prepare; curl -fsS -X POST http://10.0.0.1:8000`);
  edit(onA('app.cjs'), (text) => `${text}\n// The second release.\n`);
  edit(onA('reknit.yaml'), (text) => `${text.replace('v1', 'v2')}  worker: { command: [sh, -c, "exec sleep 1d"] }\n`);
  await asOwner('reknit apply');
  return {
    site,
    onA,
    asOwner,
    copyPrograms,
    startGrowing: (): Running => runs[runs.push(site.start('sh', '-c', `exec ${GROW} 2>&1`)) - 1]!,
    untilStage: (stage: string): Promise<void> =>
      expect
        .poll(() => readFileSync(site.fileOn('a', '/var/lib/reknit/growth.json'), 'utf8'), PATIENCE)
        .toContain(`"stage":"${stage}"`),
    untilRetired: (): Promise<void> =>
      expect.poll(() => existsSync(onA('reknit.yaml')), { ...PATIENCE, interval: 20 }).toBe(false),
    untilServed: (): Promise<void> =>
      expect
        .poll(() => site.start('curl', '-fsS', '-m', '5', 'http://10.0.0.1:8000').ended(), PATIENCE)
        .toMatchObject({ output: 'v2 1' }),
    killAgent: (): Promise<string> =>
      site.type(
        `ssh a 'kill -KILL $(sed -n "s/.*\\"process\\":{[^}]*\\"pid\\":\\([0-9]*\\).*/\\1/p" /var/lib/reknit/agent/agent.json)'`,
      ),
  };
}

describe.skipIf(!canHaveMachines())('an interrupted growth', { timeout: 1_500_000 }, () => {
  test('goes back without its terminal, goes on after a reboot, and is finished from another folder', async () => {
    const { site, onA, asOwner, startGrowing, untilStage, untilRetired, untilServed } = await prepare('a');
    const draft = site.atDesk('fleet/grow.yaml');
    const broken = `  broken: { command: sleep 2, cwd: / }\n`;
    edit(draft, (text) => text.replace(/^components:\n/m, `$&${broken}`));
    const failing = startGrowing();
    await untilRetired();
    await failing.kill('SIGKILL');
    await untilStage('given-back');
    await untilServed();
    expect(await site.type('reknit status')).toMatch(/takeover of .* has failed \(broken-1 has not stayed up/);

    edit(draft, (text) => text.replace(/^ {2}broken:.*\n/m, ''));
    const cutOff = startGrowing();
    await untilRetired();
    await site.powerOff('a');
    await cutOff.kill('SIGKILL');
    await site.boot('a');
    await untilStage('copying');
    await untilServed();
    const pids = await site.type('ssh a "pgrep -fx \'sleep 1d\'; head -n 1 /srv/shop/var/db/postmaster.pid"');
    for (const line of ['! reknit apply --fleet', 'reknit status || true', INSTALL])
      expect(await site.type(line), line).toContain(`finish it with  ${GROW}`);
    writeFileSync(onA('reknit.yaml'), DECLARATION);
    expect(await asOwner('! reknit up -d -f reknit.yaml')).toContain(`finish that with  ${GROW}`);
    rmSync(onA('reknit.yaml'));

    await site.type(`(cd other; ${GROW}); ${GROW}; cmp fleet/reknit.yaml other/fleet/reknit.yaml`);
    expect(await site.type('ssh a "pgrep -fx \'sleep 1d\'; head -n 1 /srv/shop/var/db/postmaster.pid"')).toBe(pids);

    edit(site.atDesk('fleet/reknit.yaml'), (text) => text.replace('sleep 1d', 'sleep 2d'));
    expect(await site.type(`reknit apply --fleet; ! ${GROW} --undo`)).toContain('--confirm worker');
    await site.type(`${GROW} --undo --confirm worker`);
    await asOwner('reknit up -d -f reknit.yaml');
    await untilServed();
    expect([readFileSync(draft, 'utf8'), await site.type('reknit status')]).toEqual([
      expect.stringContaining('sleep 2d'),
      expect.not.stringContaining('grow'),
    ]);
  });

  test('refuses hosts with an old release, and does not go back when it loses an agent and a new host', async () => {
    const { site, copyPrograms, startGrowing, untilServed, killAgent } = await prepare('a', 'b', 'c');
    expect(await site.type(`! ${GROW}`)).toMatch(/b: it has another version of \/srv\/shop\/app.cjs/);
    await site.type(copyPrograms);
    const grow = startGrowing();
    await grow.said(/db-1 +starting/, 0, PATIENCE.timeout);
    await killAgent();
    await grow.said(/checking that everything stays up/, 0, PATIENCE.timeout);
    await site.powerOff('c');
    await grow.said(/the fleet has taken over/, 0, PATIENCE.timeout);
    await grow.kill('SIGKILL');
    expect(grow.output).not.toContain('Going back');
    await untilServed();

    expect(await site.type(`! ${GROW}`)).toContain('the fleet has grown, but not every host');
    await site.boot('c');
    await expect.poll(() => site.start('reknit', 'status').ended(), { ...PATIENCE, interval: 3000 }).toMatchObject({ code: 0 });
    await site.type(GROW);
    await untilServed();
  });
});
