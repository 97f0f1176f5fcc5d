// Lets Node.js load the tests itself, with the compiled packages in place of their sources. vitest's own loader transforms every
// file in its main process, and turns each imported name into a getter, which slows simulations down.
import { existsSync } from 'node:fs';
import { enableCompileCache, registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';

/** The two web pages are bundled, not compiled. */
const SOURCE = /(\/packages\/(?!dashboard|lab)(?:[^/]+\/)?[^/]+)\/src\/(.+)\.[jt]s$/;
const COMPILED = /\/(dist|node_modules)\//;

enableCompileCache(fileURLToPath(new URL('../../tmp/compile-cache', import.meta.url)));

registerHooks({
  resolve(name, context, next) {
    const { parentURL } = context;
    if (!name.startsWith('.') || parentURL === undefined || COMPILED.test(parentURL)) return next(name, context);
    const url = new URL(name, parentURL);
    if (SOURCE.test(url.href)) return { url: url.href.replace(SOURCE, '$1/dist/$2.js'), shortCircuit: true };
    return next(existsSync(url) ? name : name.replace(/\.js$/, '.ts'), context);
  },
});
