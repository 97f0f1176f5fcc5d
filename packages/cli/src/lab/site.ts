// The built files of packages/lab.
import { readdirSync, readFileSync } from 'node:fs';
import { OperationError, systemReason } from '@reknit/operations/common';

/** The content of each file by its name. */
export type Site = ReadonlyMap<string, Buffer>;

export function readSite(): Site {
  // The package's build finds this address, and ships the directory.
  const home = new URL('../../../lab/dist/site/', import.meta.url);
  try {
    return new Map(readdirSync(home).map((name) => [name, readFileSync(new URL(name, home))]));
  } catch (error) {
    throw new OperationError(
      `cannot read the files of the lab: ${systemReason(error)}`,
      'reinstall reknit, or in a checkout run  npm run build',
    );
  }
}
