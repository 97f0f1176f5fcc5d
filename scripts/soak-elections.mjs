// `npm run soak -- elections`: does the failure detector accuse only who is silent? Three real members, first under full load with every
// core busy besides: no election may happen. Then the leader is stopped (SIGSTOP, its sockets stay open) again and again:
// how long until a write that is sent to the others is accepted? Exit code 1 when a false election happened, a round had no answer,
// or the median is above what was asked for.
//   npm run soak -- elections                                      10 minutes, 10 rounds, median at most 500 ms
//   npm run soak -- elections --minutes 0 --rounds 30
//   npm run soak -- elections --minutes 30 --rounds 0 --directory /var/tmp/soak
import { execFileSync, fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';
import { CheckedWriter, Members, reknitNode } from '@reknit/drill/kit';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';

const NODE = fileURLToPath(new URL('../packages/cli/dist/main.js', import.meta.url));
const MEMBERS = 3;
const WHOLE_WITHIN_MS = 60_000;
/** More than one process of this client keeps a member busy. */
const LOADERS = 2;
const IN_FLIGHT_PER_MEMBER = 100;
const VALUE_BYTES = 100;
const KEYS = 100_000;
/** Each member gets one write per interval, which is the resolution of the measurement. */
const PROBE_EVERY_MS = 5;
const PROBE_WITHIN_MS = 1000;
const PROGRESS_EVERY_MS = 30_000;
const ANSWER_WITHIN_MS = 30_000;
/** The pause before each stop is random, so that stops fall anywhere between two heartbeats. */
const SETTLE_MS_MIN = 2000;
const SETTLE_MS_SPREAD = 1000;
const PROBING_BEFORE_STOP_MS = 200;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    rounds: { type: 'string', default: '10' },
    burners: { type: 'string', default: String(availableParallelism()) },
    median: { type: 'string', default: '500' },
    directory: { type: 'string' },
    burn: { type: 'boolean', default: false },
    load: { type: 'string' },
  },
});

/** Keeps one core busy until its parent is gone. */
function burn() {
  process.on('disconnect', () => process.exit(0));
  const round = () => {
    for (const end = performance.now() + 50; performance.now() < end;);
    setImmediate(round);
  };
  round();
}

const putRequest = (key) => encodePutRequest(createPutRequest({ key: Buffer.from(key), value: Buffer.alloc(VALUE_BYTES) }));

class Puts {
  #client;

  constructor(port) {
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  }

  put(key, deadline, done) {
    const asBuffer = (bytes) => Buffer.from(bytes);
    this.#client.makeUnaryRequest('/etcdserverpb.KV/Put', asBuffer, asBuffer, putRequest(key), { deadline }, done);
  }

  close() {
    this.#client.close();
  }
}

/** A process of the load: puts without pause to each of these ports; tells twice a second what came of them. */
function load(ports) {
  const counts = { accepted: 0, refused: 0 };
  let key = 0;
  const next = (puts) =>
    puts.put(`load ${key++ % KEYS}`, Date.now() + 10_000, (error) => {
      counts[error ? 'refused' : 'accepted']++;
      next(puts);
    });
  for (const port of ports) {
    const puts = new Puts(port);
    for (let at = 0; at < IN_FLIGHT_PER_MEMBER / LOADERS; at++) next(puts);
  }
  setInterval(() => process.send(counts, () => undefined), 500);
  process.on('disconnect', () => process.exit(0));
}

/** Resolves to the leader of `default` when every member takes part in reads. */
async function whole({ members }) {
  for (const end = performance.now() + WHOLE_WITHIN_MS; performance.now() < end; await sleep(50)) {
    const vitals = await Promise.all(members.map((member) => vitalsOf(member).catch(() => undefined)));
    const leaders = members.filter((_, at) => vitals[at]?.leads.includes('default'));
    if (leaders.length === 1 && vitals.every((one) => one?.suspectedPeers.length === 0)) return leaders[0];
  }
  throw new Error(`the cluster is not healthy after ${WHOLE_WITHIN_MS} ms:\n${members.map((each) => each.lastLines).join('\n')}`);
}

async function vitalsOf({ clientUrl }) {
  const get = (path) => fetch(clientUrl + path, { signal: AbortSignal.timeout(2000) });
  return (await get('/health')).ok ? (await get('/reknit/vitals')).json() : undefined;
}

