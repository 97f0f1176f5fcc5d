// Small files that are replaced as a whole: a crash leaves the old content or the new one, never a mixture.
//
// The last line of each is its CRC-32C, written as 32 spaces and tabs. A member of the object would not do: version 0.1 copies unknown
// members into what it writes next, which would then carry a wrong checksum. White space is dropped by every JSON parser.
import { crc32c, MalformedBytesError, utf8Decode, utf8Encode } from '@reknit/base';
import { type Disk, DiskError, type DiskFile, type Runtime, replaceFile } from '@reknit/runtime';

const CHECKSUM_LINE = /[ \t]{32}\n$/;

const checksumLine = (text: string): string =>
  `${crc32c(utf8Encode(text)).toString(2).padStart(32, '0').replaceAll('0', ' ').replaceAll('1', '\t')}\n`;

/** Returns undefined if there is no such file. Throws DiskError, and SyntaxError or MalformedBytesError for a damaged one. */
export function readJsonFile(disk: Disk, path: string): unknown {
  const text = readText(disk, path);
  if (text === undefined) return undefined;
  const [line = ''] = CHECKSUM_LINE.exec(text) ?? [];
  // A file of version 0.1 has no such line, and no rest of one.
  const isWhole = line === '' ? text.length - text.trimEnd().length <= 1 : line === checksumLine(text.slice(0, -line.length));
  if (!isWhole) throw new MalformedBytesError('its content does not match the checksum in its last line');
  return JSON.parse(text);
}

/** Adds the checksum to a file that version 0.1 wrote. On a full disk the file stays as it is. */
export function addChecksum(disk: Disk, directory: string, name: string): void {
  const text = readText(disk, `${directory}/${name}`);
  try {
    if (text !== undefined && !CHECKSUM_LINE.test(text)) replace(disk, directory, name, JSON.parse(text));
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'no-space')) throw error;
  }
}

function readText(disk: Disk, path: string): string | undefined {
  const file = openIfThere(disk, path);
  if (file === undefined) return undefined;
  try {
    return utf8Decode(file.read(0, file.size()));
  } finally {
    file.close();
  }
}

function openIfThere(disk: Disk, path: string): DiskFile | undefined {
  try {
    return disk.open(path, 'read');
  } catch (error) {
    if (error instanceof DiskError && error.code === 'not-found') return undefined;
    throw error;
  }
}

/** The file is durable when this returns. On a full disk it uses the reserved space. */
export function replaceJsonFile(disk: Disk, directory: string, name: string, value: unknown): void {
  usingReserve(disk, directory, () => replace(disk, directory, name, value));
}

function replace(disk: Disk, directory: string, name: string, value: unknown): void {
  const text = `${JSON.stringify(value, undefined, 2)}\n`;
  replaceFile(disk, `${directory}/${name}`, text + checksumLine(text));
}

// The reserve is a file that only takes up space. It is deleted when a full disk must still take a small file, such as a
// pre-flight note, a tombstone or an install note. The next start creates it again.

export const RESERVE = 'reserve';

/** This is enough for a few small files and their file system overhead. */
const RESERVE_BYTES = 64 * 1024;

/** Nothing is reserved if the disk is already full. */
export function makeReserve(disk: Disk, directory: string): void {
  const path = `${directory}/${RESERVE}`;
  if (disk.exists(path)) return;
  const file = disk.open(path, 'create');
  try {
    file.preallocate(RESERVE_BYTES);
  } catch (error) {
    if (!isFull(error)) throw error;
    disk.remove(path);
  } finally {
    file.close();
  }
}

/** `write` may run twice. */
function usingReserve(disk: Disk, directory: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    const path = `${directory}/${RESERVE}`;
    if (!isFull(error) || !disk.exists(path)) throw error;
    disk.remove(path);
    write();
  }
}

const isFull = (error: unknown): boolean => error instanceof DiskError && error.code === 'no-space';

/**
 * Ends the process if the disk refuses a running member's write. Peers may already rely on it, and after a failed sync the disk's
 * content is unknown (rule D8). Before a member runs, such a refusal is a StartError instead.
 * @param what names the file for people
 */
export function durably(runtime: Pick<Runtime, 'fatal'>, what: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    runtime.fatal(`cannot write ${what}`, error);
  }
}
