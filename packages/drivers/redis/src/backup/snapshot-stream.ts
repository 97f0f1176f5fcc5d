// Fetches a snapshot from a server as `redis-cli --rdb` does. The server forks for it, so it is that of this moment, whatever is on disk.
import { connect } from 'node:net';
import { ChunkReader, type Chunks } from '@reknit/backup/files';
import type { Millis } from '@reknit/base';
import type { Endpoint } from '@reknit/linux';
import { parseInfo } from '../observation.js';

export interface SnapshotSource extends Endpoint {
  /** They are tried in turn. */
  readonly passwords: readonly string[];
}

/** A server that is still saving sends an empty line every second. */
const SILENT_MS_MAX: Millis = 120_000;
const LINE_BYTES_MAX = 1000;

const encode = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`;

const cutOff = (): Error => new Error('the server closed the connection before the snapshot was complete: see its log');

/** Resolves once the server has fixed the snapshot's content. The signal closes the connection. */
export async function openSnapshot({ address, port, passwords }: SnapshotSource, signal: AbortSignal): Promise<Chunks> {
  const socket = connect({ host: address, port, signal, timeout: SILENT_MS_MAX });
  socket.on('timeout', () => socket.destroy(new Error('the transfer has stalled')));
  const reader = new ChunkReader(explained(socket, `${address}:${port}`));
  const ask = (...words: readonly string[]): Promise<string> => {
    socket.write(encode(words));
    return readLine(reader);
  };
  for (const password of passwords) if ((await ask('AUTH', 'default', password)) === '+OK') break;
  const size = /^\$(\d+)$/.exec(await ask('INFO', 'server'))?.[1];
  const version = size === undefined ? undefined : parseInfo(await reader.take(Number(size))).valkey_version;
  // Without a version, Valkey 9 sends the format of Redis 7.2, and gives up at a key that it cannot hold. Older servers may refuse this.
  if (version !== undefined) await ask('REPLCONF', 'version', version);
  const agreed = await ask('REPLCONF', 'capa', 'eof', 'rdb-only', '1');
  const opening = agreed === '+OK' ? await ask('SYNC') : agreed;
  if (opening.startsWith('$EOF:')) return untilMark(reader.rest(), Buffer.from(opening.slice('$EOF:'.length)));
  if (/^\$\d+$/.test(opening)) return untilLength(reader.rest(), Number(opening.slice(1)));
  throw new Error(`the server at ${address}:${port} refuses a snapshot: ${opening.slice(1)}`);
}

/** The storage would take an error with a system code for one of its own. */
async function* explained(socket: Chunks, server: string): Chunks {
  try {
    yield* socket;
  } catch (cause) {
    throw new Error(`no snapshot comes from ${server} (${(cause as Error).message}): see its log`, { cause });
  }
}

async function readLine(reader: ChunkReader): Promise<string> {
  let line = '';
  while (!line.endsWith('\r\n') && line.length < LINE_BYTES_MAX) {
    const byte = await reader.take(1);
    if (byte.length === 0) throw cutOff();
    line = (line + byte.toString('latin1')).trimStart();
  }
  return line.trimEnd();
}

async function* untilMark(chunks: Chunks, mark: Buffer): Chunks {
  let held: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([held, chunk]);
    held = bytes.subarray(-mark.length);
    yield bytes.subarray(0, -mark.length);
    if (held.equals(mark)) return;
  }
  throw cutOff();
}

async function* untilLength(chunks: Chunks, length: number): Chunks {
  let left = length;
  for await (const chunk of chunks) {
    yield chunk.subarray(0, left);
    left -= chunk.length;
    if (left <= 0) return;
  }
  throw cutOff();
}