/** Returns the number of elections in all keyspaces, according to the member that knows of the most. */
async function electionsOf(cluster) {
  const rounds = new Map();
  for (const { clientPort } of cluster.members) {
    const text = await (await fetch(`http://127.0.0.1:${clientPort}/metrics`)).text();
    for (const [, keyspace, value] of text.matchAll(/^reknit_round\{keyspace="([^"]+)"\} (\d+)/gm)) {
      rounds.set(keyspace, Math.max(rounds.get(keyspace) ?? 0, Number(value)));
    }
  }
  return [...rounds.values()].reduce((total, count) => total + count, 0);
}

const elapsed = (since) => `${Math.round((performance.now() - since) / 1000)} s`;

const helper = (...words) => fork(new URL(import.meta.url), words, { execArgv: [] });

async function underLoad(cluster, milliseconds) {
  const before = await electionsOf(cluster);
  const burners = Array.from({ length: Number(values.burners) }, () => helper('--burn'));
  const ports = cluster.members.map(({ clientPort }) => clientPort).join(',');
  const latest = new Map();
  const loaders = Array.from({ length: LOADERS }, () => helper('--load', ports));
  for (const loader of loaders) loader.on('message', (counts) => latest.set(loader, counts));
  const total = (kind) => [...latest.values()].reduce((sum, counts) => sum + counts[kind], 0);
  const begun = performance.now();
  let elections = 0;
  const tell = (what) =>
    console.log(`${what}${elapsed(begun)}: ${total('accepted')} puts, ${total('refused')} refused, ${elections} false elections`);
  while (performance.now() - begun < milliseconds) {
    await sleep(Math.min(PROGRESS_EVERY_MS, milliseconds));
    elections = (await electionsOf(cluster)) - before;
    tell('');
  }
  for (const child of [...burners, ...loaders]) child.kill('SIGKILL');
  tell(`full load, ${burners.length} burners, `);
  return elections;
}

/** Resolves to ms from the stop to the answer of the first write that was sent after it and accepted. */
async function stopAndProbe(leader, { members }) {
  const targets = members.filter((member) => member !== leader).map(({ clientPort }) => new Puts(clientPort));
  const connect = (puts) => ({ write: (id) => promisify(puts.put).call(puts, `probe ${id}`, Date.now() + PROBE_WITHIN_MS) });
  const writer = new CheckedWriter({ targets, connect, pauseMs: PROBE_EVERY_MS, loop: 'open' }).start();
  await sleep(PROBING_BEFORE_STOP_MS);
  leader.signal('SIGSTOP');
  const took = await writer.timeToWrite(performance.now(), ANSWER_WITHIN_MS);
  leader.signal('SIGCONT');
  await writer.stop();
  for (const puts of targets) puts.close();
  return took;
}

async function stopLeaders(cluster, rounds) {
  const times = [];
  for (let round = 1; round <= rounds; round++) {
    await whole(cluster);
    await sleep(SETTLE_MS_MIN + Math.random() * SETTLE_MS_SPREAD);
    const leader = await whole(cluster);
    const took = await stopAndProbe(leader, cluster);
    times.push(took);
    console.log(`leader stopped, round ${round}: first accepted write after ${took.toFixed(0)} ms`);
  }
  times.sort((one, other) => one - other);
  const median = (times[(times.length - 1) >> 1] + times[times.length >> 1]) / 2;
  console.log(`leader stopped ${rounds} times: median ${median.toFixed(0)} ms, worst ${times.at(-1).toFixed(0)} ms`);
  return median;
}

/** Collects the members' suspicions of each other, as evidence for a false election. */
function accusations({ members }) {
  for (const line of members.flatMap(({ output }) => output.split('\n')))
    if (/fell silent|heard again|leadership changed|gave up leadership|too slow/.test(line)) console.log(line);
}

async function main() {
  // Earlier writes of other programs must not hold up the members' disk during the soak.
  execFileSync('sync');
  const directory = values.directory && join(values.directory, 'cluster');
  const cluster = await Members.plan(MEMBERS, { command: reknitNode(NODE), directory });
  try {
    await whole(await cluster.start());
    const elections = Number(values.minutes) > 0 ? await underLoad(cluster, Number(values.minutes) * 60_000) : 0;
    if (elections > 0) accusations(cluster);
    const median = Number(values.rounds) > 0 ? await stopLeaders(cluster, Number(values.rounds)) : 0;
    return elections === 0 && median <= Number(values.median) ? 0 : 1;
  } finally {
    await cluster.close();
  }
}

if (values.burn) burn();
else if (values.load !== undefined) load(values.load.split(',').map(Number));
else process.exit(await main());
