// Copies the declaration files that the library's entry points reach, and turns imports of workspace packages into relative ones.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { packageFolders } from '../../packages/cli/bin/package-folders.mjs';
import { ENTRY_POINTS } from './entry-points.mjs';
import { relativePath } from './paths.mjs';

const IMPORT = /^((?:import|export|\}).*\bfrom |import )(['"])([^'"]+)\2|(\bimport\()(['"])([^'"]+)\5/gm;
const REFERENCES =
  '/// <reference types="node" />\n/// <reference lib="esnext.disposable" />\n/// <reference lib="es2024.promise" />\n';

export function copyTypes(root, output) {
  const packages = join(root, 'packages');
  const entries = ENTRY_POINTS.map((name) => join(packages, `cli/dist/${name}.d.ts`));
  const copyOf = (file) => join(output, relativePath(packages, file).replace('/dist/', '/'));
  // The loop also visits the files that are added while it runs.
  const files = new Set(entries);
  for (const file of files) {
    const text = readFileSync(file, 'utf8').replace(IMPORT, (whole, from, _quote, named, call, _other, called) => {
      const target = declarationOf(named ?? called, file, root);
      if (target === undefined) return whole;
      files.add(target);
      return `${from ?? call}'./${relativePath(dirname(copyOf(file)), copyOf(target)).replace(/\.d\.ts$/, '.js')}'`;
    });
    mkdirSync(dirname(copyOf(file)), { recursive: true });
    writeFileSync(copyOf(file), (entries.includes(file) ? REFERENCES : '') + text.replace(/^\/\/# sourceMappingURL=.*$/m, ''));
  }
  // With `module: node16`, TypeScript lets a CommonJS file import only CommonJS declarations. An ES module may import both kinds.
  writeFileSync(join(output, 'package.json'), '{ "type": "commonjs" }\n');
}

/** Returns undefined for a module of Node.js. */
function declarationOf(specifier, importer, root) {
  if (specifier.startsWith('node:')) return undefined;
  if (specifier.startsWith('.')) return join(dirname(importer), specifier.replace(/\.js$/, '.d.ts'));
  const [, name, subpath = ''] = /^@reknit\/([^/]+)(\/.+)?$/.exec(specifier) ?? [];
  if (name === undefined)
    throw new Error(`${importer} exposes types of "${specifier}", which users do not install; declare the type in our own code`);
  const home = join(
    root,
    packageFolders(root).find((folder) => folder.endsWith(`/${name}`)),
  );
  const { exports } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  return join(home, exports[`.${subpath}`].default.replace(/\.js$/, '.d.ts'));
}
