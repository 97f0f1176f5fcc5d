// Opens a connection for the requests to a server, directly or through an HTTP proxy.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import { connect as connectTls } from 'node:tls';
import { hostOf, portOf } from './proxy-variables.js';

export function proxyAuthorization({ username, password }: URL): Readonly<Record<string, string>> {
  if (username === '' && password === '') return {};
  return { 'proxy-authorization': `Basic ${Buffer.from(percentDecode(`${username}:${password}`)).toString('base64')}` };
}

export async function connectDirectly(server: URL, signal: AbortSignal): Promise<Socket> {
  const socket = connect({ host: hostOf(server), port: portOf(server), noDelay: true });
  await eventOf(socket, 'connect', signal);
  return server.protocol === 'https:' ? await secure(socket, server, signal) : socket;
}

/** Proxies open tunnels only for TLS. They take a plain request themselves. */
export async function connectThrough(proxy: URL, server: URL, signal: AbortSignal): Promise<Socket> {
  const socket = await connectDirectly(proxy, signal);
  if (server.protocol !== 'https:') return socket;
  const host = `${server.hostname}:${portOf(server)}`;
  const headers = { host, connection: 'keep-alive', ...proxyAuthorization(proxy) };
  const tunnel = request({ method: 'CONNECT', path: host, headers, createConnection: () => socket }).end();
  const { statusCode } = (await eventOf(tunnel, 'connect', signal)) as IncomingMessage;
  if (statusCode === 200) return await secure(socket, server, signal);
  socket.destroy();
  throw Object.assign(new Error('the proxy refuses the tunnel'), { code: `status ${statusCode}` });
}

async function secure(socket: Socket, server: URL, signal: AbortSignal): Promise<Socket> {
  const host = hostOf(server);
  const secured = connectTls({ socket, host, ...(isIP(host) === 0 && { servername: host }) });
  await eventOf(secured, 'secureConnect', signal);
  return secured;
}

async function eventOf(source: NodeJS.EventEmitter & { destroy(): void }, event: string, signal: AbortSignal): Promise<unknown> {
  source.on('error', () => undefined);
  try {
    return (await once(source, event, { signal }))[0];
  } catch (error) {
    source.destroy();
    throw error;
  }
}
