// Encrypts a stream with AES-256-GCM. Each file has its own key, derived by HKDF-SHA256 from the user's key and a random salt.
// A block is a u32 (big-endian: its length, with the top bit set in the last block), the ciphertext and a tag of 16 bytes. The nonce
// is the block's number and that u32, and the file's header is authenticated with each block. So blocks cannot be changed,
// reordered, dropped or moved to another file unnoticed.
import { createCipheriv, createDecipheriv, createSecretKey, hkdfSync, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { BackupError, messageOf } from '../errors.js';
import type { Chunks } from '../storage/storage.js';
import type { ChunkReader } from './chunk-reader.js';

/** A key object does not show its bytes when it is logged. */
export type BackupKey = KeyObject;

const KEY_BYTES_MIN = 32;
const BLOCK_BYTES_MAX = 1024 * 1024;
const LAST = 0x8000_0000;
const TAG_BYTES = 16;

/** The key is text or random bytes. White space around a text does not count, so an editor that changes the line's end does not change the key. */
export async function readKeyFile(path: string): Promise<BackupKey> {
  const cure =
    'If a backup exists, put its key back. Otherwise make a key with `openssl rand -hex 32`, and keep a copy on another machine.';
  const bytes = await readFile(path).catch((error) =>
    Promise.reject(new BackupError('bad-setting', `The key file cannot be read: ${messageOf(error)}. Check its path and owner.`)),
  );
  const text = bytes.toString('utf8').trim();
  const key = /^[\s!-~]*$/.test(text) ? Buffer.from(text) : bytes;
  if (key.length >= KEY_BYTES_MIN) return createSecretKey(key);
  throw new BackupError('bad-setting', `The key in ${path} has ${key.length} bytes, but needs ${KEY_BYTES_MIN}. ${cure}`);
}

/** Reads the keys that a declaration names. */
export async function readKeyFiles(files: {
  readonly keyFile?: string | undefined;
  readonly oldKeyFiles?: readonly string[] | undefined;
}): Promise<{ readonly key: BackupKey | undefined; readonly oldKeys: readonly BackupKey[] }> {
  const key = files.keyFile === undefined ? undefined : await readKeyFile(files.keyFile);
  return { key, oldKeys: await Promise.all((files.oldKeyFiles ?? []).map(readKeyFile)) };
}

/** Names a key without revealing it. */
export const fingerprintOf = (key: BackupKey): string =>
  Buffer.from(hkdfSync('sha256', key, '', 'reknit-backup fingerprint', 8)).toString('hex');

export interface FileKey {
  readonly key: Uint8Array;
  /** It stands in the header, and tells a wrong key from damage. */
  readonly check: string;
}

export function deriveFileKey(key: BackupKey, salt: string): FileKey {
  const bytes = Buffer.from(hkdfSync('sha256', key, Buffer.from(salt, 'hex'), 'reknit-backup 1', 40));
  return { key: bytes.subarray(0, 32), check: bytes.subarray(32).toString('hex') };
}

function nonceOf(block: number, word: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeBigUInt64BE(BigInt(block));
  nonce.writeUInt32BE(word, 8);
  return nonce;
}

export async function* encrypt(chunks: Chunks, { key }: FileKey, header: Uint8Array): Chunks {
  let block = 0;
  const seal = (plain: Uint8Array, flag: number): Buffer => {
    const nonce = nonceOf(block++, flag + plain.length);
    const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(header);
    return Buffer.concat([nonce.subarray(8), cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  };
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; at += BLOCK_BYTES_MAX) yield seal(chunk.subarray(at, at + BLOCK_BYTES_MAX), 0);
  yield seal(new Uint8Array(0), LAST);
}

export async function* decrypt(reader: ChunkReader, { key }: FileKey, header: Uint8Array, name: string): Chunks {
  const take = async (length: number): Promise<Buffer> => {
    const bytes = await reader.take(length);
    if (bytes.length < length) throw new BackupError('truncated', `${name} is truncated.`);
    return bytes;
  };
  for (let block = 0, word = 0; word < LAST; block++) {
    const damaged = (): BackupError => new BackupError('damaged', `${name} is damaged: block ${block} fails its authentication.`);
    word = (await take(4)).readUInt32BE();
    if (word % LAST > BLOCK_BYTES_MAX) throw damaged();
    const sealed = await take((word % LAST) + TAG_BYTES);
    const decipher = createDecipheriv('aes-256-gcm', key, nonceOf(block, word)).setAAD(header);
    const plain = decipher.setAuthTag(sealed.subarray(-TAG_BYTES)).update(sealed.subarray(0, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      throw damaged();
    }
    yield plain;
  }
}
