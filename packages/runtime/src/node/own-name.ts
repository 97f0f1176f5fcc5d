// Waits until a DNS name leads to this machine. The name of a new container is often unknown for a while, or still has the address
// of the container before it.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, isIP, type Socket } from 'node:net';
import { backOffMs, deferred, type Millis } from '@reknit/base';
import { resolveAll } from './lookup.js';

/** This outlasts several DNS caches of 30 s each, and ends before systemd gives a start up. */
const WAIT_MS: Millis = 120_000;
const PAUSE_MS = { first: 100, max: 2000 };
const CONNECT_WITHIN_MS: Millis = 2000;

export type NameCheck =
  { readonly ok: true; readonly addresses: readonly string[] } | { readonly ok: false; readonly problem: string };

const withoutBrackets = (host: string): string => host.replace(/^\[|\]$/g, '');

export const isDnsName = (host: string): boolean => host !== '' && host !== 'localhost' && isIP(withoutBrackets(host)) === 0;

/** Repeats the check until it passes or the time is up. Each new problem is told once. */
export async function waitForName(check: () => Promise<NameCheck>, tell: (text: string) => void): Promise<NameCheck> {
  const deadline = performance.now() + WAIT_MS;
  const told = new Set<string>();
  for (let failures = 0; ; failures++) {
    const result = await check();
    if (result.ok) return result;
    if (performance.now() >= deadline) return { ok: false, problem: `after ${WAIT_MS / 1000} s, ${result.problem}` };
    if (!told.has(result.problem)) tell(`waiting up to ${WAIT_MS / 1000} s for DNS: ${result.problem}`);
    told.add(result.problem);
    await new Promise((resolve) => setTimeout(resolve, backOffMs(PAUSE_MS, failures)));
  }
}

/** Passes if this machine can bind the first address of the name, or all of them. */
export async function checkOwnName(name: string, which: 'first' | 'all'): Promise<NameCheck> {
  const resolved = await resolveName(name);
  if (!resolved.ok) return resolved;
  const addresses = which === 'first' ? resolved.addresses.slice(0, 1) : resolved.addresses;
  for (const address of addresses)
    if (await isForeign(address))
      return { ok: false, problem: `${name} resolves to ${address}, which is not an address of this machine` };
  return { ok: true, addresses };
}

/** Passes if a connection to the name arrives at `listenHost`, as it does through NAT or a Service. */
export async function checkForwardedName({
  name,
  listenHost,
  port,
}: {
  name: string;
  listenHost: string;
  port: number;
}): Promise<NameCheck> {
  const resolved = await resolveName(name);
  if (!resolved.ok) return resolved;
  const [mark, arrived, sockets] = [randomUUID(), deferred<boolean>(), new Set<Socket>()];
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined).once('data', (data) => String(data) === mark && arrived.resolve(true));
  });
  const isBound = await once(server.listen({ host: withoutBrackets(listenHost), port, exclusive: true }), 'listening').catch(
    () => false,
  );
  // Waiting does not free a port, and the real listener explains that failure.
  if (isBound === false) return resolved;
  const fail = (): void => arrived.resolve(false);
  const timer = setTimeout(fail, CONNECT_WITHIN_MS);
  sockets.add(connect({ host: name, port }).on('error', fail).end(mark));
  const hasArrived = await arrived.promise;
  clearTimeout(timer);
  for (const socket of sockets) socket.destroy();
  await once(server.close(), 'close');
  if (hasArrived) return resolved;
  return {
    ok: false,
    problem: `${name} resolves to ${resolved.addresses.join(', ')}, where port ${port} does not lead to this machine`,
  };
}

const resolveName = (name: string): Promise<NameCheck> =>
  new Promise((resolve) =>
    resolveAll(name, (error, addresses) =>
      resolve(
        error === undefined ? { ok: true, addresses } : { ok: false, problem: `${name} does not resolve (${error.message})` },
      ),
    ),
  );

const isForeign = (host: string): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer().once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRNOTAVAIL'));
    server.listen({ host, port: 0, exclusive: true }, () => server.close(() => resolve(false)));
  });
