// Opens the kernel's interface for questions about sockets, sock_diag(7). Node.js has no such sockets, so libc creates them through
// `node:ffi`; they are read and written like files. ADR 48 says why this is not left to `ss` or /proc.
import { closeSync, openSync, readSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { readLink } from '../processes/proc-table.js';

// The numbers and the byte order are those of x64 and arm64.
const AF_NETLINK = 16;
/** SOCK_RAW, SOCK_NONBLOCK and SOCK_CLOEXEC. */
const SOCKET_TYPE = 0x80803;
const NETLINK_SOCK_DIAG = 4;
const CLONE_NEWNET = 0x40000000;
const OPTIONS = { bufferBytes: [1, 8], forcedBufferBytes: [1, 33], join: [270, 1], leave: [270, 2] } as const;

export const HEADER_BYTES = 16;
/** The kernel never makes a larger batch of messages. */
const BATCH_BYTES = 32_768;

interface Libc {
  socket(domain: number, type: number, protocol: number): number;
  bind(socket: number, address: Buffer, length: number): number;
  setsockopt(socket: number, level: number, name: number, value: Buffer, length: number): number;
  setns(namespace: number, type: number): number;
}

let loaded: { readonly libc: Libc | undefined; readonly batch: Buffer } | undefined;

function loadLibc(): Libc | undefined {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) return undefined;
  const { emitWarning } = process;
  // Node.js would tell the user that the module is experimental.
  process.emitWarning = (): void => undefined;
  try {
    return process.getBuiltinModule('node:ffi').dlopen(null, {
      socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
      bind: { arguments: ['i32', 'buffer', 'u32'], return: 'i32' },
      setsockopt: { arguments: ['i32', 'i32', 'i32', 'buffer', 'u32'], return: 'i32' },
      setns: { arguments: ['i32', 'i32'], return: 'i32' },
    }).functions;
  } finally {
    process.emitWarning = emitWarning;
  }
}

const load = (): NonNullable<typeof loaded> => (loaded ??= { libc: attempt(loadLibc), batch: Buffer.allocUnsafe(BATCH_BYTES) });

/** Returns the name of a process's network, or '' if this user may not look. */
export const networkOfProcess = (pid: number | 'self'): string => readLink(`/proc/${pid}/ns/net`);

/** A socket belongs for good to the network in which it was made. Only this thread goes there, and no other code runs meanwhile. */
function createIn(libc: Libc, pid: number): number {
  const create = (): number => libc.socket(AF_NETLINK, SOCKET_TYPE, NETLINK_SOCK_DIAG);
  if (networkOfProcess(pid) === networkOfProcess('self')) return create();
  using files = new DisposableStack();
  const [home, theirs] = ['thread-self', pid].map((each) => files.adopt(openSync(`/proc/${each}/ns/net`, 'r'), closeSync));
  // In a user namespace it may be allowed to leave but not to return, so the return is tried first.
  if (libc.setns(home!, CLONE_NEWNET) !== 0 || libc.setns(theirs!, CLONE_NEWNET) !== 0) return -1;
  const socket = create();
  // An agent in the network of a container would take all services for down.
  if (libc.setns(home!, CLONE_NEWNET) !== 0) process.abort();
  return socket;
}

/** Returns a socket in the network of this process, or undefined if the platform or this user's rights allow none. */
export function openDiagSocket(pid: number): number | undefined {
  const { libc } = load();
  const socket = libc && attempt(() => createIn(libc, pid));
  if (socket === undefined || socket < 0) return undefined;
  const address = Buffer.alloc(12);
  address.writeUInt16LE(AF_NETLINK);
  if (libc?.bind(socket, address, address.length) === 0) return socket;
  closeSync(socket);
  return undefined;
}

export function setOption(socket: number, option: keyof typeof OPTIONS, value: number): boolean {
  const [level, name] = OPTIONS[option];
  return load().libc?.setsockopt(socket, level, name, Buffer.from(Int32Array.of(value).buffer), 4) === 0;
}

/**
 * Returns the next batch of messages, which the next call overwrites.
 * @returns `lost` if the kernel has had to drop messages, and undefined if there are none
 */
export function readBatchView(socket: number): Buffer | 'lost' | undefined {
  const { batch } = load();
  try {
    return batch.subarray(0, readSync(socket, batch));
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'ENOBUFS' ? 'lost' : undefined;
  }
}
