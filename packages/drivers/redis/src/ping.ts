// Asks a server whether it answers at all. It needs no password, because a refusal is an answer too.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { KindResult } from '@reknit/kinds';
import type { Endpoint } from '@reknit/linux';
import { seenWorking } from './main-thread.js';

/** A silent server passes while it computes: a kill would lose its memory, and the same work would stall the next process. */
export async function probe(endpoint: Endpoint, directory: string, signal: AbortSignal): Promise<KindResult> {
  const done = new AbortController();
  if (signal.aborted) done.abort();
  signal.addEventListener('abort', () => done.abort(), { once: true });
  const working = seenWorking(directory, done.signal).then(() => ({ ok: true, detail: 'it is busy with one long operation' }));
  return await Promise.race([ping(endpoint, done.signal), working]).finally(() => done.abort());
}

/** A change of the role disconnects every client, so a closed connection gets a second try. @throws if it cannot connect */
async function ping(endpoint: Endpoint, signal: AbortSignal): Promise<KindResult> {
  const reply = (await firstBytes(endpoint, signal)) ?? (await firstBytes(endpoint, signal));
  if (reply === undefined) return { ok: false, detail: 'it closed the connection without an answer' };
  return /^[+-]/.test(reply) ? { ok: true, detail: 'it answers' } : { ok: false, detail: 'the answer is not that of Redis' };
}

async function firstBytes({ address, port }: Endpoint, signal: AbortSignal): Promise<string | undefined> {
  const socket = connect({ host: address, port, signal });
  try {
    await once(socket, 'connect');
    return await new Promise((resolve) => {
      socket.once('data', (bytes) => resolve(bytes.toString('latin1')));
      socket.on('error', () => undefined).once('close', () => resolve(undefined));
      socket.write('PING\r\n');
    });
  } finally {
    socket.destroy();
  }
}
