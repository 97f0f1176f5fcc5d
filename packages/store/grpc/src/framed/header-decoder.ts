// The decoder reads header blocks (HPACK, RFC 7541). Once its table is filled, a client repeats the same few blocks byte for
// byte. So the result for a block is cached while the table is unchanged, and a usual request costs one comparison.
import { toBinaryString } from '@reknit/base';
import { FIELD_OVERHEAD_BYTES, HeaderTable, TRANSFER_ENCODING_INDEX } from './header-table.js';
import { decodeHuffman } from './huffman.js';
import { ErrorCode, Http2Error } from './protocol.js';

/** This limits the decoded size of a block, because a block of one-byte references can expand a thousandfold. */
export const HEADERS_BYTES_MAX: number = 64 * 1024;

/** A client alternates between few methods. */
const REMEMBERED_MAX = 8;

interface Remembered<T> {
  readonly block: Uint8Array;
  readonly result: T;
}

export class HeaderDecoder<T> {
  /** It gets a list in which names and values alternate. */
  readonly #interpret: (headers: readonly string[]) => T;
  readonly #table: HeaderTable = new HeaderTable();
  #remembered: Remembered<T>[] = [];
  #rememberedVersion = 0;
  #block: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** Names and values are checked when they arrive as text. Only after an illegal one do table entries need a check, too. */
  #sawIllegalField = false;

  constructor(interpret: (headers: readonly string[]) => T) {
    this.#interpret = interpret;
  }

  /** Returns the result for the block at this place, if it is remembered. */
  recall(bytes: Uint8Array, start: number, length: number): T | undefined {
    if (this.#table.version !== this.#rememberedVersion) return undefined;
    for (const { block, result } of this.#remembered) if (block.length === length && standsAt(block, bytes, start)) return result;
    return undefined;
  }

  /** Returns undefined if the block holds a field that HTTP/2 forbids. The table is updated all the same. */
  decode(block: Uint8Array): T | undefined {
    const known = this.recall(block, 0, block.length);
    if (known !== undefined) return known;
    const version = this.#table.version;
    if (version !== this.#rememberedVersion) this.#remembered = [];
    this.#rememberedVersion = version;
    const headers = this.#decodeBlock(block);
    if (this.#sawIllegalField && !areLegalFields(headers)) return undefined;
    const result = this.#interpret(headers);
    if (this.#table.version === version) this.#remember(block, result);
    return result;
  }

  #remember(block: Uint8Array, result: T): void {
    if (this.#remembered.length === REMEMBERED_MAX) this.#remembered.shift();
    this.#remembered.push({ block: block.slice(), result });
  }

  #decodeBlock(block: Uint8Array): readonly string[] {
    this.#block = block;
    this.#at = 0;
    const headers: string[] = [];
    let bytes = 0;
    while (this.#at < block.length) {
      bytes += this.#field(headers) + FIELD_OVERHEAD_BYTES;
      if (bytes > HEADERS_BYTES_MAX) throw new Http2Error(ErrorCode.enhanceYourCalm, 'the headers are too large');
    }
    return headers;
  }

  /** @returns the length of the name and the value that were added */
  #field(headers: string[]): number {
    const first = this.#block[this.#at]!;
    if (first >= 0x80) return this.#indexed(headers);
    if (first >= 0x40) return this.#literal(headers, 'indexed');
    if (first < 0x20) return this.#literal(headers, 'not-indexed');
    if (headers.length > 0) throw new Http2Error(ErrorCode.compressionError, 'a table size update follows a header field');
    this.#table.resize(this.#integer(5));
    return 0;
  }

  #indexed(headers: string[]): number {
    const index = this.#integer(7);
    const name = this.#nameAt(index);
    const value = this.#table.value(index);
    headers.push(name, value);
    return name.length + value.length;
  }

  #literal(headers: string[], kind: 'indexed' | 'not-indexed'): number {
    const index = this.#integer(kind === 'indexed' ? 6 : 4);
    const name = index === 0 ? this.#string() : this.#nameAt(index);
    const value = this.#string();
    if ((index === 0 && !isLegalName(name)) || !isLegalValue(name, value)) this.#sawIllegalField = true;
    headers.push(name, value);
    if (kind === 'indexed') this.#table.add(name, value);
    return name.length + value.length;
  }

  #nameAt(index: number): string {
    if (index === TRANSFER_ENCODING_INDEX) this.#sawIllegalField = true;
    return this.#table.name(index);
  }

  #string(): string {
    const isHuffman = this.#block[this.#at]! >= 0x80;
    const length = this.#integer(7);
    const start = this.#at;
    const end = start + length;
    if (end > this.#block.length) throw new Http2Error(ErrorCode.compressionError, 'a header string exceeds its block');
    this.#at = end;
    return isHuffman ? decodeHuffman(this.#block, start, end) : toBinaryString(this.#block.subarray(start, end));
  }

  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new Http2Error(ErrorCode.compressionError, 'a number in a header block is too large');
  }

  #byte(): number {
    const byte = this.#block[this.#at++];
    if (byte === undefined) throw new Http2Error(ErrorCode.compressionError, 'a header block ends in the middle of a field');
    return byte;
  }
}

function standsAt(block: Uint8Array, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < block.length; at++) if (block[at] !== bytes[start + at]) return false;
  return true;
}

// HTTP/2 forbids some fields wherever they stand (RFC 9113, section 8.2). `RequestHead` checks the order and number of fields.

/** A name is visible ASCII without capitals, and has a colon only as its first character. */
const NAME = /^:?[!-9;-@[-~]+$/;
const NUL = 0;
const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;

/** These describe an HTTP/1 connection. */
const CONNECTION_FIELDS: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

const isLegalName = (name: string): boolean => NAME.test(name) && !CONNECTION_FIELDS.has(name);

/** This runs for every call that has a deadline, and a loop costs less than a regular expression. */
function isLegalValue(name: string, value: string): boolean {
  if (name === 'te') return value.toLowerCase() === 'trailers';
  for (let at = 0; at < value.length; at++) {
    const code = value.charCodeAt(at);
    if (code === NUL || code === LINE_FEED || code === CARRIAGE_RETURN) return false;
  }
  return true;
}

/** @param headers names and values, alternating */
function areLegalFields(headers: readonly string[]): boolean {
  for (let at = 0; at < headers.length; at += 2) {
    if (!isLegalName(headers[at]!) || !isLegalValue(headers[at]!, headers[at + 1]!)) return false;
  }
  return true;
}
