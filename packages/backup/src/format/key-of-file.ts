// Tells from a file's header which key it needs.
import { isFileFault } from '../errors.js';
import { fingerprintOf } from './encryption.js';
import { keyFor, type Repository, readHeader } from './framing.js';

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
    return { kind: key === repository.key ? 'current' : 'old', fingerprint: fingerprintOf(key) };
  } catch (error) {
    if (isFileFault(error)) return { kind: 'unreadable' };
    throw error;
  }
}
