// Reads the listeners and connections of one network from the kernel, and hears of each TCP connection that ends there. Most
// requests are over within milliseconds, so only those reports show them. It reads counters, and never what was sent.
import { closeSync, writeSync } from 'node:fs';
import { attempt, type Millis } from '@reknit/base';
import { HEADER_BYTES, networkOfProcess, openDiagSocket, readBatchView, setOption } from './netlink.js';

export type SocketFamily = 'ipv4' | 'ipv6' | 'unix';

export interface SocketEntry {
  /** The kernel's number for it, which is not used again. */
  readonly id: number;
  readonly state: 'listening' | 'open' | 'closed';
  /** It is 0 for a TCP connection that no process has accepted yet. */
  readonly inode: number;
  /** The port, or the path of a Unix socket. */
  readonly name: number | string;
  /** A digest of the local address, which is 0 for a listener on all addresses. */
  readonly host: number;
  readonly remotePort: number;
  /** The other end has the address 127.0.0.1 or ::1. */
  readonly isLoopback: boolean;
  /** The bytes that its process has not read, or the connections that a listener has not accepted. */
  readonly unread: number;
  /** The packets with data. They and their ages are 0 for a Unix socket. */
  readonly packetsIn: number;
  readonly packetsOut: number;
  readonly receivedAgoMs: Millis;
  readonly sentAgoMs: Millis;
  /** How much of what was sent the other end has acknowledged, modulo 2^32. A Unix socket has no such count. */
  readonly ackedBytes?: number;
  /** The clients in the queue of a Unix listener that have closed their end. */
  readonly abandoned?: number;
}

export interface SocketReading {
  readonly entries: readonly SocketEntry[];
  /** False if there were too many, or the kernel has refused. */
  readonly isComplete: boolean;
}

/** Reading this many takes about 10 ms. The listeners come first. */
const ENTRIES_MAX = 4096;
/** The kernel doubles this, and then keeps about 800 reports. */
const REPORT_BYTES: number = 2 ** 19;
/** Each report costs the kernel some work, so on a busy machine they are taken for only this long after each reading. */
const SAMPLE_MS: Millis = 500;
const FEW_REPORTS = 40;

const FAMILIES: Readonly<Record<SocketFamily, number>> = { unix: 1, ipv4: 2, ipv6: 10 };
const [ESTABLISHED, CLOSED, CLOSE_WAIT, LISTEN] = [1, 7, 8, 10];
const [DONE, BY_FAMILY] = [3, 20];
/** The reports of ended TCP connections over IPv4 and IPv6. */
const GROUPS: readonly number[] = [1, 3];

/** Builds `inet_diag_req_v2` or `unix_diag_req`. */
function requestFor(family: SocketFamily, states: number): Buffer {
  const request = Buffer.alloc(HEADER_BYTES + (family === 'unix' ? 24 : 56));
  request.writeUInt32LE(request.length);
  request.writeUInt16LE(BY_FAMILY, 4);
  // NLM_F_REQUEST and NLM_F_DUMP.
  request.writeUInt16LE(0x301, 6);
  // For TCP this asks for `tcp_info`, and for a Unix socket for its name, its waiting clients and its queue.
  request.set(family === 'unix' ? [FAMILIES.unix] : [FAMILIES[family], 6, 2], HEADER_BYTES);
  request.writeUInt32LE(states, HEADER_BYTES + 4);
  if (family === 'unix') request.writeUInt32LE(0x19, HEADER_BYTES + 12);
  return request;
}

const aligned = (length: number): number => (length + 3) & ~3;

function attributeView(message: Buffer, from: number, type: number): Buffer | undefined {
  for (let at = from; at + 4 <= message.length; at += aligned(Math.max(4, message.readUInt16LE(at))))
    if (message.readUInt16LE(at + 2) === type) return message.subarray(at + 4, at + message.readUInt16LE(at));
  return undefined;
}

const stateOf = (state: number | undefined): SocketEntry['state'] =>
  state === LISTEN ? 'listening' : state === CLOSED ? 'closed' : 'open';

function isLoopbackAt(message: Buffer, at: number): boolean {
  const last = message.readUInt32BE(message[0] === FAMILIES.ipv4 ? at : at + 12);
  return message[0] === FAMILIES.ipv4 || message.readUInt32BE(at) === 0 ? last === 0x7f000001 || last === 1 : false;
}

/** Reads `inet_diag_msg`, and the `tcp_info` of Linux 4.6 or newer. */
function tcpEntry(message: Buffer): SocketEntry {
  const info = attributeView(message, 72, 2);
  const field = (at: number): number => (info !== undefined && info.length >= 160 ? info.readUInt32LE(at) : 0);
  // An IPv4 address has only the first word, whatever a report leaves in the others.
  const words = message[0] === FAMILIES.ipv4 ? [8] : [8, 12, 16, 20];
  return {
    id: message.readUIntLE(44, 6),
    state: stateOf(message[1]),
    inode: message.readUInt32LE(68),
    name: message.readUInt16BE(4),
    host: words.reduce((digest, at) => Math.imul(digest, 31) ^ message.readInt32LE(at), 0),
    remotePort: message.readUInt16BE(6),
    isLoopback: isLoopbackAt(message, 24),
    // The end of the client's stream counts as a byte.
    unread: Math.max(0, message.readUInt32LE(56) - Number(message[1] === CLOSE_WAIT)),
    packetsIn: field(152),
    packetsOut: field(156),
    receivedAgoMs: field(52),
    sentAgoMs: field(44),
    ackedBytes: field(120),
  };
}

