// Builds the two sites for browsers with Vite: packages/NAME/src/index.html becomes packages/NAME/dist/site, a flat directory of
// index.html, app.js, app.css and images. A site is skipped if none of the files that went into it has changed.
import { existsSync, globSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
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

const sourceOfLines = (lines) => `${JSON.stringify(lines.join('\n'))}.split('\\n')`;

/** A list of all codes and a list of all texts compress better than pairs of them. */
const codesApart = {
  name: 'codes apart',
  async load(id) {
    if (!id.endsWith('/base/src/codes/texts.ts')) return undefined;
    const { runnerImport } = await import('vite');
    const { TEXTS } = (await runnerImport(id)).module;
    const codes = Object.keys(TEXTS).sort();
    return `const texts = ${sourceOfLines(codes.map((code) => TEXTS[code]))};
      export const TEXTS = Object.fromEntries(${sourceOfLines(codes)}.map((code, at) => [code, texts[at]]));`;
  },
};

/**
 * The English texts list all codes and the names of their values already. Listing them again for the Chinese ones would take a
 * fifteenth of the dashboard, so those go by position: `{0}` is the first placeholder of the English text.
 */
const codesOnce = {
  name: 'codes once',
  async load(id) {
    if (!id.endsWith('/text/chinese-codes.ts')) return undefined;
    const { runnerImport } = await import('vite');
    const { CHINESE_CODES } = (await runnerImport(id)).module;
    const { TEXTS } = (await runnerImport(join(root, 'packages/base/src/codes/texts.ts'))).module;
    const placeholder = /\{\w+\}/g;
    const texts = Object.keys(TEXTS)
      .sort()
      .map((code) => CHINESE_CODES[code].replace(placeholder, (name) => `{${TEXTS[code].match(placeholder).indexOf(name)}}`));
    return `import { TEXTS } from '@reknit/base/codes';
      const texts = ${sourceOfLines(texts)};
      const named = (code, text) => text.replace(${placeholder}, (at) => TEXTS[code].match(${placeholder})[at.slice(1, -1)]);
      export const CHINESE_CODES = Object.fromEntries(Object.keys(TEXTS).sort().map((code, at) => [code, named(code, texts[at])]));`;
  },
};

/** The size and time of all that goes into a site. `modules` are those of its last build. */
function describeInputs(name, modules) {
  const home = join('packages', name, 'src');
  const own = readdirSync(join(root, home), { recursive: true, encoding: 'utf8' }).map((file) => join(home, file));
  // The texts of the codes are read by a plugin, so they are not among the modules.
  const texts = globSync('packages/base/src/{codes/texts,generated}/*', { cwd: root });
  return [
    ...own.sort(),
    ...texts.sort(),
    ...modules,
    'packages/dashboard/src/tokens.css',
    'scripts/package/sites.mjs',
    'package-lock.json',
  ]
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
  const fresh = `${site}-${process.pid}`;
  const { output } = await build({
    configFile: false,
    root: join(root, 'packages', name, 'src'),
    base: './',
    logLevel: 'warn',
    plugins: [classicScript, codesApart, codesOnce],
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
          format: 'iife',
          entryFileNames: 'app.js',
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
