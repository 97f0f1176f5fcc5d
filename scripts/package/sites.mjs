// Builds the two sites for browsers with Vite: packages/NAME/src/index.html becomes packages/NAME/dist/site, a flat directory of
// index.html, scripts, app.css and images. A site is skipped if none of the files that went into it has changed.
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const SITES = ['dashboard', 'lab'];

const root = fileURLToPath(new URL('../..', import.meta.url));
const stampOf = (name) => join(root, 'packages', name, 'dist/site.json');
const readStamp = (name) => (existsSync(stampOf(name)) ? JSON.parse(readFileSync(stampOf(name), 'utf8')) : undefined);

/** Browsers refuse modules and `crossorigin` on a page that is opened as a file. */
const classicScript = {
  name: 'classic script',
  transformIndexHtml: { order: 'post', handler: (html) => html.replace('type="module"', 'defer').replaceAll(' crossorigin', '') },
};

/** The size and time of all that goes into a site. `modules` are those of its last build. */
function describeInputs(name, modules) {
  const home = join('packages', name, 'src');
  const own = readdirSync(join(root, home), { recursive: true, encoding: 'utf8' }).map((file) => join(home, file));
  return [...own.sort(), ...modules, 'packages/dashboard/src/tokens.css', 'scripts/package/sites.mjs', 'package-lock.json']
    .map((file) => {
      const stat = statSync(join(root, file), { throwIfNoEntry: false });
      return `${file} ${stat?.size} ${stat?.mtimeMs}`;
    })
    .join('\n');
}

async function buildSite(name) {
  const site = join(root, 'packages', name, 'dist/site');
  const stamp = readStamp(name);
  if (existsSync(site) && stamp !== undefined && stamp.inputs === describeInputs(name, stamp.modules)) return;
  const { build } = await import('vite');
  const isOpenedAsFile = name === 'lab';
  const fresh = `${site}-${process.pid}`;
  const { output } = await build({
    configFile: false,
    root: join(root, 'packages', name, 'src'),
    base: './',
    logLevel: 'warn',
    plugins: isOpenedAsFile ? [classicScript] : [],
    resolve: { conditions: ['source', 'browser', 'module'] },
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact', development: false } },
    build: {
      outDir: fresh,
      emptyOutDir: true,
      // The content security policy allows no `data:` addresses.
      assetsInlineLimit: 0,
      // The lab holds the whole recovery engine, and a page that is opened as a file cannot load further chunks.
      chunkSizeWarningLimit: 1200,
      cssCodeSplit: false,
      modulePreload: false,
      rolldownOptions: {
        // A busy machine is no reason for a warning.
        checks: { bundlerTimings: false },
        output: {
          format: isOpenedAsFile ? 'iife' : 'esm',
          entryFileNames: 'app.js',
          chunkFileNames: '[name].js',
          assetFileNames: ({ names }) => (names[0]?.endsWith('.css') ? 'app.css' : '[name][extname]'),
        },
      },
    },
  });
  rmSync(site, { recursive: true, force: true });
  renameSync(fresh, site);
  const modules = output.flatMap((chunk) => chunk.moduleIds?.filter(isAbsolute) ?? []).map((id) => relative(root, id));
  writeFileSync(stampOf(name), JSON.stringify({ modules, inputs: describeInputs(name, modules) }));
}

/** @returns the paths of all modules in the sites */
export async function buildSites() {
  for (const name of SITES) await buildSite(name);
  return SITES.flatMap((name) => readStamp(name).modules.map((file) => join(root, file)));
}
