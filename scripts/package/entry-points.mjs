// What users import from the installed package, and the `exports` map that leads there.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { STAND_IN } from './for-bundlers.mjs';

/** These are modules of packages/cli. */
export const ENTRY_POINTS = ['index', 'client', 'concepts', 'driver', 'hashring'];

/** `require` finds these without their endings in a package that has no `exports`. */
const SHORT_PATHS = [
  'package.json',
  'dist/package/main.js',
  'packages/cli/deploy/grafana.json',
  'schemas/*.schema.json',
  'packages/cli/schemas/*.schema.json',
];

const requireEntry = (name) => `// Jest and tsx bring a \`require\` that cannot load ES modules, so this takes that of Node.js.
const { createRequire } = require('node:vm').runInThisContext('process').getBuiltinModule('node:module');
module.exports = createRequire(__filename)('./${name}.js');
`;

export function writeEntryPoints(root, output) {
  for (const name of ENTRY_POINTS) {
    // A linked checkout has no `exports` map, so `reknit/client` is a file in its root. `import` adds no extension.
    if (name !== 'index') writeFileSync(join(root, name), `export * from './dist/package/${name}.js';\n`);
    writeFileSync(join(output, `${name}.cjs`), requireEntry(name));
    writeFileSync(join(output, `${name}.d.ts`), `export * from './types/cli/${name}.js';\n`);
  }
}

/** Bundlers take `module` also for `require`. */
function targetsOf(name) {
  const file = `./dist/package/${name}`;
  const bundled = name === 'index' ? `./dist/package/${STAND_IN}` : `${file}.js`;
  // A .d.cts file beside the modules would do too, but Next.js takes it for code and fails.
  const required = { types: `./dist/package/types/cli/${name}.d.ts`, default: `${file}.cjs` };
  return { module: bundled, require: required, default: `${file}.js` };
}

export const EXPORTS = {
  ...Object.fromEntries(ENTRY_POINTS.map((name) => [name === 'index' ? '.' : `./${name}`, targetsOf(name)])),
  './dist/package': './dist/package/index.js',
  './dist/package/index': './dist/package/index.js',
  ...Object.fromEntries(SHORT_PATHS.map((path) => [`./${path.replace(/\.\w+$/, '')}`, `./${path}`])),
  './*': './*',
};
