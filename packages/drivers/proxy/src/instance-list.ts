// What an agent and the proxy of a program agree on. The agent writes the list of instances into a file, and the proxy answers in a
// second file with the list that it uses. Neither needs the other to be running.
import { closeSync, constants, ftruncateSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** Names the file with the list. */
export const LIST_VARIABLE = 'REKNIT_INSTANCE_LIST';

/** @param directory that of the process driver @param proxy the name of the proxy's component */
export const listPathOf = (directory: string, proxy: string): string => join(directory, `${proxy}.list.json`);
export const receiptPathOf = (list: string): string => list.replace(/\.json$/, '.used.json');

/** Returns the file in which a proxy lists what it cannot connect to. */
export const pathsFileOf = (directory: string, subject: string): string => join(directory, `${subject}.paths.json`);

export interface Receipt {
  /** The text of the list by which new connections are sent. */
  readonly list: string;
  /** No connection is left to an instance outside that list. */
  readonly isDrained: boolean;
}

/** It reuses the blocks of the file, so it works on a full disk. A reader may see half of it, which is no valid JSON. */
export function overwrite(path: string, text: string): void {
  const descriptor = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW, 0o600);
  try {
    const bytes = Buffer.from(text);
    for (let at = 0; at < bytes.length;) at += writeSync(descriptor, bytes, at, bytes.length - at, at);
    ftruncateSync(descriptor, bytes.length);
  } finally {
    closeSync(descriptor);
  }
}
