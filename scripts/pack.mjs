// Packs what the `reknit` command runs: each program with all its modules into a bundle. packages/cli/src/packed.ts decides at each start
// whether that bundle may run. Does nothing when nothing has changed since the last time.

import { mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { packageFolders } from '../packages/cli/bin/package-folders.mjs';
import { isCurrent } from '../packages/cli/dist/packed.js';
import { lazyHttp } from './package/lazy-http.mjs';

const PROGRAMS = {
  member: 'host/dist/member/index.js',
  agent: 'host/dist/agent/index.js',
  dashboard: 'operations/dist/dashboard/server.js',
  error: 'cli/dist/print-error.js',
  program: 'cli/dist/program.js',
  tasks: 'cli/dist/tasks.js',
};

const packages = fileURLToPath(new URL('../packages/', import.meta.url));
const home = new URL('../packages/cli/dist/packed/', import.meta.url);
const stamp = new URL('stamp.json', home);

/** A module finds what lies beside it from its own place, not from the packed file's. */
const ownPlaces = {
  name: 'own places',
  transform: {
    filter: { code: 'import.meta.url' },
    /** @param {string} code @param {string} id */
    handler(code, id) {
      const place = JSON.stringify(relative(fileURLToPath(home), id));
      return id.startsWith(packages) ? code.replaceAll('import.meta.url', `new URL(${place}, import.meta.url).href`) : undefined;
    },
  },
};

/** Files that are written anew whenever something is compiled, installed, or packed in another way; with the time of each. */
function witnesses() {
  const compiled = packageFolders(join(packages, '..')).flatMap((folder) => {
    const dist = join(packages, '..', folder, 'dist');
    return readdirSync(dist)
      .filter((file) => file.startsWith('.tsbuildinfo'))
      .map((file) => join(dist, file));
  });
  const files = [...compiled, join(packages, '../node_modules/.package-lock.json'), fileURLToPath(import.meta.url)];
  return Object.fromEntries(files.map((file) => [relative(fileURLToPath(home), file), statSync(file).mtimeMs]));
}

/** Whoever starts right now reads the old file or the new one whole. Two builds may run at once, so each has its own draft. */
function replace({ fileName, code }) {
  const file = fileURLToPath(new URL(fileName, home));
  const draft = `${file}.${process.pid}.new`;
  writeFileSync(draft, code);
  renameSync(draft, file);
}

if (!isCurrent(home)) {
  const seen = witnesses();
  mkdirSync(home, { recursive: true });
  rmSync(stamp, { force: true });
  for (const [name, entry] of Object.entries(PROGRAMS)) {
    const { output } = await build({
      input: join(packages, entry),
      platform: 'node',
      // The first has a binary beside it. The others are loaded only when a certificate is issued.
      external: ['lmdb', '@peculiar/x509', 'reflect-metadata'],
      plugins: [ownPlaces, lazyHttp],
      // A dynamic import gets a file of its own, as in the installed package. A command then parses only what it uses.
      // The pass that removes dead code would take a third of the time, and save 1 % of the size.
      output: { entryFileNames: `${name}.js`, format: 'esm', comments: false, charset: 'ascii', minify: false },
      write: false,
      logLevel: 'warn',
      // Cycles through the index of a package only keep some chunks from being merged.
      checks: { ineffectiveChunkOptimization: false },
    });
    // Other files are named by their content. Those of earlier builds stay, because a running program may still load one.
    for (const chunk of output.filter(({ isEntry }) => !isEntry)) replace(chunk);
    replace(output.find(({ isEntry }) => isEntry));
  }
  replace({ fileName: 'stamp.json', code: JSON.stringify(seen, null, 2) });
}
