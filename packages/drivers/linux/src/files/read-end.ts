import { utf8Decode } from '@reknit/base';
import { type Disk, DiskError } from '@reknit/runtime';

/** Returns the end of a file as text, or undefined if it cannot be read. */
export function readEnd(disk: Disk, path: string, bytesMax: number): string | undefined {
  try {
    const file = disk.open(path, 'read');
    try {
      const size = file.size();
      const length = Math.min(size, bytesMax);
      return utf8Decode(file.read(size - length, length));
    } finally {
      file.close();
    }
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}
