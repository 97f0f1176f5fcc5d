// These functions read and write the header values of gRPC: content type, timeout and status message.
import { utf8Encode } from '@reknit/base';

export const CONTENT_TYPE = 'application/grpc';

/** Accepts `application/grpc`, also with a suffix or parameters. */
export function isGrpcContentType(value: string | undefined): boolean {
  if (value === undefined || !value.startsWith(CONTENT_TYPE)) return false;
  const next = value.charAt(CONTENT_TYPE.length);
  return next === '' || next === '+' || next === ';';
}

const MILLIS_PER_UNIT: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Returns milliseconds, or undefined if the value is malformed. */
export function parseTimeout(value: string): number | undefined {
  if (!/^\d{1,8}[HMSmun]$/.test(value)) return undefined;
  return Number(value.slice(0, -1)) * MILLIS_PER_UNIT[value.at(-1)!]!;
}

const PLAIN_TEXT = /^[ -$&-~]*$/;

/** Some texts repeat what the client said; a header block must fit into one frame, even if each character takes nine bytes. */
const STATUS_CHARACTERS_MAX = 1500;

/** Percent-encodes the percent sign and everything that is not printable ASCII. Long texts are cut. */
export function encodeStatusMessage(text: string): string {
  const message = text.length <= STATUS_CHARACTERS_MAX ? text : `${text.slice(0, STATUS_CHARACTERS_MAX)}…`;
  if (PLAIN_TEXT.test(message)) return message;
  let encoded = '';
  for (const byte of utf8Encode(message)) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}
