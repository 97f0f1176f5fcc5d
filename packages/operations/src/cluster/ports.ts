// Checks whether ports are free, and finds the process that holds a port.
import { readdirSync, readlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { ADDRESS_VARIABLE, instantiate, type ProcessComponent } from '@reknit/drivers';
import { orElse, textOf } from '../common/files.js';
import { OperationError } from '../common/operation-error.js';
import { isFixed } from './fleet-host.js';
import type { KeyspaceListener } from './keyspace-ports.js';
import type { Layout } from './layout.js';

const HOST = '127.0.0.1';

export function isFree(port: number, host: string = HOST): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    // The member itself reports an address that this machine does not have.
    server.once('error', ({ code }: NodeJS.ErrnoException) => resolve(host !== HOST && code !== 'EADDRINUSE'));
    server.listen({ port, host: host.replace(/^\[|\]$/g, ''), exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** @param ours the names of nodes that already run and hold their own ports */
export async function requireFreePorts(layout: Pick<Layout, 'nodes'>, ours: ReadonlySet<string>): Promise<void> {
  for (const { clientPort, peerPort, home } of layout.nodes.filter((node) => !ours.has(node.name)))
    for (const port of [clientPort, peerPort])
      if (!(await isFree(port, home?.address)))
        throw inUse(port, 'stop that process, or use other ports with --client-port (and --data for another cluster)');
}

export async function requireFreeForKeyspaces(
  listeners: readonly KeyspaceListener[],
  address: string | undefined,
): Promise<void> {
  for (const { keyspace, port } of listeners)
    if (!(await isFree(port, address)))
      throw inUse(port, `stop that process, or choose another  cluster.keyspaces.${keyspace}.clientPort`);
}

/** @param isOurs whether a process is one that an earlier agent of this directory started */
export async function requireFreeForComponents(
  components: readonly ProcessComponent[],
  isOurs: (pid: number) => boolean,
): Promise<void> {
  // It is not known yet which of the movable components will run here.
  for (const component of components.filter(isFixed)) {
    const { name, instances, ports } = component;
    for (const port of ports.slice(0, instances)) {
      const address = addressOf(component);
      if (await isFree(port, address)) continue;
      const holder = holderOf(port, address && `${address}:${port}`);
      if (holder === undefined || !isOurs(holder.pid))
        throw inUse(port, `${name} needs it: stop that process, or give ${name} other ports`, address);
    }
  }
}

/** It is known only for a database and its proxy. Hosts that share a machine use the same ports at different addresses. */
export const addressOf = (component: ProcessComponent): string | undefined =>
  instantiate(component, { instance: 1, port: undefined }).env[ADDRESS_VARIABLE];

export function inUse(port: number, cure: string, host?: string): OperationError {
  const holder = holderOf(port, host && `${host}:${port}`);
  const by = holder === undefined ? '' : ` by ${holder.name} (pid ${holder.pid})`;
  return new OperationError(`port ${port} is already in use${by}`, cure);
}

/** The first base, `step` ports or more apart, at which every port of the layout is free. */
export async function freeBlock(first: number, count: number, portStep: number): Promise<number> {
  const width = count * portStep;
  for (let base = first; base + width < 65_536; base += Math.ceil(width / 100) * 100) {
    if (await areFree(base, count, portStep)) return base;
  }
  throw new OperationError(`no block of free ports from ${first} up`, 'name a free one with --client-port');
}

async function areFree(base: number, count: number, portStep: number): Promise<boolean> {
  for (let at = 0; at < count; at++) {
    const port = base + at * portStep;
    if (!(await isFree(port)) || !(await isFree(port + 1))) return false;
  }
  return true;
}

export interface Holder {
  readonly pid: number;
  readonly name: string;
}

/** Searches /proc as far as this user may read it. Returns undefined if the holder is not visible. */
export function holderOf(port: number, address?: string): Holder | undefined {
  const inodes = new Set(
    ['tcp', 'tcp6'].flatMap((table) => listenersIn(`/proc/net/${table}`, port, table === 'tcp' ? address : undefined)),
  );
  if (inodes.size === 0) return undefined;
  const pid = listed('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .sort((a, b) => Number(a) - Number(b))
    .find((entry) => holdsOneOf(entry, inodes));
  return pid === undefined ? undefined : { pid: Number(pid), name: commandOf(pid) };
}

/** Asks the kernel's tables, and binds nothing. @param address as `host:port`; listeners at other IPv4 addresses then do not count */
export const isListenedOn = (port: number, address?: string): boolean =>
  listenersIn('/proc/net/tcp', port, address).length + listenersIn('/proc/net/tcp6', port).length > 0;

const LISTEN = '0A';

function listenersIn(table: string, port: number, address: string = ''): readonly string[] {
  const octets = /^(\d+)\.(\d+)\.(\d+)\.(\d+):/.exec(address)?.slice(1).map(Number);
  // The table shows an address as a number in the machine's byte order.
  const own = octets && new Uint32Array(Uint8Array.from(octets).buffer)[0];
  const hexPort = port.toString(16).toUpperCase().padStart(4, '0');
  const rows = textOf(table).split('\n').slice(1);
  return rows
    .map((row) => row.trim().split(/\s+/))
    .filter((fields) => fields[1]?.endsWith(`:${hexPort}`) && fields[3] === LISTEN)
    .filter((fields) => own === undefined || [0, own].includes(Number.parseInt(fields[1]!, 16)))
    .map((fields) => `socket:[${fields[9]}]`);
}

const holdsOneOf = (pid: string, inodes: ReadonlySet<string>): boolean =>
  listed(`/proc/${pid}/fd`).some((fd) => inodes.has(linkOf(`/proc/${pid}/fd/${fd}`)));

function commandOf(pid: string): string {
  const words = textOf(`/proc/${pid}/cmdline`).split('\0');
  const name = words[0]?.split('/').at(-1) ?? '';
  if (name !== 'node') return name === '' ? textOf(`/proc/${pid}/comm`).trim() : name;
  const script = words.slice(1).find((word) => !word.startsWith('-'));
  return /\/reknit(\.mjs)?$|\/(cli\/dist|dist\/package)\/main\.js$/.test(script ?? '') ? 'reknit' : name;
}

const listed = (directory: string): readonly string[] => orElse(() => readdirSync(directory), []);

const linkOf = (path: string): string => orElse(() => readlinkSync(path), '');
