// Finds out whether a port accepts connections.
import { once } from 'node:events';
import { connect } from 'node:net';

const CONNECT_MS_MAX = 500;

export async function isListening({ address, port }: { readonly address: string; readonly port: number }): Promise<boolean> {
  const socket = connect({ host: address, port, signal: AbortSignal.timeout(CONNECT_MS_MAX) });
  return await once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
