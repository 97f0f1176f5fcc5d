// The printer translates a binary message into JSON as etcd prints it: fields have their names from the .proto file, 64-bit
// integers are strings, bytes are base64, and enums are names. It works in parts of bounded size and builds no objects.
//
// It reads only what this project's encoders wrote, and relies on their habits: they leave out default values, write a single
// field once, and keep the elements of a list together.
import { concatBytes, MalformedBytesError } from '@reknit/base';
import { WireReader } from '../wire-reader.js';
import { encodeBase64 } from './base64.js';
import { type Field, LENGTH_DELIMITED, type MessageType } from './message-types.js';

/** A part ends with the first field that reaches this length. Printing it takes about a millisecond. */
const PART_CHARACTERS = 128 * 1024;

/** A message that is being printed. */
interface Frame {
  readonly type: MessageType;
  readonly outerEnd: number;
  lastField: Field | undefined;
}

export class JsonPrinter {
  /** The pieces that have not been begun, the last one first. */
  readonly #pieces: Uint8Array[];
  readonly #stack: Frame[];
  #reader: WireReader;
  #text = '{';

  /** @param pieces the parts of one message */
  constructor(type: MessageType, pieces: readonly Uint8Array[]) {
    this.#pieces = inFieldOrder(pieces).toReversed();
    this.#stack = [{ type, outerEnd: 0, lastField: undefined }];
    this.#reader = this.#nextPiece();
  }

  get done(): boolean {
    return this.#stack.length === 0;
  }

  next(): string {
    while (!this.done && this.#text.length < PART_CHARACTERS) this.#step(this.#stack.at(-1)!);
    const text = this.#text;
    this.#text = '';
    return text;
  }

  #step(frame: Frame): void {
    const reader = this.#reader;
    if (reader.at < reader.end) {
      this.#field(frame, reader.u32());
    } else if (this.#stack.length === 1 && this.#pieces.length > 0) {
      this.#reader = this.#nextPiece();
    } else {
      this.#text += frame.lastField?.repeated ? ']}' : '}';
      reader.leave(frame.outerEnd);
      this.#stack.pop();
    }
  }

  /** The pieces of a large range each hold whole fields. Only other pieces have to be joined. */
  #nextPiece(): WireReader {
    const piece = this.#pieces.pop()!;
    const isWhole = this.#pieces.length === 0 || hasWholeFields(piece);
    // The answer to the deepest allowed request is deeper still. The printer does not recurse, so it needs no limit.
    return new WireReader(isWhole ? piece : concatBytes([piece, ...this.#pieces.splice(0).reverse()]), Number.POSITIVE_INFINITY);
  }

  #field(frame: Frame, tag: number): void {
    const reader = this.#reader;
    const field = frame.type.byNumber.get(tag >>> 3);
    if (field === undefined) {
      reader.skip(tag);
    } else if (tag !== field.tag && (tag & 7) === LENGTH_DELIMITED) {
      const outerEnd = reader.enter();
      while (reader.at < reader.end) this.#value(frame, field);
      reader.leave(outerEnd);
    } else {
      this.#value(frame, field);
    }
  }

  #value(frame: Frame, field: Field): void {
    const last = frame.lastField;
    if (last !== undefined) this.#text += last.repeated && last !== field ? '],' : ',';
    if (last !== field || !field.repeated) this.#text += field.repeated ? `"${field.name}":[` : `"${field.name}":`;
    frame.lastField = field;
    this.#text += this.#valueText(field);
  }

  #valueText(field: Field): string {
    const reader = this.#reader;
    switch (field.type) {
      case 'message':
        this.#stack.push({ type: field.message!, outerEnd: reader.enter(), lastField: undefined });
        return '{';
      case 'bytes':
        return `"${encodeBase64(reader.bytes())}"`;
      case 'string':
        return JSON.stringify(reader.string());
      case 'bool':
        return String(reader.bool());
      case 'uint32':
        return String(reader.u32());
      case 'int64':
        return `"${reader.i64()}"`;
      case 'uint64':
        return `"${reader.u64()}"`;
      case 'enum':
        return enumText(field, reader.i32());
    }
  }
}

function enumText({ enumValues }: Field, number: number): string {
  for (const [name, value] of enumValues!) if (value === number) return `"${name}"`;
  return String(number);
}

/**
 * The first piece of a range holds `more` and `count`, and the others hold the keys. etcd prints the keys first, and scripts match
 * its output as text, so the later fields of the first piece move to the end.
 */
function inFieldOrder(pieces: readonly Uint8Array[]): readonly Uint8Array[] {
  const [first, second] = pieces;
  if (first === undefined || !second?.length || !hasWholeFields(first)) return pieces;
  const following = new WireReader(second).u32() >>> 3;
  const reader = new WireReader(first);
  while (reader.at < reader.end) {
    const { at } = reader;
    const tag = reader.u32();
    if (tag >>> 3 > following) return [first.subarray(0, at), ...pieces.slice(1), first.subarray(at)];
    reader.skip(tag);
  }
  return pieces;
}

function hasWholeFields(piece: Uint8Array): boolean {
  const reader = new WireReader(piece);
  try {
    while (reader.at < reader.end) reader.skip(reader.u32());
    return reader.at === reader.end;
  } catch (error) {
    if (!(error instanceof MalformedBytesError)) throw error;
    return false;
  }
}
