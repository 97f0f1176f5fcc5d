// A backup file is one line of text and then its content, compressed by gzip and, if there is a key, encrypted:
//
//   reknit-backup VERSION CRC32C-OF-THE-JSON {"kind":…,"cluster":…,"branch":…,"after":…,"revision":…,"time":…}
//
// So `head -1` shows the header, and `tail -n +2 | gunzip` gives the content of a file that is not encrypted.
import { randomBytes } from 'node:crypto';
import { type Duplex, pipeline, Readable } from 'node:stream';
import { createGunzip, createGzip } from 'node:zlib';
import { crc32c } from '@reknit/base';
import { BackupError, codeOf } from '../errors.js';
import type { Chunks, Storage } from '../storage/storage.js';
import { ChunkReader } from './chunk-reader.js';
import { type BackupKey, decrypt, deriveFileKey, encrypt, fingerprintOf } from './encryption.js';
import { readingsOf } from './key-readings.js';

export interface Keys {
  /** With a key, files are encrypted, and files that are not encrypted are refused. */
  readonly key?: BackupKey | undefined;
  /** They open the files from before a change of the key. Nothing is written with them. */
  readonly oldKeys?: readonly BackupKey[] | undefined;
}

export interface Repository extends Keys {
  readonly storage: Storage;
}

export interface FileHeader {
  readonly kind: 'snapshot' | 'log';
  /** The cluster's id, in hexadecimal. */
  readonly cluster: string;
  readonly branch: string;
  /** A log holds the revisions above this one. It is 0 for a snapshot. */
  readonly after: number;
  /** The last revision in the file. */
  readonly revision: number;
  /** Everything in the file was written before this time, in milliseconds since 1970. */
  readonly time: number;
}

interface Encryption {
  readonly salt: string;
  readonly check: string;
  /** Earlier versions do not write it. */
  readonly fingerprint?: string;
}

interface StoredHeader extends FileHeader {
  readonly encryption?: Encryption;
}

const MAGIC = 'reknit-backup ';
const VERSION = 1;
const HEADER_BYTES_MAX = 4096;
const FIELDS = ['kind', 'cluster', 'branch', 'after', 'revision', 'time'] as const;
/** Each chunk is one trip to the thread pool. */
const ZLIB_CHUNK_BYTES = 256 * 1024;

const checksumOf = (json: string): string => (crc32c(Buffer.from(json, 'latin1')) >>> 0).toString(16).padStart(8, '0');

/** An error of either side ends both, and reaches the reader. */
async function* through(chunks: Chunks, transform: Duplex): Chunks {
  yield* pipeline(Readable.from(chunks, { objectMode: false }), transform, () => undefined);
}

export async function* frame(header: FileHeader, content: Chunks, key: BackupKey | undefined): Chunks {
  const salt = randomBytes(16).toString('hex');
  const fileKey = key && deriveFileKey(key, salt);
  const fields = Object.fromEntries(FIELDS.map((field) => [field, header[field]]));
  const json = JSON.stringify({
    ...fields,
    encryption: fileKey && { salt, check: fileKey.check, fingerprint: fingerprintOf(key) },
  });
  const line = Buffer.from(`${MAGIC}${VERSION} ${checksumOf(json)} ${json}\n`);
  yield line;
  // The fastest level leaves the processor to the members.
  const compressed = through(content, createGzip({ level: 1, chunkSize: ZLIB_CHUNK_BYTES }));
  yield* fileKey === undefined ? compressed : encrypt(compressed, fileKey, line);
}

/** Yields the content of a file whose header must be the expected one. The content is sound only if the stream ends without error. */
export async function* unframe(
  repository: Repository,
  file: FileHeader & { readonly name: string },
  signal?: AbortSignal,
): Chunks {
  const { name } = file;
  await using reader = new ChunkReader(repository.storage.read(name, signal));
  try {
    const start = (await reader.peek(HEADER_BYTES_MAX)).toString('latin1');
    const header = parseHeader(start, name);
    const line = await reader.take(start.indexOf('\n') + 1);
    const other = FIELDS.find((field) => header[field] !== file[field]);
    if (other !== undefined)
      throw new BackupError('foreign', `${name} holds another file: the ${other} in its header does not fit its name.`);
    yield* through(bodyOf(reader, header, line, repository, name), createGunzip({ chunkSize: ZLIB_CHUNK_BYTES }));
  } catch (error) {
    if (codeOf(error) === 'Z_BUF_ERROR') throw new BackupError('truncated', `${name} is truncated.`);
    if (codeOf(error)?.startsWith('Z_')) throw new BackupError('damaged', `${name} is damaged: its content fails its checksum.`);
    throw error;
  }
}

export async function readHeader(storage: Storage, name: string, signal?: AbortSignal): Promise<StoredHeader> {
  await using reader = new ChunkReader(storage.read(name, signal));
  return parseHeader((await reader.peek(HEADER_BYTES_MAX)).toString('latin1'), name);
}

export const keyFor = ({ key, oldKeys = [] }: Keys, { salt, check }: Encryption): BackupKey | undefined =>
  [key ?? [], oldKeys]
    .flat()
    .flatMap(readingsOf)
    .find((each) => deriveFileKey(each, salt).check === check);

function parseHeader(start: string, name: string): StoredHeader {
  if (!MAGIC.startsWith(start.slice(0, MAGIC.length)))
    throw new BackupError('foreign', `${name} is not a file of a Reknit backup.`);
  const end = start.indexOf('\n');
  if (end < 0 && start.length < HEADER_BYTES_MAX) throw new BackupError('truncated', `${name} is truncated.`);
  const [version, checksum, ...words] = start.slice(MAGIC.length, end).split(' ');
  if (Number(version) > VERSION)
    throw new BackupError(
      'newer',
      `${name} has format ${Number(version)}, and this version reads only ${VERSION}. Use a newer Reknit.`,
    );
  const json = words.join(' ');
  if (version !== String(VERSION) || checksum !== checksumOf(json) || !json.startsWith('{'))
    throw new BackupError('damaged', `${name} is damaged: its header fails its checksum.`);
  return JSON.parse(json);
}

function bodyOf(reader: ChunkReader, { encryption }: StoredHeader, line: Uint8Array, keys: Keys, name: string): Chunks {
  if (encryption === undefined) {
    if (keys.key === undefined) return reader.rest();
    throw new BackupError(
      'wrong-key',
      `${name} is not encrypted, so the key cannot prove its origin. If you trust it, give no key file.`,
    );
  }
  const key = keyFor(keys, encryption);
  if (key !== undefined) return decrypt(reader, deriveFileKey(key, encryption.salt), line, name);
  const which = encryption.fingerprint === undefined ? '' : ` (fingerprint ${encryption.fingerprint})`;
  if (keys.key === undefined)
    throw new BackupError(
      'key-missing',
      `${name} is encrypted${which}. Give its key file with --key-file, or as keyFile in reknit.yaml.`,
    );
  throw new BackupError(
    'wrong-key',
    `${name} was encrypted with another key${which}. Give that key file with --key-file, or as keyFile in reknit.yaml.`,
  );
}
