#!/usr/bin/env node
// The `reknit` command. In a checkout it first builds what is stale, so that it works right after `npm ci`.
// An installed package has no sources, and runs what scripts/build-package.mjs has bundled.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { buildIfStale } from './build-if-stale.mjs';

if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(
    `reknit: this is Node.js ${process.versions.node}, and Reknit needs 26 or newer; install that, or use Reknit's tarball`,
  );
  process.exit(1);
}

const root = new URL('../../../', import.meta.url);
buildIfStale(fileURLToPath(root));
const main = [new URL('../dist/main.js', import.meta.url), new URL('dist/package/main.js', root)].find(existsSync);
if (main === undefined) {
  console.error(
    'reknit: the package was not built; install it from git with scripts allowed, or from a tarball made by  npm pack',
  );
  process.exit(1);
}
await import(main.href);
