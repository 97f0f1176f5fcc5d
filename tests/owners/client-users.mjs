// The users of the servers in clients.test.ts. Each port or Unix socket among the arguments gets a request every second.
// The server on port 3007 also has long polls and WebSockets, and Redis a blocking read; they go on after /srv/faults/on has ended
// the other requests to these two.
import { existsSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';

const BUSY_PORT = 3006;
const CALM_PORT = 3007;
const REDIS_PORT = 6379;

const ignore = () => undefined;
const ask = (target, path, timeoutMs) =>
  get({ ...target, path, agent: false, signal: AbortSignal.timeout(timeoutMs) }, (answer) => answer.resume()).on('error', ignore);
const send = (port, text) => connect(port, '127.0.0.1').on('error', ignore).resume().write(text);
const poll = () => ask({ host: '127.0.0.1', port: CALM_PORT }, '/poll', 6000).on('close', () => setTimeout(poll, 100));

for (let count = 0; count < 4; count++) {
  setTimeout(poll, 1500 * count);
  send(CALM_PORT, 'GET /live HTTP/1.1\r\nHost: app\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
  send(REDIS_PORT, 'BLPOP jobs 0\r\n');
}
const redis = connect(REDIS_PORT, '127.0.0.1').on('error', ignore).resume();

// The clients of the busy server wait for their turn, so it always has a queue, and serves each of them.
const queueUp = () => ask({ host: '127.0.0.1', port: BUSY_PORT }, '/', 60_000).on('close', () => setTimeout(queueUp, 1000));
for (let count = 0; count < 3; count++) queueUp();

setInterval(() => {
  for (const each of process.argv.slice(2))
    ask(each.startsWith('/') ? { socketPath: each } : { host: '127.0.0.1', port: Number(each) }, '/', 3000);
  if (existsSync('/srv/faults/on')) return;
  ask({ host: '127.0.0.1', port: CALM_PORT }, '/', 3000);
  redis.write('PING\r\n');
}, 1000);
