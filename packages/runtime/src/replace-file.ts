import { utf8Encode } from '@reknit/base';
import { type Disk, DiskError } from './disk.js';

export interface ReplaceOptions {
  /** A `synced` file, the default, survives a power failure. A `cached` one survives only the end of the process. */
  readonly durability?: 'synced' | 'cached';
  /** Gets the path of the complete draft before it takes the file's name. */
  readonly finishDraft?: (draft: string) => void;
}

/**
 * Writes a file through the draft `PATH.tmp`, so that a reader or a crash finds the old content or the new one, never a mixture.
 * @throws DiskError
 */
export function replaceFile(disk: Disk, path: string, content: string | Uint8Array, options: ReplaceOptions = {}): void {
  const isSynced = options.durability !== 'cached';
  const draft = `${path}.tmp`;
  removeIfThere(disk, draft);
  const file = disk.open(draft, 'create');
  try {
    try {
      file.write(0, typeof content === 'string' ? utf8Encode(content) : content);
      options.finishDraft?.(draft);
      if (isSynced) file.sync();
    } finally {
      file.close();
    }
    disk.rename(draft, path);
  } catch (error) {
    removeIfThere(disk, draft);
    throw error;
  }
  if (isSynced) disk.syncDirectory(path.includes('/') ? path.slice(0, Math.max(1, path.lastIndexOf('/'))) : '.');
}

/** It does not ask `exists`, which follows links. Other failures show when the draft is created. */
function removeIfThere(disk: Disk, path: string): void {
  try {
    disk.remove(path);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
