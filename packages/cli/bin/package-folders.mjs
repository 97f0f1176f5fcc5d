// @ts-check
// Finds the packages of a checkout. Those of the store, the recovery engine and the drivers lie one folder deeper than the others.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const GROUPS = ['store', 'recovery', 'drivers'];

/** Matches the folder of a package at the start of a path from the repository's root. */
export const PACKAGE_FOLDER = new RegExp(`^packages/(?:(?:${GROUPS.join('|')})/)?[^/]+(?=/)`);

/**
 * Returns paths such as `packages/store/wal`. The last part is the name of the package.
 * @param {string} root
 */
export function packageFolders(root) {
  /** @param {string} folder */
  const inside = (folder) =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) =>
      entry.isDirectory() ? `${folder}/${entry.name}` : [],
    );
  return inside('packages')
    .flatMap((folder) => (GROUPS.some((group) => folder === `packages/${group}`) ? inside(folder) : folder))
    .filter((folder) => existsSync(join(root, folder, 'tsconfig.json')))
    .sort();
}
