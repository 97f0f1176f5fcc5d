// Measures what the dashboard costs an agent, and how quickly it answers beside a large store.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createClient } from '@reknit/client';
import { incidentId, incidentKey } from '@reknit/recovery';

const USAGE = `npm run bench:dashboard -- [--keys N] [--incidents N] [--nodes N] [--seconds S] [--port P]

  --keys N        keys in the store (default 1000000)
  --incidents N   incidents in the store (default 10000)
  --nodes N       members (default 3)
  --seconds S     length of each measurement of processor time (default 20)
  --port P        the first member's port on the loopback (default 23000)`;

const number = (fallback) => ({ type: 'string', default: `${fallback}` });
const { values } = parseArgs({
  options: {
    keys: number(1e6),
    incidents: number(1e4),
    nodes: number(3),
    seconds: number(20),
    port: number(23_000),
    help: { type: 'boolean' },
  },
});

const REKNIT = join(import.meta.dirname, '../node_modules/.bin/reknit');
/** This is below etcd's limit of 128 operations in a transaction. */
const BATCH = 100;
/** It floods its log while the file `flood` exists. */
const CHATTY = "setInterval(() => require('fs').existsSync('flood') && console.log(('x '.repeat(950) + '\\n').repeat(20)), 100)";

const directory = mkdtempSync(join(tmpdir(), 'reknit-bench-'));
const env = { ...process.env, REKNIT_DATA: join(directory, 'data'), XDG_STATE_HOME: join(directory, 'state') };
const report = (what, figure) => console.log(`${what.padEnd(58)}${figure}`);

function reknit(...words) {
  const { status, stdout, stderr } = spawnSync(REKNIT, words, { encoding: 'utf8', cwd: directory, env });
  if (status !== 0) throw new Error(`reknit ${words.join(' ')} has failed: ${stdout}${stderr}`);
  return stdout;
}

const agentPid = () => JSON.parse(readFileSync(join(env.REKNIT_DATA, 'agent/agent.json'), 'utf8')).process.pid;
const memoryOf = (pid) => `${Math.round(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1] / 1024)} MB`;

/** The first number of `schedstat` is the main thread's processor time in nanoseconds. */
async function costOf(what) {
  const pid = agentPid();
  const used = () => Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]);
  const before = used();
  await sleep(values.seconds * 1000);
  report(`agent, ${what}`, `${((used() - before) / values.seconds / 1e7).toFixed(2)} % of a core, ${memoryOf(pid)}`);
}

async function fill(client, count, putOf) {
  let next = 0;
  const write = async () => {
    while (next < count) {
      const first = next;
      next += BATCH;
      const batch = { success: Array.from({ length: Math.min(BATCH, count - first) }, (_, at) => ({ put: putOf(first + at) })) };
      // An election may interrupt a write, and these can be repeated.
      await client.kv.txn(batch).catch(() => sleep(2000).then(() => client.kv.txn(batch)));
    }
  };
  await Promise.all([write(), write(), write(), write()]);
}

/** Returns a function that requests a path, and resolves with the head of the answer. */
function logIn() {
  const { url, token } = JSON.parse(reknit('dashboard', '--json'));
  const headers = { authorization: `Bearer ${token}`, 'accept-encoding': 'gzip' };
  return (path) =>
    new Promise((resolve, reject) => {
      const onHead = (response) =>
        response.statusCode === 200
          ? resolve(response.on('error', () => undefined))
          : reject(new Error(`${path}: ${response.statusCode}`));
      get(new URL(path, url), { headers }, onHead).on('error', reject);
    });
}

const bodyOf = async (head) => Buffer.concat(await (await head).toArray());

async function timed(what, work) {
  const began = performance.now();
  const result = await work();
  report(what, `${Math.round(performance.now() - began)} ms`);
  return result;
}

