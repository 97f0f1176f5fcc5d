import { utf8Decode } from '@reknit/base';
import type { Disk } from './disk.js';

/** Reads a small file as a whole. @throws DiskError */
export function readText(disk: Disk, path: string): string {
  const file = disk.open(path, 'read');
  try {
    return utf8Decode(file.read(0, file.size()));
  } finally {
    file.close();
  }
}
