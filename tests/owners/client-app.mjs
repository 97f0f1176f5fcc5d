// A server for clients.test.ts. Its first argument names the fault that the file /srv/faults/on turns on, and the second is where it listens.
import { existsSync, openSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';

const [fault, address] = process.argv.slice(2);
const isOn = () => existsSync('/srv/faults/on');
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

const FAULTS = {
  deadlock: () => block(),
  mute() {},
  leak(response) {
    try {
      for (;;) openSync('/dev/null');
    } catch {
      response.destroy();
    }
  },
  crowd(response) {
    server.maxConnections = 6;
    for (let count = 0; count < 8; count++) connect(Number(address)).on('error', () => undefined);
    response.destroy();
  },
  busy(response) {
    block(2500);
    response.end();
  },
  none: (response) => response.end(),
};

const server = createServer((request, response) => {
  if (request.url === '/poll') return;
  if (request.url === '/' && isOn()) FAULTS[fault](response);
  else response.end();
});
server.on('upgrade', (_, socket) => socket.on('error', () => undefined).write('HTTP/1.1 101 Switching Protocols\r\n\r\n'));
server.listen(/^\d+$/.test(address) ? Number(address) : address);
