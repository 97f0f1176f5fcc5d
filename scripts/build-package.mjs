// Builds the published package `reknit` into dist/package. npm runs this as `prepare`: for `npm pack`, and when a project installs
// the repository by its git URL.
//
// For a git URL, npm reads the root package.json before anything is built. So the root is the package, and all code is bundled
// except what that file lists: libraries with a binary, and OpenTelemetry, which is optional.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, realpathSync, rmSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compile } from '../packages/cli/bin/build-if-stale.mjs';
import { writeEntryPoints } from './package/entry-points.mjs';
import { forBundlers } from './package/for-bundlers.mjs';

const root = realpathSync(fileURLToPath(new URL('..', import.meta.url)));
const output = join(root, 'dist/package');

/** npm also runs `prepare` for `npm ci` and `npx reknit` in a checkout, which need no package. */
function isForCheckout({ npm_command: command, npm_config_local_prefix: project, npm_config_global: global }) {
  if (global === 'true' || ['pack', 'publish', 'run', 'run-script'].includes(command)) return false;
  return project !== undefined && realpathSync(project) === root;
}

if (!isForCheckout(process.env)) {
  if (!compile(root)) process.exit(1);
  const { bundleCode } = await import('./package/code.mjs');
  const { writeLicenses } = await import('./package/licenses.mjs');
  const { buildSites } = await import('./package/sites.mjs');
  const { copyTypes } = await import('./package/types.mjs');
  rmSync(output, { recursive: true, force: true });
  const inSites = await buildSites();
  writeLicenses([...inSites, ...(await bundleCode(root, output, [forBundlers]))], join(output, 'THIRD-PARTY-LICENSES.txt'));
  copyTypes(root, join(output, 'types'));
  writeEntryPoints(root, output);
  // npm runs no `prepack` for a git URL. It clones into its cache, and deletes the clone afterwards.
  const { npm_config_cache: cache } = process.env;
  if (cache !== undefined && existsSync(cache) && root.startsWith(`${realpathSync(cache)}${sep}`))
    execFileSync(process.execPath, [join(root, 'scripts/package/manifest.mjs'), 'set']);
  // Help texts and the manual name this short path.
  cpSync(join(root, 'packages/cli/schemas'), join(root, 'schemas'), { recursive: true });
}
