// Replaces a small file of the agent, also on a full disk.
import { closeSync, fstatSync, openSync, writeSync } from 'node:fs';
import { replaceNodeFile } from '@reknit/runtime/node';

/** A file occupies whole blocks, so it can grow to the end of its last one without new space. */
const BLOCK_BYTES = 4096;

/**
 * Replaces the file atomically, or overwrites it in place if there is no room for a second one.
 * @param filler a character that readers ignore at the end of the text
 * @throws if the file has no room for the text either, or the file system copies on write
 */
export function replaceSmallFile(path: string, text: string, filler: string): void {
  try {
    replaceNodeFile(path, text, { durability: 'cached' });
  } catch (error) {
    if (!overwrite(path, Buffer.from(text), filler)) throw error;
  }
}

/** One write covers all of the old content, so no part of it is left if the process dies. */
function overwrite(path: string, content: Buffer, filler: string): boolean {
  let file: number | undefined;
  try {
    file = openSync(path, 'r+');
    const { size } = fstatSync(file);
    if (content.length > Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES) return false;
    const padded = Buffer.alloc(Math.max(size, content.length), filler);
    content.copy(padded);
    return writeSync(file, padded, 0, padded.length, 0) === padded.length;
  } catch {
    return false;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
