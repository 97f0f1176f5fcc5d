// Removes what a power cut has left after the last whole command of an append-only file. Redis refuses to load zeros there, or takes
// them for the rest of a value.
import { join } from 'node:path';
import { hasRoomForTail } from '@reknit/databases';
import type { Launch } from '@reknit/launch';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { checkIncrements } from './check-files.js';
import type { DataDirectory } from './data-directory.js';
import { endsWithLineBreak } from './log-reader.js';
import { type Part, TAIL_BYTES_MAX } from './stored-files.js';

export const TORN_FILE = 'reknit-torn-end';

interface Cut {
  readonly path: string;
  readonly from: number;
  readonly bytes: number;
}

export async function looksTorn(increments: readonly Part[]): Promise<boolean> {
  for (const { path, bytes } of increments) if (bytes > 0 && !(await endsWithLineBreak(path, bytes))) return true;
  return false;
}

/** It changes nothing if whole commands follow the damage. It can be repeated after an interruption. */
export async function trimTornEnd(
  directory: DataDirectory,
  increments: readonly Part[],
  owner: Launch['options']['ids'],
  call: Call,
): Promise<void> {
  const { state, readable } = await checkIncrements(increments);
  if (state !== 'torn') return;
  const cuts = readable
    .map(({ path, bytes: from }, at): Cut => ({ path, from, bytes: increments[at]!.bytes - from }))
    .filter(({ bytes }) => bytes > 0);
  const bytes = cuts.reduce((sum, cut) => sum + cut.bytes, 0);
  // No server could load these bytes, so a full disk does not hold the start back.
  const isSaved =
    bytes <= TAIL_BYTES_MAX &&
    hasRoomForTail(directory.path, bytes) &&
    (await save(directory, cuts, owner).then(
      () => true,
      () => false,
    ));
  for (const cut of cuts) await truncate(cut);
  const fate = isSaved ? `saved in ${join(directory.path, TORN_FILE)} for a week` : 'not saved, for lack of room';
  call.tell?.(
    `its append-only file ended in ${bytes} bytes without a whole command, as after a power cut; they are removed, and ${fate}`,
  );
}

async function save(directory: DataDirectory, cuts: readonly Cut[], owner: Launch['options']['ids']): Promise<void> {
  const pieces: Buffer[] = [];
  for (const { path, from, bytes } of cuts) {
    const file = await fs.promises.open(path);
    pieces.push((await file.read(Buffer.alloc(bytes), 0, bytes, from).finally(() => file.close())).buffer);
  }
  await directory.write(TORN_FILE, Buffer.concat(pieces), owner);
}

/** The file keeps its time, which tells when it was last written to and which of the files are newer. */
async function truncate({ path, from }: Cut): Promise<void> {
  await using file = await fs.promises.open(path, 'r+');
  const { atimeMs, mtimeMs } = await file.stat();
  await file.truncate(from);
  await file.utimes(atimeMs / 1000, mtimeMs / 1000);
  await file.sync();
}
