// The scanner finds the structure of a JSON text and leaves its scalars as ranges of bytes. `JSON.parse` would round ids above
// 2^53, and would build a string for every base64 value. Syntax errors have the texts of Go's parser, as etcd's have.
import { MalformedBytesError } from '@reknit/base';

/** The binary decoders stop at a depth of 100 messages, and each message may lie within a list. */
const DEPTH_MAX = 200;

export interface JsonNode {
  /** An 'escaped' string contains a backslash. */
  readonly kind: 'object' | 'array' | 'string' | 'escaped' | 'number' | 'true' | 'false' | 'null';
  /** The range includes quotes and brackets. */
  readonly start: number;
  readonly end: number;
  /** The elements of an array, or the names and values of an object, alternating. */
  readonly children: readonly JsonNode[];
}

const NO_CHILDREN: readonly JsonNode[] = [];
const code = (character: string): number => character.charCodeAt(0);
const QUOTE = code('"');
const BACKSLASH = code('\\');
const END = -1;

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;
const isHexDigit = (byte: number): boolean => isDigit(byte) || ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x66);

/** Returns the first value and ignores what follows it, or returns undefined if there is only white space. */
export function scanJson(bytes: Uint8Array): JsonNode | undefined {
  const scanner = new Scanner(bytes);
  return scanner.skipSpace() === END ? undefined : scanner.value(0);
}

class Scanner {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Returns the next byte that is not white space, without taking it. */
  skipSpace(): number {
    for (; ; this.#at++) {
      const byte = this.#peek();
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return byte;
    }
  }

  value(depth: number): JsonNode {
    const byte = this.skipSpace();
    if (depth > DEPTH_MAX) this.#fail('exceeded max depth');
    if (byte === QUOTE) return this.#string();
    if (byte === code('{')) return this.#container('object', code('}'), depth);
    if (byte === code('[')) return this.#container('array', code(']'), depth);
    if (byte === code('-') || isDigit(byte)) return this.#number();
    if (byte === code('t')) return this.#literal('true');
    if (byte === code('f')) return this.#literal('false');
    return byte === code('n') ? this.#literal('null') : this.#fail('looking for beginning of value');
  }

  #container(kind: 'object' | 'array', closing: number, depth: number): JsonNode {
    const start = this.#at++;
    const children: JsonNode[] = [];
    if (this.skipSpace() !== closing) {
      do {
        if (kind === 'object') children.push(this.#name());
        children.push(this.value(depth + 1));
        this.skipSpace();
      } while (this.#take(code(',')));
    }
    if (!this.#take(closing)) this.#fail(kind === 'object' ? 'after object key:value pair' : 'after array element');
    return { kind, start, end: this.#at, children };
  }

  #name(): JsonNode {
    if (this.skipSpace() !== QUOTE) this.#fail('looking for beginning of object key string');
    const name = this.#string();
    this.skipSpace();
    if (!this.#take(code(':'))) this.#fail('after object key');
    return name;
  }

  #string(): JsonNode {
    const bytes = this.#bytes;
    const start = this.#at++;
    let kind: 'string' | 'escaped' = 'string';
    for (;;) {
      let at = this.#at;
      while (at < bytes.length && bytes[at]! >= 0x20 && bytes[at] !== QUOTE && bytes[at] !== BACKSLASH) at++;
      this.#at = at;
      if (this.#take(QUOTE)) return { kind, start, end: this.#at, children: NO_CHILDREN };
      if (!this.#take(BACKSLASH)) this.#fail('in string literal');
      kind = 'escaped';
      this.#escape();
    }
  }

  #escape(): void {
    if (!this.#take(code('u'))) {
      if (!'"\\/bfnrt'.includes(String.fromCharCode(this.#peek()))) this.#fail('in string escape code');
      this.#at++;
      return;
    }
    for (let count = 0; count < 4; count++, this.#at++) {
      if (!isHexDigit(this.#peek())) this.#fail('in \\u hexadecimal character escape');
    }
  }

  #number(): JsonNode {
    const start = this.#at;
    this.#take(code('-'));
    if (!this.#take(code('0'))) this.#digits('in numeric literal');
    if (this.#take(code('.'))) this.#digits('after decimal point in numeric literal');
    if (this.#take(code('e')) || this.#take(code('E'))) {
      if (!this.#take(code('+'))) this.#take(code('-'));
      this.#digits('in exponent of numeric literal');
    }
    return { kind: 'number', start, end: this.#at, children: NO_CHILDREN };
  }

  #digits(context: string): void {
    if (!isDigit(this.#peek())) this.#fail(context);
    while (isDigit(this.#peek())) this.#at++;
  }

  #literal(kind: 'true' | 'false' | 'null'): JsonNode {
    const start = this.#at;
    for (const letter of kind) if (!this.#take(code(letter))) this.#fail(`in literal ${kind} (expecting '${letter}')`);
    return { kind, start, end: this.#at, children: NO_CHILDREN };
  }

  #peek(): number {
    return this.#at < this.#bytes.length ? this.#bytes[this.#at]! : END;
  }

  #take(byte: number): boolean {
    if (this.#peek() !== byte) return false;
    this.#at++;
    return true;
  }

  #fail(context: string): never {
    const byte = this.#peek();
    if (byte === END) throw new MalformedBytesError('unexpected EOF');
    const quoted = JSON.stringify(String.fromCharCode(byte)).slice(1, -1).replace("'", "\\'").replace('\\"', '"');
    throw new MalformedBytesError(`invalid character '${quoted}' ${context}`);
  }
}
