// Tries the whole way from an entrance to the database behind the other host's tunnel.

import { connect } from 'node:net';
import type { Millis } from '@reknit/base';
import type { Endpoint, Wire } from '@reknit/databases/peers';

/** The tunnel gives up sooner, and says why. */
const ANSWER_MS: Millis = 6000;

export const NO_ENTRANCE = 'the tunnel of this host does not answer';

/** Returns why a replica could not log in that way. It never rejects. */
export function knock({ address, port }: Endpoint, wire: Wire): Promise<string | undefined> {
  const socket = connect({ host: address, port, timeout: ANSWER_MS }).unref();
  return new Promise<string | undefined>((resolve) => {
    socket.once('data', (answer: Buffer) => resolve(wire.objectionIn(answer)));
    socket.on('error', () => resolve(NO_ENTRANCE));
    socket.once('close', () => resolve('it closed the connection'));
    socket.once('timeout', () => resolve(`it did not answer within ${ANSWER_MS} ms`));
    socket.write(wire.hello);
  }).finally(() => socket.destroy());
}
