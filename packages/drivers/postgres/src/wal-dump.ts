// Reads the records in pg_wal with pg_waldump. That reports the end of the WAL as an error, so its messages must tell an end from a failure.
import { join } from 'node:path';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { datasetInHeader, HEADER_BYTES, segmentName } from './archive/wal-files.js';
import { type Exit, type Job, LONG_SILENCE_MS, runProgram, splitOutput } from './backup/run-program.js';
import { lsnText, parseLsn } from './timelines.js';

const RECORD = /^rmgr: (\S+) .*?\/ *(\d+), tx: +(\d+), lsn: (\w+\/\w+), prev \S+ desc: (.*)/;
/** Recovery ends at the same places: at a record that is not valid, and at a segment that is cut short. */
const END_OF_WAL =
  /^pg_waldump: (error|fatal): +(error in WAL record at |could not find a valid record after |could not read .*: read \d+ of \d+$)/m;
/** These are reported like an invalid record. */
const NO_MEMORY = /out of memory|record length \d+ at \S+ too long/;

/** The tool has failed, which says nothing about the WAL. */
export class UnreadWal extends Error {}

export interface WalRecord {
  readonly manager: string;
  readonly bytes: number;
  readonly transaction: string;
  readonly offset: number;
  /** Of a long one, only the beginning is certain to be there. */
  readonly description: string;
}

export interface WalRange {
  readonly timeline: number;
  readonly from: number;
  readonly segmentBytes: number;
  /** By default it reads to the end. */
  readonly recordsMax?: number;
}

/** @throws UnreadWal unless pg_waldump has read all that there is */
function requireEndOfWal({ code, errors }: Omit<Exit, 'output'>): void {
  if (code === 0 || (code === 1 && END_OF_WAL.test(errors) && !NO_MEMORY.test(errors))) return;
  const cause = errors.trim().split('\n')[0] || `exit code ${code}`;
  throw new UnreadWal(
    `pg_waldump has failed before the end of the WAL (${cause}): check the disk, the memory and the installation`,
  );
}

/** The exit code of a pipeline is that of its last program, so this one passes its own on with its errors. */
export const reportingExit = (command: string): string => `{ ${command}; echo "exit code $?" >&2; }`;

/** @param errors those of a pipeline with `reportingExit` @throws UnreadWal */
export function requireEndOfPipedWal({ code, errors }: Exit): void {
  const own = /^exit code (\d+)$/m.exec(errors)?.[1];
  requireEndOfWal({ code: code === 0 && own !== undefined ? Number(own) : null, errors });
}

/** @throws UnreadWal, possibly after some records */
export async function readRecords(job: Job, range: WalRange, onRecord: (record: WalRecord) => void): Promise<void> {
  const { wal } = job.site.layout;
  const { from, recordsMax } = range;
  // Without the names, it takes the size of segments from any file in the directory, and gives up if that is an unused one.
  const names = await writtenSegments(wal, range).catch((cause: Error) => {
    throw new UnreadWal(`the WAL cannot be read (${cause.message}): check the disk and the permissions`, { cause });
  });
  if (names.length === 0) return;
  const program = join(job.site.tools(job.call).directory, 'pg_waldump');
  const limit = recordsMax === undefined ? [] : ['-n', `${recordsMax}`];
  const onOutput = splitOutput(/\n/, (line) => {
    const [, manager = '', bytes, transaction = '', lsn, description = ''] = RECORD.exec(line) ?? [];
    if (lsn !== undefined) onRecord({ manager, bytes: Number(bytes), transaction, offset: parseLsn(lsn), description });
  });
  const words = [program, '-p', wal, '-s', lsnText(from), ...limit, names[0]!, names.at(-1)!];
  requireEndOfWal(await runProgram(job, words, { env: { TZ: 'UTC' }, silenceMs: LONG_SILENCE_MS, onOutput }));
}

/** The WAL ends before the first segment that is missing, unused or recycled. */
async function writtenSegments(wal: string, { timeline, from, segmentBytes }: WalRange): Promise<readonly string[]> {
  const present = new Set(await fs.promises.readdir(wal));
  const names: string[] = [];
  for (let start = from - (from % segmentBytes); ; start += segmentBytes) {
    const name = segmentName(timeline, start, segmentBytes);
    if (!present.has(name)) return names;
    const file = await fs.promises.open(join(wal, name));
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEADER_BYTES), 0, HEADER_BYTES, 0).finally(() => file.close());
    // The first segment of all begins at an offset above zero, so the header of an unused one never fits.
    if (datasetInHeader(buffer.subarray(0, bytesRead), name, segmentBytes) === undefined) return names;
    names.push(name);
  }
}

/** A recycled segment has a future name, but its first page still has an old address. */
export function isWritten(file: string, start: number): boolean {
  const header = Buffer.alloc(16);
  const descriptor = fs.openSync(file, 'r');
  try {
    fs.readSync(descriptor, header);
  } finally {
    fs.closeSync(descriptor);
  }
  return [header.readBigUInt64LE(8), header.readBigUInt64BE(8)].includes(BigInt(start));
}
