// Deploys good and broken versions of a web server under load behind nginx with default settings, and counts the failed requests.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BROKEN, componentsOf, envFileOf, migrationOf, NGINX, nginxConfig, request, SERVER, startLoad } from './deploy-site.mjs';
import { readFlags } from './flags.mjs';

const USAGE = `npm run bench:deploys -- [--deploys N] [--upstreams | --drain] [--pm2 PATH] [--port P]

  --deploys N   good versions, before the five broken ones (default 20)
  --upstreams   declare upstreams, so that the agent writes nginx's list of servers
  --drain       declare rollout.drain and undrain, which edit nginx's upstream
  --pm2 PATH    also run "pm2 reload" in cluster mode, behind an nginx of its own
  --port P      the first of 6 free ports on the loopback (default 23000)

Exit code 1: a good deploy of Reknit failed or lost a request, or a broken one was not rolled back with exit code 1.
With --upstreams a broken one must not lose a request either.`;

const values = readFlags(USAGE, { deploys: '20', upstreams: false, drain: false, pm2: undefined, port: '23000' });

const REKNIT = join(import.meta.dirname, '../packages/cli/bin/reknit.mjs');
const PORT = ['$', '{port}'].join('');
/** Requests are counted for this long after a command has returned. It is longer than nginx avoids an upstream. */
const AFTERMATH_MS = { good: 1000, broken: 12_000 };
const READY_TRIES = 300;

/** The old workers of nginx get a second to finish. */
const UPSTREAM = `sed -i "s/:$2[ a-z]*;/:$2 $1;/" web.upstream && kill -HUP "$(cat nginx.pid)" && sleep 1`;

const urlOf = (port) => `http://127.0.0.1:${port}/`;

async function untilServed(port, version) {
  for (let tries = 0; (await request(urlOf(port))).version !== version; tries++) {
    if (tries === READY_TRIES) throw new Error(`port ${port} does not serve ${version}`);
    await sleep(100);
  }
}

function createSite(front, upstreams) {
  const cwd = mkdtempSync(join(tmpdir(), 'reknit-deploys-'));
  const env = { ...process.env, XDG_STATE_HOME: cwd, PM2_HOME: join(cwd, 'pm2'), REKNIT_DATA: '' };
  const write = (name, text) => writeFileSync(join(cwd, name), text);
  const start = (command, ...args) => spawn(command, args, { cwd, env, stdio: 'ignore' });
  write('server.cjs', SERVER);
  write('upstream.sh', UPSTREAM);
  write('web.upstream', upstreams.map((port) => `server 127.0.0.1:${port};\n`).join(''));
  write('web.env', 'GREETING=hello\n');
  write('nginx.conf', nginxConfig(`127.0.0.1:${front}`, 'web.upstream'));
  const nginx = start(...NGINX);
  const run = async (...words) => (await once(start(...words), 'exit'))[0];
  const remove = async () => {
    if (nginx.kill()) await once(nginx, 'exit');
    rmSync(cwd, { recursive: true, force: true });
  };
  return { front, write, start, run, remove };
}

function withReknit(port) {
  const site = createSite(port, [port + 1, port + 2]);
  const rollout = { drain: ['sh', 'upstream.sh', 'down', PORT], undrain: ['sh', 'upstream.sh', '', PORT], pause: '1s' };
  const upstreams = { file: 'web.upstream', format: 'nginx', reload: [...NGINX, '-s', 'reload'], pidFile: 'nginx.pid' };
  const web = { ports: port + 1, ...(values.drain && { rollout }), ...(values.upstreams && { upstreams }) };
  const declare = (version) => site.write('reknit.yaml', JSON.stringify({ components: componentsOf(version, web) }));
  const deploy = (version) => {
    declare(version);
    return site.run(process.execPath, REKNIT, 'apply', '-f', 'reknit.yaml');
  };
  const begin = (version) => {
    declare(version);
    site.start(process.execPath, REKNIT, 'up', '-f', 'reknit.yaml');
  };
  return { name: 'reknit', site, begin, deploy, end: () => site.run(process.execPath, REKNIT, 'down') };
}

function withPm2(port) {
  const site = createSite(port, [port + 1]);
  const pm2 = (...words) => site.run(values.pm2, ...words);
  const declare = (version) => {
    const env = { VERSION: version, PORT: port + 1 };
    const app = { name: 'web', script: 'server.cjs', instances: 2, env, node_args: [`--env-file=${envFileOf(version)}`] };
    site.write('ecosystem.json', JSON.stringify({ apps: [{ ...app, exec_mode: 'cluster' }] }));
  };
  const deploy = async (version) => {
    declare(version);
    return (await site.run(...migrationOf(version))) || (await pm2('reload', 'ecosystem.json', '--update-env'));
  };
  const begin = async (version) => {
    await pm2('delete', 'all');
    declare(version);
    await pm2('start', 'ecosystem.json');
  };
  // It does not roll back, so it is started anew after each broken version.
  return { name: 'pm2', site, begin, deploy, repair: begin, end: () => pm2('kill') };
}

async function measure({ site, deploy }, version, aftermathMs) {
  const load = startLoad([urlOf(site.front)]);
  const begun = performance.now();
  const code = await deploy(version);
  const seconds = (performance.now() - begun) / 1000;
  await sleep(aftermathMs);
  const { sent, failures, serves } = await load.stop();
  return { code, seconds, sent, failed: failures.length, serves };
}

/** @returns whether everything was as it should be */
async function runAll(supervisor) {
  const { name, site, begin, repair, end } = supervisor;
  const good = Array.from({ length: Number(values.deploys) }, (_, at) => `v${at + 1}`);
  const last = good.at(-1) ?? 'v0';
  let isRight = true;
  try {
    await begin('v0');
    await untilServed(site.front, 'v0');
    // nginx may have met an instance that was not listening yet.
    await sleep(AFTERMATH_MS.broken);
    for (const version of [...good, ...BROKEN]) {
      const isBroken = BROKEN.includes(version);
      const { code, seconds, sent, failed, serves } = await measure(
        supervisor,
        version,
        AFTERMATH_MS[isBroken ? 'broken' : 'good'],
      );
      console.log(
        `${name}  ${version}: exit code ${code} after ${seconds.toFixed(1)} s, ${failed} of ${sent} failed, then serves ${serves}`,
      );
      isRight &&= isBroken ? code === 1 && `${serves}` === last : code === 0 && failed === 0 && `${serves}` === version;
      isRight &&= failed === 0 || !values.upstreams;
      if (isBroken) await repair?.(last);
      await untilServed(site.front, isBroken ? last : version);
    }
  } finally {
    await end();
    await site.remove();
  }
  return isRight;
}

const port = Number(values.port);
const results = await Promise.allSettled([withReknit(port), ...(values.pm2 ? [withPm2(port + 3)] : [])].map(runAll));
for (const { reason } of results) if (reason !== undefined) console.error(reason);
process.exitCode = results[0].value === true ? 0 : 1;
