// Ports for servers that come and go. They lie below those that the kernel gives out by itself: a port that a killed server has
// just left would otherwise be handed to whoever asks for any port, or to an outgoing connection.
//
// A port looks free until its server listens. So each process claims ranges of its own, by listening on their first ports.

import { createServer, type Server } from 'node:net';
import { random } from '../platform.js';

const FIRST = 10_000;
const RANGES = 80;
const RANGE = 250;
/** The rest of a range stays free for a server that takes the ports after the one that it was given. */
const USABLE = 200;
/** A long run gives up its oldest range, so that it leaves some for others. */
const CLAIMS_MAX = 10;

const claims: Server[] = [];
let [next, end] = [0, 0];
let claiming: Promise<void> | undefined;

/** The first of a block of ports that are free now. */
export async function freePortBlock(width: number = 30): Promise<number> {
  if (width > USABLE) throw new RangeError(`a block has at most ${USABLE} ports, not ${width}`);
  for (;;) {
    while (next + width > end) await (claiming ??= claimRange().finally(() => (claiming = undefined)));
    const first = next;
    next += width;
    const servers = await Promise.all(Array.from({ length: width }, (_, at) => tryListen(first + at)));
    await Promise.all(servers.map((server) => server && new Promise((resolve) => server.close(resolve))));
    if (!servers.includes(undefined)) return first;
  }
}

export async function freePorts(count: number): Promise<readonly number[]> {
  const first = await freePortBlock(count);
  return Array.from({ length: count }, (_, at) => first + at);
}

async function claimRange(): Promise<void> {
  const start = Math.floor(random.next() * RANGES);
  for (let tried = 0; tried < RANGES; tried++) {
    const port = FIRST + ((start + tried) % RANGES) * RANGE;
    const claim = await tryListen(port);
    if (claim === undefined) continue;
    if (claims.push(claim.unref()) > CLAIMS_MAX) claims.shift()?.close();
    [next, end] = [port + 1, port + 1 + USABLE];
    return;
  }
  throw new Error(`no range of ports from ${FIRST} up is free on 127.0.0.1; stop other drills and tests`);
}

function tryListen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).on('error', () => resolve(undefined));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server));
  });
}
