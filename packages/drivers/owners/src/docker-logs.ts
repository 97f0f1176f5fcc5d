// Reads the output of a container. A line's cursor is its time, so it stays valid when Compose replaces the container.
import { StringDecoder } from 'node:string_decoder';
import type { Container } from './container-state.js';
import { lineCutter } from './lines.js';
import type { OutputLine } from './owner.js';

/** Without a terminal, each piece of output follows a header with its stream and its length. */
const HEADER_BYTES = 8;

/** Docker prints times with nine decimals, so that they compare as texts. */
export const cursorAt = (ms: number): string => new Date(ms).toISOString().replace('Z', '000000Z');

export function logsPath({ Id }: Container, after: string | undefined, more: string): string {
  const [, whole, fraction] = /^(.*)(\.\d+)Z$/.exec(after ?? '') ?? [];
  const since = Date.parse(`${whole}Z`) / 1000;
  return `/containers/${Id}/logs?stdout=1&stderr=1&timestamps=1&${more}${since > 0 ? `&since=${since}${fraction}` : ''}`;
}

/** Returns a function that takes the next bytes of an answer, and returns the lines that they complete. */
export function logReader({ Config }: Container, after: string | undefined): (bytes: Buffer) => readonly OutputLine[] {
  const [cut, decoder] = [lineCutter(), new StringDecoder()];
  let rest: Buffer = Buffer.alloc(0);
  const unframe = (bytes: Buffer): string => {
    let text = '';
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= HEADER_BYTES && rest.length >= HEADER_BYTES + rest.readUInt32BE(4)) {
      const end = HEADER_BYTES + rest.readUInt32BE(4);
      // Each frame has a time of its own, also a part of a long line, or last words without a line break.
      text += rest.toString('utf8', HEADER_BYTES, end).replace(/\n?$/, '\n');
      rest = rest.subarray(end);
    }
    return text;
  };
  return (bytes) =>
    cut(Config.Tty ? decoder.write(bytes) : unframe(bytes)).flatMap((line) => {
      const cursor = line.split(' ', 1)[0]!;
      const at = Date.parse(cursor);
      if (Number.isNaN(at) || (after !== undefined && cursor <= after)) return [];
      return [{ at, text: line.slice(cursor.length + 1).replace(/\r$/, ''), isFromOwner: false, cursor }];
    });
}
