// Tells from a file's header which key it needs.
import { readCatalogue } from '../catalogue.js';
import { isFileFault } from '../errors.js';
import { type BackupKey, fingerprintOf } from './encryption.js';
import { keyFor, type Repository, readHeader } from './framing.js';
import { isReadingOf, readingsOf } from './key-readings.js';

export interface KeyOfFile {
  /** `current` and `old` are keys of the repository. With `unreadable` the header is damaged or the file is gone. */
  readonly kind: 'plain' | 'current' | 'old' | 'other' | 'unreadable';
  /** Files of earlier versions do not state it, so for them it is known only if the key is. */
  readonly fingerprint?: string | undefined;
}

export async function readKeyOfFile(
  repository: Repository,
  { name }: { readonly name: string },
  signal?: AbortSignal,
): Promise<KeyOfFile> {
  try {
    const { encryption } = await readHeader(repository.storage, name, signal);
    if (encryption === undefined) return { kind: 'plain' };
    const key = keyFor(repository, encryption);
    if (key === undefined) return { kind: 'other', fingerprint: encryption.fingerprint };
    return { kind: isReadingOf(repository.key, key) ? 'current' : 'old', fingerprint: fingerprintOf(key) };
  } catch (error) {
    if (isFileFault(error)) return { kind: 'unreadable' };
    throw error;
  }
}

/**
 * Returns the reading of the key that the backup has, or else the key as it is written.
 * @param newestFirst the files to look at; the default is the snapshots of a cluster
 */
export async function keyInUse(
  { storage, key }: Repository,
  signal?: AbortSignal,
  newestFirst?: readonly { readonly name: string }[],
): Promise<BackupKey | undefined> {
  const readings = key === undefined ? [] : readingsOf(key);
  if (readings.length < 2) return key;
  const files = newestFirst ?? (await readCatalogue(storage, signal)).branches.flatMap(({ snapshots }) => snapshots.toReversed());
  for (const file of files) {
    const { kind, fingerprint } = await readKeyOfFile({ storage, key }, file, signal);
    if (kind === 'current') return readings.find((each) => fingerprintOf(each) === fingerprint);
  }
  return key;
}
