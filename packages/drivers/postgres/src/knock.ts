import net from 'node:net';

/**
 * Connects, sends nothing, and waits until the server closes the connection. That needs a postmaster that runs its main loop, but no
 * password and no free connection. It works during recovery, and leaves no line in the server's log.
 */
export function knock(to: net.NetConnectOpts, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(to, () => socket.end());
    const abort = (): void => void socket.destroy(new Error('the postmaster does not answer'));
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
    // A server that cannot fork resets the connection, and is overloaded but alive.
    socket.on('error', (error: NodeJS.ErrnoException) => (error.code === 'ECONNRESET' ? resolve() : reject(error)));
    socket.on('close', () => {
      signal.removeEventListener('abort', abort);
      resolve();
    });
    socket.resume();
  });
}
