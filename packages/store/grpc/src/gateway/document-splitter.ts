// The body of a streaming request is a sequence of JSON objects, which arrive in chunks of any size. The splitter finds where
// each object ends. It follows only strings and brackets, and leaves all checks to the parser.

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;

/** Square and curly brackets differ in this bit alone. */
const CURLY = 0x20;
const OPENING = 0x7b;
const CLOSING = 0x7d;

export class DocumentSplitter {
  #depth = 0;
  #string: 'outside' | 'inside' | 'escaped' = 'outside';

  /** Whether a document has begun and not ended. */
  get isInside(): boolean {
    return this.#depth > 0;
  }

  /** Returns the offset behind the end of the next document, or undefined if none ends in the rest of this chunk. */
  nextEnd(chunk: Uint8Array, from: number): number | undefined {
    for (let at = from; at < chunk.length; at++) {
      const byte = chunk[at]!;
      if (this.#string !== 'outside') this.#readString(byte);
      // Only an object can be a request. Anything else goes to the parser, which says what is wrong.
      else if (this.#depth === 0 && byte > SPACE && byte !== OPENING) return chunk.length;
      else if (this.#closesDocument(byte)) return at + 1;
    }
    return undefined;
  }

  #readString(byte: number): void {
    if (this.#string === 'escaped') this.#string = 'inside';
    else if (byte === BACKSLASH) this.#string = 'escaped';
    else if (byte === QUOTE) this.#string = 'outside';
  }

  #closesDocument(byte: number): boolean {
    if (byte === QUOTE) this.#string = 'inside';
    else if ((byte | CURLY) === OPENING) this.#depth++;
    else if ((byte | CURLY) === CLOSING) return --this.#depth === 0;
    return false;
  }
}
