// A thread is a program of its own, which plain Node must be able to read: tests that run sources get it as one file, made from them.
// Understands what the sources say: `new URL('NAME-thread.js', import.meta.url)`, and the same for module-main.js and place-program.js.
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import type { Plugin } from 'vitest/config';

const PROGRAM = /new URL\('([\w-]+-thread|module-main|place-program)\.js', import\.meta\.url\)/;

export const threadsFromSources: Plugin = {
  name: 'threads from sources',
  enforce: 'pre',
  // The thread's file is made anew for each run.
  configureVitest: (context) =>
    context.defineCacheKeyGenerator(({ sourceCode }) => (PROGRAM.test(sourceCode) ? false : undefined)),
  async transform(code, id) {
    const [whole, name] = PROGRAM.exec(code) ?? [];
    if (whole === undefined || !/\/packages\/(drivers\/\w+|store\/etcd-snapshot|host)\/src\//.test(id)) return undefined;
    const file = join(tmpdir(), `reknit-threads-${process.pid}`, `${name}.mjs`);
    await build({
      input: join(dirname(id), `${name}.ts`),
      platform: 'node',
      transform: { target: 'node26' },
      resolve: { conditionNames: ['source', 'node', 'import'] },
      output: { file, format: 'esm', codeSplitting: false },
      logLevel: 'silent',
    });
    return code.replace(whole, `new URL(${JSON.stringify(pathToFileURL(file).href)})`);
  },
};
