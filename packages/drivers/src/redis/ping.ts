// Asks a server whether it answers at all. It needs no password, because a refusal is an answer too.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { KindResult } from '../kinds/kind.js';
import type { Endpoint } from './connection.js';

/** A change of the role disconnects every client, so a closed connection gets a second try. @throws if it cannot connect */
export async function ping(endpoint: Endpoint, signal: AbortSignal): Promise<KindResult> {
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
