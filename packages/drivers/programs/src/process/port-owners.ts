// What tells an instance's own listener from a stranger's, on a real machine.
import { networkInterfaces } from 'node:os';
import { attempt } from '@reknit/base';
import { type Holder, holderOfSockets, holdsSocket, listeningSockets, readLink, readText } from '@reknit/linux';

export interface PortOwners {
  /** Whether `host:port` is an address of this machine. A name other than localhost is not looked up. */
  isLocal(address: string): boolean;
  /** Returns undefined if no process that this user can see holds one of these sockets. */
  holderOf(sockets: readonly string[]): Holder | undefined;
  /** Whether one of them listens on any port or Unix socket. It is true if their descriptors cannot be read. */
  isListening(pids: readonly number[]): boolean;
  /** Whether the process runs the executable and the arguments of one of the others. */
  isSameProgram(pid: number, others: readonly number[]): boolean;
}

/** The flag in /proc/net/unix of a socket that listens. */
const ACCEPTS = '00010000';

/** A start asks many times a second, and each search reads much of /proc. */
const holders: Map<string, Holder | undefined> = new Map();
const HOLDERS_MAX = 100;

export const portOwners: PortOwners = {
  isLocal(address) {
    const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
    const own = Object.values(attempt(networkInterfaces) ?? {}).flatMap((all = []) => all.map((each) => each.address));
    return /^(?:localhost|127\.[\d.]+|0\.0\.0\.0|::1?)$/.test(host) || own.includes(host);
  },
  holderOf(sockets) {
    const key = sockets.join();
    if (!holders.has(key) && holders.size >= HOLDERS_MAX) holders.clear();
    return holders.getOrInsertComputed(key, () => holderOfSockets(sockets));
  },
  isListening(pids) {
    const rows = readText('/proc/self/net/unix')
      .split('\n')
      .map((line) => line.trim().split(/\s+/));
    const sockets = [...listeningSockets(), ...rows.flatMap((fields) => (fields[3] === ACCEPTS ? (fields[6] ?? []) : []))];
    return pids.some(
      (pid) => holdsSocket(pid, sockets) || (readText(`/proc/${pid}/cmdline`) !== '' && readLink(`/proc/${pid}/cwd`) === ''),
    );
  },
  isSameProgram: (pid, others) => programOf(pid) !== undefined && others.some((other) => programOf(other) === programOf(pid)),
};

/** An interpreter runs many programs, so its script counts too. The options may differ between two copies. */
function programOf(pid: number): string | undefined {
  const [, ...words] = readText(`/proc/${pid}/cmdline`).split('\0');
  const script = words
    .find((word) => !word.startsWith('-'))
    ?.split('/')
    .at(-1);
  const executable = readLink(`/proc/${pid}/exe`);
  return executable === '' ? undefined : `${executable} ${script ?? ''}`;
}
