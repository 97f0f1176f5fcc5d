// A probe that checks whether a TCP connection is accepted. The kernel also accepts for a stuck application, so success
// proves little, while a refusal proves much.
import net from 'node:net';
import type { Millis } from '@reknit/base';
import type { ProbeAnswer } from '@reknit/diagnosis';
import { answerTimeout } from '../answer-timeout.js';
import { GREETS_WITHIN_MS, serverAt } from './greetings.js';
import { HOST_BLOCKED, REFUSED, timedOut } from './no-answer.js';

const ACCEPTED: ProbeAnswer = { outcome: 'good', detail: 'accepted' };

/** @param address `host:port`, `[ipv6]:port`, or the path of a socket */
export async function askTcp(address: string, timeoutMs: Millis): Promise<ProbeAnswer> {
  const server = serverAt(address);
  if (server.isSilent) return timedOut('probe.silent', GREETS_WITHIN_MS);
  const answer = server.isBehind ? ACCEPTED : await connect(address, timeoutMs, (socket) => server.finish(socket));
  // Another server may take the port next.
  if (answer === REFUSED) server.greeting = undefined;
  return answer === ACCEPTED && server.greeting === 'blocked' ? HOST_BLOCKED : answer;
}

function connect(address: string, timeoutMs: Millis, finish: (socket: net.Socket) => void): Promise<ProbeAnswer> {
  return new Promise((resolve) => {
    const socket = net.connect(endpointOf(address));
    const fail = (answer: ProbeAnswer): void => {
      timer.cancel();
      resolve(answer);
      socket.destroy();
    };
    const timer = answerTimeout(timeoutMs, () => fail(timedOut('probe.no-connection', timeoutMs)));
    socket.on('error', (error) => fail(outcomeOf(error)));
    socket.once('connect', () => {
      if (isConnectedToItself(socket)) return fail(REFUSED);
      timer.cancel();
      resolve(ACCEPTED);
      finish(socket);
    });
  });
}

const outcomeOf = (error: Error): ProbeAnswer =>
  'code' in error && (error.code === 'ECONNREFUSED' || error.code === 'ENOENT')
    ? REFUSED
    : { outcome: 'silent', detail: error.message };

export function endpointOf(address: string): { readonly host: string; readonly port: number } | { readonly path: string } {
  if (address.startsWith('/')) return { path: address };
  const { hostname, port } = new URL(`tcp://${address}`);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) };
}

/** The kernel may choose the probed port as the connection's source port if it is free. The socket then connects to itself. */
const isConnectedToItself = ({ localPort, remotePort, localAddress, remoteAddress }: net.Socket): boolean =>
  localPort !== undefined && localPort === remotePort && localAddress === remoteAddress;