/** Kills the component, and returns its incident once that is resolved. */
async function repair(request) {
  const { hosts } = JSON.parse(await bodyOf(request('api/overview')));
  const killedAt = Date.now();
  process.kill(hosts[0].subjects.find(({ component }) => component === 'victim').status.process.pid, 'SIGKILL');
  for (;;) {
    await sleep(1000);
    const [row] = JSON.parse(await bodyOf(request('api/incidents?subject=victim'))).incidents;
    if (row?.phase.kind === 'resolved' && row.phase.at > killedAt)
      return JSON.parse(await bodyOf(request(`api/incident?id=${row.id}`))).incident;
  }
}

async function measureCost() {
  await costOf('before any page was opened');
  const request = logIn();
  const files = await timed('first visit: load the server, the page and the overview', async () => {
    const loaded = [
      await bodyOf(request('')),
      ...(await Promise.all(['app.js', 'app.css'].map((path) => bodyOf(request(path))))),
    ];
    await bodyOf(request('api/overview'));
    return loaded;
  });
  report('the page, compressed', `${(Buffer.concat(files).length / 1000).toFixed(1)} kB`);
  const streams = await Promise.all(['api/events', 'api/logs?name=n1'].map(async (path) => (await request(path)).resume()));
  await costOf('with an open page that follows a log');
  for (const stream of streams) stream.destroy();
  await costOf('after the page was closed');
  return request;
}

async function measureStall(request) {
  const alone = await repair(request);
  report('time to the first action of a repair', `${alone.times.mtta} ms`);
  writeFileSync(join(directory, 'flood'), '');
  const stalled = await Promise.all(['api/events', 'api/logs?name=chatty'].map(request));
  await costOf('with a stalled reader of a flooded log');
  report('the same repair beside that reader', `${(await repair(request)).times.mtta} ms`);
  await costOf('later');
  for (const stream of stalled) stream.destroy();
  rmSync(join(directory, 'flood'));
  return alone;
}

async function measureSize(request, incident) {
  const endpoints = `127.0.0.1:${values.port}`;
  const secret = readFileSync(join(env.REKNIT_DATA, 'secret'));
  const [keys, records] = [
    createClient({ endpoints, timeoutMs: 60_000 }),
    createClient({ endpoints, timeoutMs: 60_000, keyspace: '_system', secret }),
  ];
  await fill(keys, Number(values.keys), (at) => ({ key: `key/${`${at}`.padStart(8, '0')}`, value: 'value' }));
  // They are left open, because the controller deletes all but the last thousand final ones.
  await fill(records, Number(values.incidents), (at) => {
    const onset = Math.round(incident.moments.onset) - 1000 * (at + 1);
    const id = incidentId('old-1', 'boot', onset);
    const phase = { kind: 'escalated', at: onset, reason: 'benchmark' };
    return {
      key: incidentKey(id),
      value: JSON.stringify({ ...incident, id, subject: 'old-1', phase, moments: { ...incident.moments, onset } }),
    };
  });
  keys.close();
  records.close();
  const ask = (path) => async () => JSON.parse(await bodyOf(request(path)));
  await timed('overview', ask('api/overview'));
  const listed = await timed('first page of incidents', ask('api/incidents'));
  await timed(`second page of ${listed.total} incidents`, ask(`api/incidents?before=${listed.next}`));
  const { next } = await timed(`first page of ${values.keys} keys`, ask('api/keys'));
  await timed('second page of keys', ask(`api/keys?after=${next}`));
}

try {
  if (values.help) console.log(USAGE);
  else {
    const components = {
      victim: { driver: 'process', command: 'sleep infinity' },
      chatty: { driver: 'process', command: [process.execPath, '-e', CHATTY] },
    };
    writeFileSync(
      join(directory, 'reknit.yaml'),
      JSON.stringify({ cluster: { nodes: Number(values.nodes), clientPort: Number(values.port) }, components }),
    );
    try {
      reknit('up', '-d', '-f', 'reknit.yaml', '--data', env.REKNIT_DATA);
      // The agent's code is compiled during its first seconds.
      await sleep(values.seconds * 1000);
      const request = await measureCost();
      await measureSize(request, await measureStall(request));
    } finally {
      spawnSync(REKNIT, ['down'], { cwd: directory, env });
    }
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
