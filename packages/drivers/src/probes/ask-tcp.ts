// A probe that checks whether a TCP connection is accepted. The kernel also accepts for a stuck application, so success
// proves little, while a refusal proves much.
import net from 'node:net';
import type { Millis } from '@reknit/base';
import type { ProbeAnswer } from '@reknit/recovery';
import { answerTimeout } from '../answer-timeout.js';
import { REFUSED, timedOut } from './no-answer.js';

/** @param address `host:port`, `[ipv6]:port` */
export function askTcp(address: string, timeoutMs: Millis): Promise<ProbeAnswer> {
  return new Promise((resolve) => {
    const socket = net.connect(endpointOf(address));
    const settle = (answer: ProbeAnswer): void => {
      timer.cancel();
      resolve(answer);
      socket.destroy();
    };
    const timer = answerTimeout(timeoutMs, () => settle(timedOut('probe.no-connection', timeoutMs)));
    socket.once('connect', () => settle(isConnectedToItself(socket) ? REFUSED : { outcome: 'good', detail: 'accepted' }));
    socket.on('error', (error) => settle(outcomeOf(error)));
  });
}

const outcomeOf = (error: Error): ProbeAnswer =>
  'code' in error && error.code === 'ECONNREFUSED' ? REFUSED : { outcome: 'silent', detail: error.message };

function endpointOf(address: string): { readonly host: string; readonly port: number } {
  const { hostname, port } = new URL(`tcp://${address}`);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) };
}

/** The kernel may choose the probed port as the connection's source port if it is free. The socket then connects to itself. */
const isConnectedToItself = ({ localPort, remotePort, localAddress, remoteAddress }: net.Socket): boolean =>
  localPort === remotePort && localAddress === remoteAddress;
