// What processes have open: files, TCP sockets and file locks. Reading a link in /proc does not touch the file behind it.
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { attempt, type Millis } from '@reknit/base';
import { canonicalAddress, type OtherProcess } from '@reknit/diagnosis/causes';
import { listDirectory, listPids, readLink, readProcFile, readText } from '@reknit/linux';

/** Reading this many links takes about 10 ms. */
const LINKS_MAX = 2048;
/** Listing more descriptors than this would stall the event loop, so only the lowest are read. */
const LISTED_MAX = 20_000;
/** This holds about 14,000 sockets. The listeners come first. */
const TABLE_BYTES_MAX: number = 2 * 2 ** 20;
const PAGE_BYTES = 4096;
const SLICE_MS: Millis = 5;
const SEARCH_MS_MAX: Millis = 600;

export interface Descriptor {
  readonly pid: number;
  readonly number: string;
  readonly target: string;
}

/** Since Linux 6.2 the size of the directory is the count. */
const statedCount = (pid: number): number => attempt(() => statSync(`/proc/${pid}/fd`).size) ?? 0;

export const countDescriptors = (pid: number): number => statedCount(pid) || listDirectory(`/proc/${pid}/fd`).length;

export function descriptorsOf(pids: readonly number[]): readonly Descriptor[] {
  const length = Math.ceil(LINKS_MAX / Math.max(1, pids.length));
  return pids.flatMap((pid) => {
    const numbers = statedCount(pid) > LISTED_MAX ? Array.from({ length }, (_, at) => `${at}`) : listDirectory(`/proc/${pid}/fd`);
    const lowest = numbers.toSorted((a, b) => Number(a) - Number(b)).slice(0, length);
    return lowest.map((number) => ({ pid, number, target: readLink(`/proc/${pid}/fd/${number}`) }));
  });
}

export const infoOf = ({ pid, number }: Descriptor): string => readProcFile(pid, `fdinfo/${number}`);

export const isWritable = (descriptor: Descriptor): boolean => /^flags:\s*\d*[12]$/m.test(infoOf(descriptor));

export const otherProcess = (pid: number): OtherProcess => ({ pid, name: readProcFile(pid, 'comm').trim() });

/** Searches the processes of the host for a limited time, the youngest first. */
export async function searchDescriptors(isWanted: (target: string) => boolean, countMax: number): Promise<readonly Descriptor[]> {
  const deadline = performance.now() + SEARCH_MS_MAX;
  const found: Descriptor[] = [];
  for (const pid of listPids().sort((a, b) => b - a)) {
    found.push(...descriptorsOf([pid]).filter(({ target }) => isWanted(target)));
    if (found.length >= countMax || performance.now() > deadline) break;
    await nextTurn();
  }
  return found.slice(0, countMax);
}

export interface TcpSocket {
  /** The target of a descriptor that leads to it. */
  readonly target: string;
  readonly state: 'listening' | 'connecting' | 'established' | 'closing';
  readonly localPort: number;
  readonly local: string;
  /** In `local` both loopback addresses are 127.0.0.1. This tells them apart for a listener. */
  readonly bound: string;
  readonly remote: string;
  /** The bytes that its process has not read, or the connections that a listener has not accepted. */
  readonly unread: number;
  /** How often in a row it has sent the same packet again. */
  readonly retransmits: number;
}

const STATES: Readonly<Record<string, TcpSocket['state']>> = { '0A': 'listening', '02': 'connecting', '01': 'established' };

/** Most lines are of such sockets, which belong to no process. */
const TIME_WAIT = /^ *\d+: \S+ \S+ 06 /;

const readings: Map<string, Promise<readonly TcpSocket[]>> = new Map();

/** The kernel walks its whole hash table for this, so callers share one reading. @param pid a process with a network of its own */
export function readSockets(pid?: number): Promise<readonly TcpSocket[]> {
  const net = `/proc/${pid ?? 'self'}/net`;
  const read = async (): Promise<readonly TcpSocket[]> => [
    ...(await readTable(`${net}/tcp`)),
    ...(await readTable(`${net}/tcp6`)),
  ];
  return readings.getOrInsertComputed(net, () => read().finally(() => readings.delete(net)));
}

/** The kernel gives one page for each call. A busy agent would not finish in time if each of them took a turn of its own. */
async function readInSlices(path: string): Promise<string> {
  const file = openSync(path, 'r');
  const page = Buffer.allocUnsafe(PAGE_BYTES);
  let text = '';
  try {
    for (let turnAt = 0, length = 1; length > 0 && text.length < TABLE_BYTES_MAX;) {
      if (performance.now() - turnAt > SLICE_MS) turnAt = await nextTurn().then(() => performance.now());
      length = readSync(file, page);
      text += page.toString('latin1', 0, length);
    }
    return text;
  } finally {
    closeSync(file);
  }
}

