// The agent's memory on its own disk: JSON lines, appended; what an act rests on is synced before the act. A torn last
// line is what a crash may leave and is cut; a damaged line elsewhere is skipped and counted, because each line is a
// fact of its own; it is kept in a file beside the journal. Each line ends with its number and a checksum, which version 0.1
// does not write and passes over. Lines are applied once each and in the order of their numbers, wherever the disk has put them.
// The file is preallocated, so that a full disk does not stop the healing, and rotated before it is full. If it
// fills up all the same, entries stay in memory until a rotation succeeds.
//
// The tail of the file is zeroes.
import { crc32c, utf8Decode, utf8Encode } from '@reknit/base';
import { DiskError, type DiskFile, type Runtime } from '@reknit/runtime';
import { condense, emptyMemory, isJournalEntry, type JournalEntry, type Memory, remember, withCodesOfEntry } from './entries.js';

/** This holds hundreds of incidents. A condensed journal is a tenth of that. */
const FILE_BYTES = 2 * 1024 * 1024;
/** Rotation begins here, so that the rest still holds many incidents if rotation fails on a full disk. */
const ROTATE_AT_BYTES = FILE_BYTES / 2;
/** A failed rotation is tried again after this many more bytes, instead of at every line. */
const ROTATE_AGAIN_BYTES = 64 * 1024;
const NEWLINE = 10;

export class Journal {
  readonly memory: Memory;
  /** The number of lines that were found damaged when the journal was opened. */
  readonly damagedLines: number;
  readonly #runtime: Runtime;
  readonly #directory: string;
  #file: DiskFile;
  #number: number;
  #end: number;
  /** The highest number that a line has got. */
  #lastLine: number;
  #rotateAt: number;
  /** True while the memory holds entries for which the disk had no room. */
  #isBehind = false;

  private constructor(runtime: Runtime, directory: string, opened: OpenedFile) {
    this.#runtime = runtime;
    this.#directory = directory;
    this.#file = opened.file;
    this.#number = opened.number;
    this.#end = opened.end;
    this.#lastLine = opened.lastLine;
    this.#rotateAt = rotationMark(opened.end);
    this.memory = opened.memory;
    this.damagedLines = opened.damaged.length;
  }

  /** The directory must be this process's own: the caller holds its lock. */
  static open(runtime: Runtime, directory: string): Journal {
    runtime.disk.makeDirectory(directory);
    const opened = openNewest(runtime, directory);
    if (opened.damaged.length > 0) setAside(runtime, directory, opened.damaged);
    return new Journal(runtime, directory, opened);
  }

