// Bundles the library, the command and all that they import into one flat directory of modules. Only the dependencies and peers of
// the root package.json stay outside.

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { build } from 'rolldown';
import { packageFolders } from '../../packages/cli/bin/package-folders.mjs';
import { ENTRY_POINTS } from './entry-points.mjs';
import { lazyHttp } from './lazy-http.mjs';
import { relativePath } from './paths.mjs';

/** This is how a module names a worker thread, a program, a data file or a site's directory. */
const FILE_URL = /new URL\((['"])([^'"]+)\1, import\.meta\.url\)/g;

/**
 * @param plugins more plugins of rolldown
 * @param home the folder with the package.json from which the bundle reads its version
 * @returns the paths of all bundled modules
 */
export async function bundleCode(root, output, plugins = [], home = root) {
  const { version, dependencies, peerDependencies } = manifestIn(root);
  requireSameVersions(root, version, dependencies);
  const outside = Object.keys({ ...dependencies, ...peerDependencies });
  const result = await build({
    cwd: root,
    input: Object.fromEntries(ENTRY_POINTS.map((name) => [name, join(root, `packages/cli/dist/${name}.js`)])),
    platform: 'node',
    // A library gets its own copy of an optional peer: prom-client cannot load without @opentelemetry/api.
    external: (id, importer) => isOurs(root, importer ?? '') && outside.some((name) => `${id}/`.startsWith(`${name}/`)),
    plugins: [...plugins, lazyHttp, filesByUrl(root, relativePath(output, join(home, 'package.json')))],
    // V8 keeps the source in memory, with two bytes a character if a single one needs them.
    output: { dir: output, format: 'esm', charset: 'ascii', comments: { jsdoc: false } },
    logLevel: 'warn',
  });
  return result.output.flatMap((chunk) => chunk.moduleIds ?? []);
}

/** Bundles for a folder outside the checkout. `reknit install` calls this when it runs from a checkout. */
export const bundleStandalone = (root, home) => bundleCode(root, join(home, 'dist/package'), [], home);

const manifestIn = (directory) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));

/** npm reads the root package.json before anything is built, so it has to repeat these versions. */
function requireSameVersions(root, version, dependencies) {
  if (manifestIn(join(root, 'packages/cli')).version !== version)
    throw new Error('package.json and packages/cli differ in version');
  for (const workspace of packageFolders(root))
    for (const [name, wanted] of Object.entries(manifestIn(join(root, workspace)).dependencies ?? {}))
      if (name in dependencies && dependencies[name] !== wanted)
        throw new Error(`${workspace} uses ${name} ${wanted}; write the same version into package.json`);
}

const isOurs = (root, id) => id.startsWith(join(root, 'packages/')) && !relativePath(root, id).includes('node_modules/');

/** Ships each file that a module names by its URL, and points the URL at the shipped file. A `.js` file becomes an entry point. */
function filesByUrl(root, manifest) {
  const main = join(root, 'packages/cli/dist/main.js');
  const shipped = new Map([[join(root, 'packages/cli/package.json'), manifest]]);
  const shipSite = (context, directory, name) => {
    shipped.set(directory, name);
    for (const file of readdirSync(directory))
      context.emitFile({ type: 'asset', source: readFileSync(join(directory, file)), fileName: name + file });
    return name;
  };
  const ship = (context, file) => {
    if (shipped.has(file)) return shipped.get(file);
    const path = relativePath(join(root, 'packages'), file);
    if (path.endsWith('/dist/site')) return shipSite(context, file, `${path.replace('/dist/', '-')}/`);
    const fileName = file === main ? 'main.js' : path.replace('/dist/', '/').replaceAll('/', '-');
    shipped.set(file, fileName);
    if (file.endsWith('.js')) context.emitFile({ type: 'chunk', id: file, fileName });
    else context.emitFile({ type: 'asset', source: readFileSync(file), fileName });
    return fileName;
  };
  return {
    name: 'files by URL',
    buildStart() {
      ship(this, main);
    },
    transform(code, id) {
      if (!isOurs(root, id) || !code.includes('import.meta')) return undefined;
      if (code.replace(FILE_URL, '').includes('import.meta'))
        throw new Error(`${id} cannot be packaged; use import.meta only as  new URL('FILE', import.meta.url)`);
      // The directory of a checkout's bundles does not exist in the package, so packed.js loads the modules.
      return code.replace(FILE_URL, (whole, _quote, path) =>
        path === 'packed/' ? whole : `new URL(${JSON.stringify(ship(this, resolve(dirname(id), path)))}, import.meta.url)`,
      );
    },
  };
}
