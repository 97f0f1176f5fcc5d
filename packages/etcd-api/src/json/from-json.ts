// This file translates the JSON form of a message into its binary form, by the rules of protobuf's JSON mapping as etcd applies
// them. Fields have either of their two names, 64-bit integers are numbers or strings, and enums are names or numbers. Null,
// unknown fields and unknown names of enum values are ignored.
import { EMPTY_BYTES, MalformedBytesError, toBinaryString, utf8Decode, utf8Encode } from '@reknit/base';
import { sharedWriter } from '../wire-writer.js';
import { decodeBase64View } from './base64.js';
import type { Field, MessageType } from './message-types.js';
import { type JsonNode, scanJson } from './scanner.js';

const RANGES = {
  enum: [-(2n ** 31n), 2n ** 31n],
  uint32: [0n, 2n ** 32n],
  int64: [-(2n ** 63n), 2n ** 63n],
  uint64: [0n, 2n ** 64n],
} as const;

/** An error quotes at most so many bytes of a value. */
const QUOTED_BYTES_MAX = 200;

/** No integer in range needs more characters, and a longer text would be slow to convert. */
const NUMBER_CHARACTERS_MAX = 64;

/** An empty text counts as an empty object. Throws `MalformedBytesError`. */
export function messageFromJson(type: MessageType, json: Uint8Array): Uint8Array {
  const root = scanJson(json);
  if (root === undefined) return EMPTY_BYTES;
  sharedWriter.begin();
  new Translator(json, root.start).message(type, root);
  return sharedWriter.finish();
}

const isString = ({ kind }: JsonNode): boolean => kind === 'string' || kind === 'escaped';

/** The writer works from back to front, so fields and elements are written in reverse. */
class Translator {
  readonly #json: Uint8Array;
  /** Positions in errors count from this offset. */
  readonly #origin: number;

  constructor(json: Uint8Array, origin: number) {
    this.#json = json;
    this.#origin = origin;
  }

  message(type: MessageType, node: JsonNode): void {
    if (node.kind !== 'object') this.#unexpected(node);
    const given = this.#knownFields(type, node.children);
    for (let at = given.length - 1; at >= 0; at--) {
      const { field, value } = given[at]!;
      if (value.kind === 'null') continue;
      if (!field.repeated) this.#value(field, value);
      else if (value.kind !== 'array') this.#unexpected(value);
      else for (let index = value.children.length - 1; index >= 0; index--) this.#value(field, value.children[index]!);
    }
  }

  #knownFields(type: MessageType, children: readonly JsonNode[]): readonly { field: Field; value: JsonNode }[] {
    const given: { field: Field; value: JsonNode }[] = [];
    for (let at = 0; at < children.length; at += 2) {
      const name = children[at]!;
      const value = children[at + 1]!;
      const field = type.byName.get(name.kind === 'string' ? toBinaryString(this.#content(name)) : this.#text(name));
      if (field === undefined) continue;
      if (given.some((earlier) => earlier.field === field)) this.#fail(name, `duplicate field ${this.#quote(name)}`);
      const { oneof } = field;
      if (
        oneof !== undefined &&
        value.kind !== 'null' &&
        given.some((earlier) => earlier.field.oneof === oneof && earlier.value.kind !== 'null')
      ) {
        this.#fail(name, `error parsing ${this.#quote(name)}, oneof ${oneof} is already set`);
      }
      given.push({ field, value });
    }
    return given;
  }

  #value(field: Field, node: JsonNode): void {
    const { tag, type } = field;
    switch (type) {
      case 'message': {
        const mark = sharedWriter.length;
        this.message(field.message!, node);
        sharedWriter.message(tag, mark);
        return;
      }
      case 'bytes':
        sharedWriter.bytes(tag, this.#bytes(node) ?? this.#invalid(field, node));
        return;
      case 'string':
        sharedWriter.string(tag, isString(node) ? this.#text(node) : this.#invalid(field, node));
        return;
      case 'bool':
        if (node.kind === 'true') sharedWriter.bool(tag);
        else if (node.kind !== 'false') this.#invalid(field, node);
        return;
      case 'enum':
      case 'uint32':
      case 'int64':
      case 'uint64':
        this.#integer(field, RANGES[type], node);
    }
  }

  #bytes(node: JsonNode): Uint8Array | undefined {
    if (!isString(node)) return undefined;
    return decodeBase64View(node.kind === 'string' ? this.#content(node) : utf8Encode(this.#text(node)));
  }

  #integer(field: Field, [lowest, beyond]: readonly [bigint, bigint], node: JsonNode): void {
    if (field.enumValues !== undefined && isString(node)) {
      const value = field.enumValues.get(this.#text(node));
      if (value !== undefined) sharedWriter.number(field.tag, value);
      return;
    }
    const value = integerOf(isString(node) ? this.#text(node) : this.#quote(node));
    if (value === undefined || value < lowest || value >= beyond) this.#invalid(field, node);
    sharedWriter.bigint(field.tag, value);
  }

  #content({ start, end }: JsonNode): Uint8Array {
    return new Uint8Array(this.#json.buffer, this.#json.byteOffset + start + 1, end - start - 2);
  }

  #text(node: JsonNode): string {
    return JSON.parse(utf8Decode(this.#json.subarray(node.start, node.end))) as string;
  }

  /** Returns the first token of a value as the client wrote it. */
  #quote({ kind, start, end }: JsonNode): string {
    const tokenEnd = kind === 'object' || kind === 'array' ? start + 1 : Math.min(end, start + QUOTED_BYTES_MAX);
    return utf8Decode(this.#json.subarray(start, tokenEnd));
  }

  #invalid({ type, jsonName }: Field, node: JsonNode): never {
    this.#fail(node, `invalid value for ${type} field ${jsonName}: ${this.#quote(node)}`);
  }

  #unexpected(node: JsonNode): never {
    throw new MalformedBytesError(`proto: syntax error ${this.#position(node)}: unexpected token ${this.#quote(node)}`);
  }

  #fail(node: JsonNode, reason: string): never {
    throw new MalformedBytesError(`proto: ${this.#position(node)}: ${reason}`);
  }

  #position({ start }: JsonNode): string {
    const lines = utf8Decode(this.#json.subarray(this.#origin, start)).split('\n');
    return `(line ${lines.length}:${lines.at(-1)!.length + 1})`;
  }
}

/** Accepts every JSON number whose value is whole, such as `1e3` and `5.0`. */
function integerOf(text: string): bigint | undefined {
  const parts = text.length > NUMBER_CHARACTERS_MAX ? null : /^(-?(?:0|[1-9]\d*))(?:\.(\d+))?(?:[eE]([+-]?\d{1,2}))?$/.exec(text);
  if (parts === null) return undefined;
  const [, whole = '', fraction = '', exponent = '0'] = parts;
  const digits = BigInt(whole + fraction);
  const shift = Number(exponent) - fraction.length;
  const scale = 10n ** BigInt(Math.abs(shift));
  if (shift >= 0) return digits * scale;
  return digits % scale === 0n ? digits / scale : undefined;
}