export const readTableText = (path: string): Promise<string> => readInSlices(path).catch(() => '');

async function readTable(path: string): Promise<readonly TcpSocket[]> {
  const table = await readTableText(path);
  return table
    .split('\n')
    .slice(1, -1)
    .filter((line) => !TIME_WAIT.test(line))
    .flatMap((line) => {
      const [, local = '', remote = '', state = '', queues = '', , retransmits = '', , , inode = '0'] = line.trim().split(/ +/);
      // The kernel goes on sending what a process wrote before it closed the socket.
      if (inode === '0' && /^0*$/.test(retransmits)) return [];
      const bound = spelledAddressIn(local);
      return {
        target: `socket:[${inode}]`,
        state: STATES[state] ?? 'closing',
        localPort: portIn(local),
        local: canonicalAddress(bound),
        bound,
        remote: addressIn(remote),
        unread: Number.parseInt(queues.slice(9), 16),
        retransmits: Number.parseInt(retransmits, 16),
      };
    });
}

const portIn = (field: string): number => Number.parseInt(field.slice(-4), 16);

/** The table prints each 32-bit word of an address in the host's byte order. */
function spelledAddressIn(field: string): string {
  const bytes = Buffer.from(field.slice(0, -5).replace(/^0{16}FFFF0000/, ''), 'hex').swap32();
  const host =
    bytes.length === 4 ? bytes.join('.') : new URL(`http://[${bytes.toString('hex').match(/..../g)?.join(':')}]`).hostname;
  return `${host}:${portIn(field)}`;
}

export const addressIn = (field: string): string => canonicalAddress(spelledAddressIn(field));

export interface OwnSockets {
  readonly listening: readonly TcpSocket[];
  readonly outgoing: readonly TcpSocket[];
  readonly incoming: readonly TcpSocket[];
}

export function ownSockets(sockets: readonly TcpSocket[], descriptors: readonly Descriptor[]): OwnSockets {
  const targets = new Set(descriptors.map(({ target }) => target));
  const own = sockets.filter(({ target }) => targets.has(target));
  const served = new Set(sockets.filter(({ state }) => state === 'listening').map(({ localPort }) => localPort));
  return {
    listening: own.filter(({ state }) => state === 'listening'),
    outgoing: own.filter(({ localPort }) => !served.has(localPort)),
    incoming: own.filter(({ localPort, state }) => served.has(localPort) && state !== 'listening'),
  };
}

export interface FileLock {
  /** It is not positive for the lock of an open file description, or for a process in another namespace. */
  readonly pid: number;
  readonly minorDevice: number;
  readonly inode: number;
  readonly isAwaited: boolean;
}

/** Returns the bound sockets of this name as their processes spelled them, perhaps relative or through a link. */
export const boundAs = (socketName: string): readonly string[] => [
  ...new Set(
    readText('/proc/self/net/unix')
      .split('\n')
      .map((line) => line.replace(/^(?:\S+ +){7}/, ''))
      .filter((path) => path === socketName || path.endsWith(`/${socketName}`)),
  ),
];

let readingLocks: Promise<string> | undefined;

/** The kernel makes each reader of this table wait for all processors, so one read on another thread serves all who ask meanwhile. */
export function readLocks(): Promise<readonly FileLock[]> {
  readingLocks ??= readFile('/proc/locks', 'latin1')
    .catch(() => '')
    .finally(() => (readingLocks = undefined));
  return readingLocks.then(locksIn);
}

const locksIn = (table: string): readonly FileLock[] =>
  [...table.matchAll(/^\d+: +(-> )?\w+ +\w+ +\w+ +(-?\d+) \w+:(\w+):(\d+)/gm)].map(([, arrow, pid, minor, inode]) => ({
    pid: Number(pid),
    minorDevice: Number.parseInt(minor!, 16),
    inode: Number(inode),
    isAwaited: arrow !== undefined,
  }));

/**
 * On btrfs and overlays, the table of locks has another device number than `stat`. So a lock on the same inode number counts
 * unless its holder is seen not to have the file open. A holder that cannot be inspected is not named.
 */
export function lockOn(
  file: Readonly<{ ino: number; dev: number; path: string }>,
  locks: readonly FileLock[],
): FileLock | undefined {
  const alike = locks.filter(({ isAwaited, inode }) => !isAwaited && inode === file.ino);
  const unrefuted = (lock: FileLock): readonly FileLock[] => {
    const open = descriptorsOf([lock.pid]);
    if (open.length === 0) return [{ ...lock, pid: 0 }];
    return open.some(({ target }) => target === file.path) ? [lock] : [];
  };
  return alike.find(({ minorDevice }) => minorDevice % 256 === file.dev % 256) ?? alike.flatMap(unrefuted)[0];
}
