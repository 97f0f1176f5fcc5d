// Opens many TLS connections at once to the leader of three real members, with client certificates, and reports what that disturbs.
//   node packages/host/bench/handshakes.mjs [connections]
// It exits with 1 if a handshake fails or any leader changes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';

const LAUNCHER = fileURLToPath(new URL('../../cli/bin/reknit.mjs', import.meta.url));
const count = Number(process.argv[2] ?? 1000);
const root = mkdtempSync(join(tmpdir(), 'reknit-handshakes-'));
const reknit = (words, stderr) =>
  spawn(process.execPath, [LAUNCHER, ...words], { cwd: root, stdio: ['ignore', 'ignore', stderr] });

async function freePorts(wanted) {
  const servers = Array.from({ length: wanted }, () => net.createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

const ports = await freePorts(9);
const members = ['a', 'b', 'c'].map((name, at) => ({
  name,
  port: ports[3 * at],
  plain: `http://127.0.0.1:${ports[3 * at + 1]}`,
  peer: `https://127.0.0.1:${ports[3 * at + 2]}`,
}));

function start({ name, port, plain, peer }) {
  const files = { 'cert-file': 'cert', 'key-file': 'key', 'trusted-ca-file': 'ca' };
  const words = [
    `--name=${name}`,
    `--data-dir=${name}`,
    `--listen-client-urls=https://127.0.0.1:${port},${plain}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=${members.map((each) => `${each.name}=${each.peer}`).join()}`,
    ...Object.entries(files).flatMap(([flag, file]) =>
      ['--', '--peer-'].map((side) => `${side}${flag}=certs/member/${file}.pem`),
    ),
  ];
  const child = reknit(['node', ...words], 'pipe');
  let log = '';
  const ready = new Promise((resolve, reject) => {
    child.stderr.on('data', (chunk) => {
      log += chunk;
      if (log.includes('ready to serve')) resolve();
    });
    child.once('exit', () => reject(new Error(`${name} has ended:\n${log}`)));
  });
  return { child, ready, warnings: () => log.split('\n').filter((line) => line.includes('"level":"warn"')) };
}

const replicas = () => Promise.all(members.map(async ({ plain }) => (await fetch(`${plain}/reknit/replicas`)).json()));
const reigns = async () =>
  (await replicas())
    .flat()
    .map(({ round, leader }) => `${leader}@${round}`)
    .join();

/** A thread of its own asks over one open connection. The longest answer shows how long a heartbeat may have waited. */
const PROBE = `
  const { parentPort, workerData } = require('node:worker_threads');
  const ask = async () => { const begun = performance.now(); await (await fetch(workerData)).text(); return performance.now() - begun; };
  let longest = 0;
  parentPort.on('message', () => parentPort.postMessage(longest));
  ask().then(ask).then(async () => {
    parentPort.postMessage('ready');
    for (;;) longest = Math.max(longest, await ask()), await new Promise((resolve) => setTimeout(resolve, 20));
  });`;

/** Resolves to 'ok' once the member has answered a request, or to the error. */
function connect(port, secureContext, sockets) {
  return new Promise((resolve) => {
    const socket = tls.connect({ host: '127.0.0.1', port, secureContext });
    sockets.push(socket);
    socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
    socket.once('data', (answer) => resolve(answer.includes(' 200 ') ? 'ok' : 'refused'));
    socket.on('error', ({ code }) => resolve(code)).on('close', () => resolve('closed'));
  });
}

await once(reknit(['certs', 'init'], 'inherit'), 'exit');
const running = members.map(start);
try {
  await Promise.all(running.map(({ ready }) => ready));
  await sleep(2000);
  const leads = (all) => all.some(({ keyspace, role }) => keyspace === 'default' && role === 'leader');
  const leader = members[(await replicas()).findIndex(leads)];
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => readFileSync(join(root, `certs/clients/client/${name}.pem`)));
  const context = tls.createSecureContext({ ca, cert, key });
  const probe = new Worker(PROBE, { eval: true, workerData: `${leader.plain}/version` });
  await once(probe, 'message');
  const [before, begun, sockets] = [await reigns(), performance.now(), []];
  const outcomes = await Promise.all(Array.from({ length: count }, () => connect(leader.port, context, sockets)));
  const tookMs = Math.round(performance.now() - begun);
  for (const socket of sockets) socket.destroy();
  await sleep(2000);
  probe.postMessage('report');
  const [longest] = await once(probe, 'message');
  await probe.terminate();
  const counts = {};
  for (const outcome of outcomes) counts[outcome] = (counts[outcome] ?? 0) + 1;
  const leaderStayed = before === (await reigns());
  console.log(JSON.stringify({ handshakes: counts, tookMs, longestAnswerMs: Math.round(longest), leaderStayed }));
  process.exitCode = leaderStayed && counts.ok === count ? 0 : 1;
  if (process.exitCode === 1) console.log(running.flatMap(({ warnings }) => warnings()).join('\n'));
} finally {
  await Promise.all(running.map(({ child }) => child.kill('SIGKILL') && once(child, 'exit')));
  rmSync(root, { recursive: true });
}