  /** The file in which damaged lines are kept. */
  get damagedPath(): string {
    return damagedPath(this.#directory);
  }

  /**
   * Reads the journal in this directory without changing it, for callers that have no agent to ask. Returns undefined if
   * there is none.
   */
  static peek(runtime: Pick<Runtime, 'disk'>, directory: string): Memory | undefined {
    const { disk } = runtime;
    const newest = disk.exists(directory) ? numbersIn(disk.list(directory)).at(-1) : undefined;
    if (newest === undefined) return undefined;
    const file = disk.open(pathOf(directory, newest), 'read');
    try {
      return readEntries(file).memory;
    } finally {
      file.close();
    }
  }

  /** The entry is in the page cache when this returns, so it survives the agent but not the machine. */
  note(entry: JournalEntry): void {
    remember(this.memory, entry);
    if (this.#isBehind || this.#end > this.#rotateAt) this.#rotate();
    if (this.#isBehind) return;
    const line = encodeLine(entry, ++this.#lastLine);
    try {
      this.#file.write(this.#end, line);
      this.#end += line.length;
    } catch (error) {
      if (!(error instanceof DiskError && error.code === 'no-space')) throw error;
      this.#isBehind = true;
      const text = 'the disk is full: new journal entries are lost if the agent exits; free some space';
      this.#runtime.log.log('error', text, { path: this.#file.path });
    }
  }

  /**
   * The entry and all earlier ones are durable when this returns, unless the file and the disk are full. After a failed
   * sync the agent ends, as its memory is in doubt.
   */
  commit(entry: JournalEntry): void {
    this.note(entry);
    this.sync();
  }

  sync(): void {
    try {
      this.#file.sync();
    } catch (error) {
      this.#runtime.fatal('the journal could not be synced', error);
    }
  }

  close(): void {
    if (this.#isBehind) this.#rotate();
    this.#file.close();
  }

  /**
   * The current entry is already in the memory and is written again after the condensed journal. Folding it twice is
   * harmless.
   */
  #rotate(): void {
    const next = this.#number + 1;
    try {
      const { file, end, lastLine } = writeCondensed(this.#runtime, this.#directory, next, this.memory);
      this.#file.close();
      this.#runtime.disk.remove(pathOf(this.#directory, this.#number));
      this.#file = file;
      this.#number = next;
      this.#end = end;
      this.#lastLine = lastLine;
      this.#rotateAt = rotationMark(end);
      this.#isBehind = false;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (this.#isBehind) return;
      this.#rotateAt += ROTATE_AGAIN_BYTES;
      this.#runtime.log.log('error', 'journal not rotated', { error: error.message });
    }
  }
}

interface OpenedFile {
  readonly file: DiskFile;
  readonly number: number;
  readonly end: number;
  readonly lastLine: number;
  readonly memory: Memory;
  readonly damaged: readonly Uint8Array[];
}

/** The mark is at least twice the condensed size, or a large memory would be rewritten at every line. */
const rotationMark = (condensed: number): number => Math.max(ROTATE_AT_BYTES, condensed * 2);
const damagedPath = (directory: string): string => `${directory}/damaged.jsonl`;

/** The checksum is the last property of the object, `,"crc32c":"0123abcd"}`, and covers the text without it. */
const CHECKSUM = /,"crc32c":"([0-9a-f]{8})"\}$/;
const checksumOf = (text: string): string => crc32c(utf8Encode(text)).toString(16).padStart(8, '0');

function encodeLine(entry: JournalEntry, line: number): Uint8Array {
  const text = JSON.stringify({ ...entry, line });
  return utf8Encode(`${text.slice(0, -1)},"crc32c":"${checksumOf(text)}"}\n`);
}

const pathOf = (directory: string, number: number): string => `${directory}/journal-${number.toString().padStart(8, '0')}.jsonl`;
const numberOf = (name: string): number => Number(/^journal-(\d+)\.jsonl$/.exec(name)?.[1] ?? 0);

const numbersIn = (names: readonly string[]): readonly number[] =>
  names
    .map(numberOf)
    .filter((number) => number > 0)
    .sort((a, b) => a - b);

function openNewest(runtime: Runtime, directory: string): OpenedFile {
  const numbers = numbersIn(runtime.disk.list(directory));
  const newest = numbers.at(-1);
  if (newest === undefined)
    return { ...writeCondensed(runtime, directory, 1, emptyMemory()), number: 1, memory: emptyMemory(), damaged: [] };
  for (const old of numbers.slice(0, -1)) runtime.disk.remove(pathOf(directory, old));
  const file = runtime.disk.open(pathOf(directory, newest), 'write');
  const { tornBytes, ...read } = readEntries(file);
  if (tornBytes > 0) runtime.log.log('warn', 'cut an unfinished line off the journal', { path: file.path, bytes: tornBytes });
  file.write(read.end, new Uint8Array(tornBytes));
  if (file.size() < FILE_BYTES) growAgain(runtime, file);
  return { file, number: newest, ...read };
}

/** The file appears under its final name only once it is complete. */
function writeCondensed(
  runtime: Runtime,
  directory: string,
  number: number,
  memory: Memory,
): Pick<OpenedFile, 'file' | 'end' | 'lastLine'> {
  const draft = `${directory}/journal.new`;
  const { disk } = runtime;
  if (disk.exists(draft)) disk.remove(draft);
  const file = disk.open(draft, 'create');
  try {
    file.preallocate(FILE_BYTES);
    let end = 0;
    let lastLine = 0;
    for (const entry of condense(memory)) {
      const line = encodeLine(entry, ++lastLine);
      file.write(end, line);
      end += line.length;
    }
    file.sync();
    disk.rename(draft, pathOf(directory, number));
    disk.syncDirectory(directory);
    return { file, end, lastLine };
  } catch (error) {
    file.close();
    throw error;
  }
}

/** Restores the size of a file that was truncated. On a full disk the journal goes on with the file as it is. */
function growAgain({ log }: Runtime, file: DiskFile): void {
  log.log('error', 'the journal was truncated: its last entries are lost', { path: file.path, bytes: file.size() });
  try {
    file.preallocate(FILE_BYTES);
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'no-space')) throw error;
  }
}

/** Keeps the damaged lines of the last start, so that a person can see what was lost. */
function setAside({ disk, log }: Runtime, directory: string, lines: readonly Uint8Array[]): void {
  const path = damagedPath(directory);
  log.log('error', 'some lines of the journal are damaged: they are skipped, and saved separately', {
    lines: lines.length,
    path,
  });
  try {
    if (disk.exists(path)) disk.remove(path);
    const file = disk.open(path, 'create');
    let end = 0;
    for (const line of lines) {
      file.write(end, line);
      file.write(end + line.length, Uint8Array.of(NEWLINE));
      end += line.length + 1;
    }
    file.close();
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'no-space')) throw error;
  }
}

function readEntries(file: DiskFile): Omit<OpenedFile, 'file' | 'number'> & { readonly tornBytes: number } {
  const bytes = file.read(0, file.size());
  const damaged: Uint8Array[] = [];
  // A line without a number follows the line that stands before it.
  let run: JournalEntry[] = [];
  const runs = new Map([[0, run]]);
  let at = 0;
  for (let newline = bytes.indexOf(NEWLINE); newline >= 0; newline = bytes.indexOf(NEWLINE, at)) {
    const entry = decodeLine(bytes.subarray(at, newline));
    if (entry !== undefined && entry.line === undefined) run.push(entry);
    else if (entry?.line === undefined || runs.has(entry.line)) damaged.push(bytes.slice(at, newline));
    else {
      run = [entry];
      runs.set(entry.line, run);
    }
    at = newline + 1;
  }
  const memory = emptyMemory();
  const numbers = [...runs.keys()].sort((a, b) => a - b);
  for (const entry of numbers.flatMap((number) => runs.get(number)!)) remember(memory, entry);
  return { end: at, lastLine: numbers.at(-1)!, tornBytes: tornLength(bytes, at), memory, damaged };
}

/** Returns the length of an unfinished last line. */
function tornLength(bytes: Uint8Array, from: number): number {
  let end = bytes.length;
  while (end > from && bytes[end - 1] === 0) end--;
  return end - from;
}

function decodeLine(line: Uint8Array): (JournalEntry & { readonly line?: number }) | undefined {
  try {
    const text = utf8Decode(line);
    const [suffix, checksum] = CHECKSUM.exec(text) ?? [];
    if (suffix !== undefined && checksum !== checksumOf(`${text.slice(0, -suffix.length)}}`)) return undefined;
    const value: unknown = JSON.parse(text);
    if (!isJournalEntry(value)) return undefined;
    // The remains of a number or a checksum show that this is no line of version 0.1.
    return suffix === undefined && ('line' in value || 'crc32c' in value) ? undefined : withCodesOfEntry(value);
  } catch {
    return undefined;
  }
}
