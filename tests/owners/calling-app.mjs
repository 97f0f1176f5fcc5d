// Usage: calling-app.mjs PORT. For each request it makes the calls in /srv/calls/PORT, each on a new connection, and answers 500 if one
// fails. Neither its command line nor its environment names a callee, so only its sockets and its errors can tell of them.
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const own = process.argv[2];
const LOGIN = Buffer.from('\0\0\0\x17\0\x03\0\0user\0postgres\0\0', 'latin1');

const logIn = (options, atReady) =>
  new Promise((resolve, reject) => {
    const socket = connect(options, () => socket.write(LOGIN));
    socket.on('error', reject).on('close', () => reject(new Error('the database has closed the connection')));
    socket.on('data', (bytes) => bytes.includes('Z\0\0\0\x05') && resolve(atReady(socket)));
  });

const CALLS = {
  work: (ms) => sleep(Number(ms)),
  postgres: (host) => logIn({ host, port: 5432 }, (socket) => socket.end('X\0\0\0\x04')),
  psql: () => promisify(execFile)(globSync('/usr/lib/postgresql/*/bin/psql')[0], ['-U', 'postgres', '-c', 'select 1']),
  http: (host, port) =>
    new Promise((resolve, reject) => {
      const answered = ({ statusCode }) =>
        statusCode === 200 ? resolve() : reject(new Error(`the answer has status ${statusCode}`));
      get({ host, port, agent: false }, (answer) => answered(answer.resume())).on('error', reject);
    }),
};

const [kind, ...words] = readFileSync(`/srv/calls/${own}`, 'utf8').trim().split(' ');
if (kind === 'pool') await logIn({ path: words[0] }, (socket) => socket.on('error', () => undefined));
createServer(async (_, answer) => {
  try {
    await CALLS[kind]?.(...words);
    console.log('request done');
    answer.end();
  } catch (error) {
    console.error('request failed:', error.stack);
    answer.writeHead(500).end();
  }
}).listen(own);
