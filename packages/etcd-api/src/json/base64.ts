// JSON holds bytes as base64. This code may not use Node's Buffer, which also accepts any garbage as base64.
import { utf8Decode, utf8Encode } from '@reknit/base';

const ALPHABET = utf8Encode('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
const PADDING = 0x3d;
const INVALID = 0xff;
const LINE_BREAK = 0xfe;

const VALUES = new Uint8Array(256).fill(INVALID);
for (const [value, letter] of ALPHABET.entries()) VALUES[letter] = value;
for (const [letter, value] of Object.entries({ '-': 62, _: 63, '\r': LINE_BREAK, '\n': LINE_BREAK }))
  VALUES[letter.charCodeAt(0)] = value;

/** Most keys and values fit into this buffer, which saves an allocation for each. */
const scratch = new Uint8Array(16 * 1024);
const bufferOf = (bytes: number): Uint8Array => (bytes <= scratch.length ? scratch : new Uint8Array(bytes));

export function encodeBase64(bytes: Uint8Array): string {
  const text = bufferOf(Math.ceil(bytes.length / 3) * 4);
  let to = 0;
  for (let at = 0; at < bytes.length; at += 3) {
    const left = bytes.length - at;
    const bits = (bytes[at]! << 16) | (left > 1 ? bytes[at + 1]! << 8 : 0) | (left > 2 ? bytes[at + 2]! : 0);
    text[to++] = ALPHABET[bits >> 18]!;
    text[to++] = ALPHABET[(bits >> 12) & 63]!;
    text[to++] = left > 1 ? ALPHABET[(bits >> 6) & 63]! : PADDING;
    text[to++] = left > 2 ? ALPHABET[bits & 63]! : PADDING;
  }
  return utf8Decode(text.subarray(0, to));
}

/**
 * Accepts the standard and the URL alphabet, with or without padding, and skips line breaks. Returns undefined for anything else.
 * The result is a view that is valid until the next call of a function in this file.
 */
export function decodeBase64View(text: Uint8Array): Uint8Array | undefined {
  const bytes = bufferOf(text.length);
  let to = 0;
  let bits = 0;
  let letters = 0;
  let at = 0;
  for (; at < text.length; at++) {
    const value = VALUES[text[at]!]!;
    if (value === INVALID) break;
    if (value === LINE_BREAK) continue;
    bits = (bits << 6) | value;
    const place = letters++ & 3;
    if (place !== 0) bytes[to++] = bits >> (6 - 2 * place);
  }
  return letters % 4 !== 1 && isPadding(text, at, letters) ? bytes.subarray(0, to) : undefined;
}

function isPadding(text: Uint8Array, from: number, letters: number): boolean {
  let padding = 0;
  for (let at = from; at < text.length; at++) {
    if (text[at] === PADDING) padding++;
    else if (VALUES[text[at]!] !== LINE_BREAK) return false;
  }
  return padding === 0 || padding === (-letters & 3);
}
