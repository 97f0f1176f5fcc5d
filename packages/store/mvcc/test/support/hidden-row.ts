// A row vanishes from the pages of an open key space, and every checksum that is left is right.
import { memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import { compactPhysically, finish, flush, granted, put } from './requests.js';

/** @param row any whole number @returns what the scrubber reports */
export async function scrubWithHiddenRow(table: string, row: number, pace?: 'in-slices' | 'at-once'): Promise<readonly string[]> {
  const home = memoryPagesHome();
  const space = openKeySpace(home, { branch: 'b' });
  for (let at = 0; at < 16; at++) put(space, `key-${at % 10}`.padEnd(at % 2 === 0 ? 0 : 1000, '.'), `${at}`);
  granted(space.compact(14));
  await flush(space);
  await compactPhysically(space);
  home.damage('hide', table, (rows) => row % rows);
  await flush(space);
  return (await finish(space.scrubJob(pace))).damaged.map(({ message }) => message);
}
