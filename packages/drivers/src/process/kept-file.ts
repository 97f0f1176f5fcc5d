// What the driver remembers of a component over the agent's life: small JSON files, each replaced as a whole.
//
// Surprising: one that cannot be read is as good as none. What it says is found out again, or is a subject at home.
import { dirname } from 'node:path';
import { utf8Encode } from '@reknit/base';
import type { Disk } from '@reknit/runtime';
import { readEnd } from '../node/traces.js';

export function readKept(disk: Disk, path: string): unknown {
  try {
    return JSON.parse(readEnd(disk, path, Number.POSITIVE_INFINITY) ?? 'null');
  } catch {
    return undefined;
  }
}

/** `cached` survives the agent, `synced` a power failure too. Readable by this user only, for it may hold secrets. */
export function keep(disk: Disk, path: string, value: object, durability: 'cached' | 'synced' = 'cached'): void {
  const draft = `${path}.new`;
  disk.makeDirectory(dirname(path));
  if (disk.exists(draft)) disk.remove(draft);
  const file = disk.open(draft, 'create');
  try {
    file.write(0, utf8Encode(`${JSON.stringify(value)}\n`));
    if (durability === 'synced') file.sync();
  } finally {
    file.close();
  }
  disk.rename(draft, path);
  if (durability === 'synced') disk.syncDirectory(dirname(path));
}