/** Reads `unix_diag_msg`. An accepted connection has the name of its listener. */
function unixEntry(message: Buffer): SocketEntry {
  const [name, clients, queue] = [0, 3, 4].map((type) => attributeView(message, 16, type));
  const inodes = Array.from({ length: (clients?.length ?? 0) / 4 }, (_, at) => clients?.readUInt32LE(4 * at));
  return {
    id: message.readUIntLE(8, 6),
    state: stateOf(message[2]),
    inode: message.readUInt32LE(4),
    name: (name?.toString() ?? '').replace(/^\0/, '@').replace(/\0.*/s, ''),
    unread: queue?.readUInt32LE() ?? 0,
    abandoned: inodes.filter((inode) => inode === 0).length,
    ...{ host: 0, remotePort: 0, isLoopback: false, packetsIn: 0, packetsOut: 0, receivedAgoMs: 0, sentAgoMs: 0 },
  };
}

/** Adds the sockets of a batch. Returns the type of the message that ends an answer, if the batch has one. */
function addEntries(batch: Buffer, entries: SocketEntry[]): number | undefined {
  for (let at = 0; at + HEADER_BYTES <= batch.length; at += aligned(Math.max(HEADER_BYTES, batch.readUInt32LE(at)))) {
    const type = batch.readUInt16LE(at + 4);
    if (type !== BY_FAMILY) return type;
    const message = batch.subarray(at + HEADER_BYTES, at + batch.readUInt32LE(at));
    entries.push(message[0] === FAMILIES.unix ? unixEntry(message) : tcpEntry(message));
  }
  return undefined;
}

/** Its sockets keep the network of a container in existence, so close it once that has no process. */
export class SocketTables {
  /** A process in this network. It is needed again only after a reading that was cut short. */
  pid: number;
  readonly #network: string;
  #questions: number | undefined;
  #reports: number | undefined;
  #sampleTimer: NodeJS.Timeout | undefined;

  constructor(pid: number) {
    this.pid = pid;
    this.#network = networkOfProcess(pid);
  }

  read(family: SocketFamily, wanted: 'listeners' | 'all'): SocketReading {
    const entries: SocketEntry[] = [];
    const socket = (this.#questions ??= this.#open());
    const request = requestFor(family, (1 << LISTEN) | (wanted === 'all' ? (1 << ESTABLISHED) | (1 << CLOSE_WAIT) : 0));
    if (socket === undefined || attempt(() => writeSync(socket, request)) === undefined) return { entries, isComplete: false };
    for (
      let batch = readBatchView(socket);
      batch instanceof Buffer && entries.length < ENTRIES_MAX;
      batch = readBatchView(socket)
    ) {
      const end = addEntries(batch, entries);
      if (end !== undefined) return { entries, isComplete: end === DONE };
    }
    // The kernel takes no other question until this one is read to its end.
    closeSync(socket);
    this.#questions = undefined;
    return { entries, isComplete: false };
  }

  /** Returns the TCP connections that have ended since the last call. The first call begins to listen. */
  readClosed(): SocketReading {
    const entries: SocketEntry[] = [];
    const socket = this.#reports;
    if (socket === undefined) {
      this.#subscribe();
      return { entries, isComplete: false };
    }
    const wasSampled = this.#sampleTimer !== undefined;
    let hasLost = false;
    for (let batch = readBatchView(socket); batch !== undefined; batch = readBatchView(socket)) {
      if (batch === 'lost') hasLost = true;
      else addEntries(batch, entries);
      hasLost ||= entries.length >= ENTRIES_MAX;
      if (entries.length >= ENTRIES_MAX) break;
    }
    clearTimeout(this.#sampleTimer);
    if (wasSampled) this.#setMembership('join');
    const isBusy = hasLost || (wasSampled && entries.length > FEW_REPORTS);
    this.#sampleTimer = isBusy ? setTimeout(() => this.#setMembership('leave'), SAMPLE_MS).unref() : undefined;
    return { entries, isComplete: !hasLost && !wasSampled };
  }

  close(): void {
    clearTimeout(this.#sampleTimer);
    for (const socket of [this.#questions, this.#reports]) if (socket !== undefined) closeSync(socket);
    [this.#questions, this.#reports] = [undefined, undefined];
  }

  /** The pid may have gone to a process of another network. */
  #open(): number | undefined {
    return this.#network !== '' && networkOfProcess(this.pid) === this.#network ? openDiagSocket(this.pid) : undefined;
  }

  #subscribe(): void {
    const socket = this.#open();
    if (socket === undefined) return;
    if (!setOption(socket, 'forcedBufferBytes', REPORT_BYTES)) setOption(socket, 'bufferBytes', REPORT_BYTES);
    this.#reports = socket;
    if (this.#setMembership('join')) return;
    closeSync(socket);
    this.#reports = undefined;
  }

  #setMembership(change: 'join' | 'leave'): boolean {
    return GROUPS.every((group) => this.#reports !== undefined && setOption(this.#reports, change, group));
  }
}
