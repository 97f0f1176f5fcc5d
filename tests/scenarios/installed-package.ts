// What must hold for the package however it was installed, and the means to install it in a scratch directory.

import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { packageFolders } from '../../packages/cli/bin/package-folders.mjs';
import { registryEnvironment } from '../support/environment.js';
import { scratchDirectory } from '../support/scratch.js';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const INSTALLED_MB_MAX = 40;
const QUIET = ['--no-audit', '--no-fund', '--prefer-offline'];

export const scratch = scratchDirectory();

/** The variables that `npm run` sets would point a nested npm at this repository. */
const env = {
  ...Object.fromEntries(
    Object.entries(registryEnvironment()).filter(([name]) => !/^npm_(?!config_(registry|cache)$)/.test(name)),
  ),
  XDG_STATE_HOME: join(scratch, 'state'),
  GIT_SSL_CAINFO: join(scratch, 'ca.pem'),
};

export async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)(command, args, { cwd, env })).stdout;
  } catch (error) {
    throw new Error(`${error}\n${(error as { stdout?: string }).stdout}`);
  }
}

export async function install(project: string, ...args: string[]): Promise<void> {
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  await run(project, 'npm', 'install', ...QUIET, ...args);
}

export async function packAndInstall(clone: string, project: string): Promise<void> {
  await run(scratch, 'git', 'clone', '--quiet', ROOT, clone);
  await run(clone, 'git', 'remote', 'set-url', 'origin', 'https://user:token@git.example/team/reknit.git');
  await run(clone, 'npm', 'ci', '--ignore-scripts', ...QUIET);
  const tarball = (await run(clone, 'npm', 'pack', '--silent')).trim();
  await install(project, '--ignore-scripts', join(clone, tarball));
}

/** Installs what is built here. `npm pack` rewrites package.json for a moment, which would disturb other tests, so it runs in a copy. */
export async function installBuild(project: string, ...others: string[]): Promise<void> {
  const copy = join(scratch, 'checkout');
  const listing = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: ROOT });
  const built = packageFolders(ROOT).flatMap((home) => [`${home}/dist`, `${home}/node_modules`]);
  const paths = [...`${listing}`.trimEnd().split('\n'), ...built, 'node_modules'].filter((path) => existsSync(join(ROOT, path)));
  mkdirSync(copy);
  // This format keeps the exact times of the files, by which the build knows that it is current.
  const words = ['-o', 'pipefail', '-c', 'tar -c --format=posix -T - | tar -xC "$0"', copy];
  execFileSync('bash', words, { cwd: ROOT, input: paths.join('\n') });
  await install(project, '--ignore-scripts', join(copy, (await run(copy, 'npm', 'pack', '--silent')).trim()), ...others);
}

/** These tools have 300 packages, which not every `npm ci` should have to install. */
async function installTools(): Promise<void> {
  cpSync(join(ROOT, 'tests/e2e/tools'), join(scratch, 'tools'), { recursive: true });
  await run(join(scratch, 'tools'), 'npm', 'ci', '--ignore-scripts', ...QUIET);
}

export const tool = (name: string): string => join(scratch, 'tools/node_modules/.bin', name);

export const FIRST_ANSWER = `
startCluster({ nodes: 1 }).then(async (cluster) => {
  await cluster.client().kv.put({ key: 'k', value: 'v' });
  const { kvs } = await cluster.client().kv.range({ key: 'k' });
  console.log(JSON.stringify({ keys: kvs.length, ms: Math.round(performance.now()) }));
  await cluster.stop();
});`;
export const IMPORT = "import { startCluster } from 'reknit';";

export async function compile(project: string, module: string, moduleResolution: string, files: string[]): Promise<void> {
  const typeRoots = [join(ROOT, 'node_modules/@types')];
  const compilerOptions = { module, moduleResolution, target: 'es2022', strict: true, typeRoots, outDir: moduleResolution };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  await run(project, join(ROOT, 'node_modules/.bin/tsc'));
}

export function testInstalledPackage(source: string, project: string, installPackage: () => Promise<void>): void {
  beforeAll(async () => {
    const installs = [installPackage(), installTools()];
    await Promise.allSettled(installs);
    await Promise.all(installs);
  }, 900_000);

  test('it is small, and answers through import, require and npx', async () => {
    writeFileSync(join(project, 'first.mjs'), IMPORT + FIRST_ANSWER);
    writeFileSync(join(project, 'first.cjs'), `const { startCluster } = require('reknit');${FIRST_ANSWER}`);
    const imported = JSON.parse(await run(project, process.execPath, 'first.mjs'));
    const required = JSON.parse(await run(project, process.execPath, 'first.cjs'));
    expect([imported.keys, required.keys]).toEqual([1, 1]);
    expect(await run(project, 'npx', '--no', '--', 'reknit', '--version')).toMatch(/^\d+\.\d+\.\d+\n$/);

    const megabytes = Number.parseInt(await run(project, 'du', '-sm', 'node_modules'), 10);
    const packages = Object.keys(JSON.parse(readFileSync(join(project, 'node_modules/.package-lock.json'), 'utf8')).packages);
    console.log(`${source}: ${megabytes} MB in ${packages.length} packages; the first answer after ${imported.ms} ms`);
    expect(megabytes).toBeLessThanOrEqual(INSTALLED_MB_MAX);
    expect(packages.filter((name) => /typescript|opentelemetry/.test(name))).toEqual([]);
    expect(readdirSync(join(project, 'node_modules/reknit'))).toContain('LICENSE');
  });

  test('it works under Jest with fake timers, and under tsx in a .cts file', async () => {
    const body = `const cluster = await startCluster({ nodes: 1 });
      await cluster.client().put('k', new Uint8Array([118]));
      const client = createClient({ endpoints: cluster.endpoints });
      const value = await client.get('k');
      client.close();
      await cluster.stop();`;
    writeFileSync(
      join(project, 'jest.test.js'),
      `const { startCluster } = require('reknit');
      const { createClient } = require('reknit/client');
      jest.useFakeTimers();
      test('a put', async () => { ${body} expect(value).toBe('v'); }, 120_000);`,
    );
    await run(project, tool('jest'), 'jest.test.js');
    const imports = `${IMPORT} import { createClient } from 'reknit/client';`;
    writeFileSync(join(project, 'tsx.cts'), `${imports} (async () => { ${body} console.log(value); })();`);
    expect(await run(project, tool('tsx'), 'tsx.cts')).toBe('v\n');
  });

  test("the README's example compiles and runs", async () => {
    const blocks = [...readFileSync(join(project, 'node_modules/reknit/README.md'), 'utf8').matchAll(/^```ts\n(.*?)^```/gms)].map(
      ([, code]) => code,
    );
    writeFileSync(join(project, 'example.mts'), blocks.find((code) => code.includes('startCluster'))!);
    await compile(project, 'nodenext', 'nodenext', ['example.mts']);
    expect(await run(project, process.execPath, 'nodenext/example.mjs')).not.toBe('');
  });
}
