// Lets bundlers and the file tracers of frameworks work with `reknit`.
//
// A member needs native modules, and starts threads and programs from the files of its package, so it cannot run from a bundle.
// Bundlers therefore get a small module in its place, which loads the installed package when the program starts.
import { readFileSync } from 'node:fs';

/** The `module` condition of `exports` leads here. Only bundlers use that condition. */
export const STAND_IN = 'index.bundled.mjs';

/** Each way to name the bundle's place is missing or wrong in some output format, and no bundler follows this `require`. */
const standIn = (
  names,
) => `// A bundler takes this module instead of Reknit, whose native modules and threads need the installed package.
const { createRequire } = process.getBuiltinModule('node:module');

function loadInstalled() {
  for (const place of [() => __filename, () => import.meta.url, () => process.argv[1]]) {
    let load;
    try {
      load = createRequire(place());
      load.resolve('reknit');
    } catch {
      continue;
    }
    return load('reknit');
  }
  throw new Error(
    "reknit cannot run from a bundle alone, because a member needs native modules and threads. Install reknit beside the bundle " +
      "(in Next.js, set serverExternalPackages: ['reknit']), or import only from 'reknit/client'.",
  );
}

export const { ${names.join(', ')} } = loadInstalled();
`;

const HINTS = 'traced-files.cjs';
/** These work with every version of Node.js. Each package of a platform has one or two of them. */
const LMDB_BINARIES = ['node.napi.node', 'node.napi.glibc.node', 'node.napi.musl.node'];

/** lmdb computes the path of its binary, so a tracer would leave that out of a standalone build. */
function hints() {
  const { optionalDependencies } = JSON.parse(readFileSync(new URL('package.json', import.meta.resolve('lmdb')), 'utf8'));
  const files = Object.keys(optionalDependencies).flatMap((name) => [name, ...LMDB_BINARIES.map((file) => `${name}/${file}`)]);
  const lines = files.map((file) => `try { require('${file}'); } catch {}`);
  return ['// This never runs. It names the files that a tracer, such as that of Next.js, must copy.', ...lines, ''].join('\n');
}

/** This is a plugin of rolldown. */
export const forBundlers = {
  name: 'for bundlers',
  generateBundle(_options, bundle) {
    const index = bundle['index.js'];
    index.code += `// Only tracers follow this.\nvoid (() => import('./${HINTS}'));\n`;
    this.emitFile({ type: 'asset', fileName: HINTS, source: hints() });
    this.emitFile({ type: 'asset', fileName: STAND_IN, source: standIn(index.exports) });
  },
};
