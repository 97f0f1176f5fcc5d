// A restore fills another data directory on the same volume. A file beside them names the one in use, so that a start with the default
// settings never goes back to the data from before the restore.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { utf8Encode } from '@reknit/base';
import { DiskError, type Logger, replaceFile } from '@reknit/runtime';
import { createNodeDisk } from '@reknit/runtime/node';
import { StartError, unusableDirectory } from '@reknit/store';

const RECORD = 'active-directory';

/**
 * Returns the data directory to use, and records it. Throws StartError.
 * @param mode With `follow`, the given one counts only if it is a restore that has not been started yet, or if no other is in use.
 */
export function chooseDirectory(given: string, mode: 'write' | 'follow', log: Logger): string {
  const [volume, asked] = [dirname(resolve(given)), basename(resolve(given))];
  const [disk, record] = [createNodeDisk(), join(volume, RECORD)];
  try {
    disk.makeDirectory(volume);
    const recorded = disk.exists(record) ? readFileSync(record, 'utf8').trim() : undefined;
    const isNewRestore = has(given, 'restored.json') && !has(given, 'identity.json');
    const active = mode === 'write' || isNewRestore ? asked : (recorded ?? lastUsed(volume, asked));
    if (active !== basename(active) || ['', '.', '..'].includes(active))
      throw new StartError('data-directory-unusable', `${record} names no directory`, 'write the name of the one in use into it');
    if (active !== recorded) replaceFile(disk, record, utf8Encode(`${active}\n`));
    if (active === asked) return given;
    log.log('warn', 'using the data directory that was active last; to change it, write another name into the record', {
      directory: join(volume, active),
      record,
    });
    return join(volume, active);
  } catch (error) {
    throw error instanceof DiskError ? unusableDirectory(disk, given, error) : error;
  }
}

const has = (directory: string, file: string): boolean => existsSync(join(directory, file));

/** Versions up to 0.6.0 kept no record. The directory whose log was written last is then the one in use. */
function lastUsed(volume: string, asked: string): string {
  const writtenAt = (name: string): number => {
    const log = join(volume, name, 'wal');
    return Math.max(0, ...readdirSync(log).map((file) => statSync(join(log, file)).mtimeMs));
  };
  const used = readdirSync(volume).filter((name) => has(join(volume, name), 'identity.json') && has(join(volume, name), 'wal'));
  // A copy that a person has started to read a fork is no candidate.
  const candidates = used.filter((name) => name === asked || !has(join(volume, name), 'forked.json'));
  return candidates.toSorted((left, right) => writtenAt(right) - writtenAt(left))[0] ?? asked;
}
