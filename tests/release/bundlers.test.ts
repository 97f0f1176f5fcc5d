// Builds and runs small apps with the installed package, in each tool that docs/library.md names.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type LocalCluster, startCluster } from '../../packages/cli/src/index.js';
import { installBuild, ROOT, run, scratch } from '../scenarios/installed-package.js';
import { freePorts } from '../support/ports.js';

const TOOLS = ['esbuild@0.28.2', 'next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1', 'vite@8.4.6', 'webpack@5.114.6'];
const POLL = { timeout: 180_000, interval: 500 };

const project = join(scratch, 'project');
/** No `node_modules` lies above this directory. */
const elsewhere = join(scratch, 'elsewhere');
let cluster: LocalCluster;

/** The snapshot needs a thread, and the error comes from another copy of the client if that is bundled. */
const WITH_MEMBER = `import { startCluster } from 'reknit';
import { EtcdError } from 'reknit/client';
startCluster({ nodes: 1, storage: 'disk' }).then(async (cluster) => {
  const client = cluster.client();
  const error = await client.withLock('job', () => client.lock('job', { timeoutMs: 2000 }).catch((error) => error));
  let bytes = 0;
  for await (const chunk of client.snapshot()) bytes += chunk.length;
  console.log(error instanceof EtcdError, error.reason, bytes > 0);
  await cluster.stop();
});`;
const WITH_CLIENT = `import { createClient } from 'reknit/client';
const client = createClient({ endpoints: process.argv[2] });
client.withLock('job', () => console.log('held')).finally(client.close);`;

function write(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text);
}

beforeAll(async () => {
  await installBuild(project);
  await run(project, 'npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', '--ignore-scripts', ...TOOLS);
  write('member.mjs', WITH_MEMBER);
  write('client.mjs', WITH_CLIENT);
  mkdirSync(elsewhere);
  cluster = await startCluster({ nodes: 1 });
}, 900_000);
afterAll(() => cluster?.stop());

const node = (cwd: string, ...words: string[]): Promise<string> => run(cwd, process.execPath, ...words);

/** Each is a script that bundles `input` into `out/${name}`, and prints the warnings. */
const esbuild = (options: object): string => `const { buildSync } = await import('esbuild');
  const common = { entryPoints: [input], outfile: 'out/' + name, bundle: true, platform: 'node' };
  for (const { text } of buildSync({ ...common, ...${JSON.stringify(options)} }).warnings) console.log(text);`;
const webpack = (module: boolean): string => `const { default: webpack } = await import('webpack');
  const output = { path: process.cwd() + '/out', filename: name, module: ${module} };
  webpack({ mode: 'production', target: 'node26', entry: './' + input, output, experiments: { outputModule: ${module} } },
    (error, stats) => process.stdout.write(String(error ?? [...stats.compilation.errors, ...stats.compilation.warnings])));`;
const vite = (ssr: object): string => `const { build } = await import('vite');
  console.warn = console.log;
  await build({ logLevel: 'warn', ssr: ${JSON.stringify(ssr)},
    build: { ssr: input, outDir: 'out', rolldownOptions: { checks: { bundlerTimings: false }, output: { entryFileNames: name } } } });`;

async function bundle(script: string, input: string, name: string): Promise<string> {
  write('build.mjs', `const [input, name] = process.argv.slice(2);\n${script}`);
  expect(await node(project, 'build.mjs', input, name)).toBe('');
  return join(project, 'out', name);
}

function deployAlone(file: string, name: string): string {
  cpSync(file, join(elsewhere, name));
  return join(elsewhere, name);
}

describe.each([
  { tool: 'esbuild', name: 'app.mjs', script: esbuild({ format: 'esm' }), bundlesClient: true },
  { tool: 'esbuild', name: 'app.cjs', script: esbuild({ format: 'cjs' }), bundlesClient: true },
  { tool: 'esbuild with --external', name: 'app.cjs', script: esbuild({ external: ['reknit'] }), bundlesClient: false },
  { tool: 'webpack', name: 'app.mjs', script: webpack(true), bundlesClient: true },
  { tool: 'webpack', name: 'app.cjs', script: webpack(false), bundlesClient: true },
  { tool: 'Vite', name: 'app.mjs', script: vite({}), bundlesClient: false },
  { tool: 'Vite with noExternal', name: 'app.mjs', script: vite({ noExternal: true }), bundlesClient: true },
])('$tool builds $name', ({ name, script, bundlesClient }) => {
  test('with a member, which runs from any working directory', async () => {
    expect(await node(elsewhere, await bundle(script, 'member.mjs', name))).toBe('true timeout true\n');
  });

  test('with reknit/client, which takes a lock', async () => {
    const file = await bundle(script, 'client.mjs', name);
    expect(await node(elsewhere, bundlesClient ? deployAlone(file, name) : file, cluster.endpoints.join())).toBe('held\n');
  });
});

test('a bundle with a member says what it needs if the package is missing', async () => {
  const file = deployAlone(await bundle(esbuild({ format: 'cjs' }), 'member.mjs', 'app.cjs'), 'app.cjs');
  await expect(node(elsewhere, file)).rejects.toThrow('Error: reknit cannot run from a bundle alone');
});

describe("the manual's app for Next.js", () => {
  const next = join(project, 'node_modules/next/dist/bin/next');
  const build = (...flags: string[]): Promise<string> =>
    run(project, 'env', 'NEXT_TELEMETRY_DISABLED=1', process.execPath, next, 'build', ...flags);

  beforeAll(() => {
    const page = readFileSync(join(ROOT, 'docs/library.md'), 'utf8');
    for (const [, path, code] of page.matchAll(/^```js\n\/\/ (\S+)\n(.*?)^```/gms)) write(path, code);
    write(
      'app/remote/route.js',
      `import { createClient } from 'reknit/client';
      export const GET = async () => Response.json(await (globalThis.remote ??= createClient()).withLock('job', () => 'held'));`,
    );
  });

  /** Returns a function that fetches a route. Its member begins with no data. */
  async function serve(cwd: string, ...words: string[]): Promise<(path: string) => Promise<unknown>> {
    const [web, peer, client] = await freePorts(3);
    const env = {
      ...{ PATH: process.env.PATH, NEXT_TELEMETRY_DISABLED: '1', HOSTNAME: '127.0.0.1', PORT: `${web}` },
      ...{ NAME: 'a', PEERS: `{"a":"127.0.0.1:${peer}"}`, ADDRESS: `127.0.0.1:${client}`, SECRET: 'the secret of this test' },
      ...{ DATA: join(scratch, `data-${peer}`), ETCDCTL_ENDPOINTS: cluster.endpoints.join() },
    };
    const server = spawn(process.execPath, words, { cwd, env, detached: true, stdio: ['ignore', 'ignore', 'inherit'] });
    const closed = once(server, 'close');
    onTestFinished(async () => {
      if (server.exitCode === null) process.kill(-server.pid, 'SIGKILL');
      await closed;
    });
    const get = async (path: string): Promise<unknown> => (await fetch(`http://127.0.0.1:${web}${path}`)).json();
    await expect.poll(() => get('/remote'), POLL).toBe('held');
    return get;
  }

  test.each(['--turbopack', '--webpack'])('built with %s runs from a copy of its standalone output', async (flag) => {
    await build(flag);
    const copy = join(elsewhere, flag);
    cpSync(join(project, '.next/standalone'), copy, { recursive: true, verbatimSymlinks: true });
    const get = await serve(copy, 'server.js');
    expect([await get('/visits'), await get('/visits')]).toEqual([{ visits: 1 }, { visits: 2 }]);
    for (const file of ['host-member-copy-thread.js', 'host-auth-password-thread.js', 'host-backup-backup-program.js'])
      expect(existsSync(join(copy, 'node_modules/reknit/dist/package', file)), file).toBe(true);
  });

  test('keeps its member when next dev reloads an edited module', async () => {
    const get = await serve(project, next, 'dev', '--hostname', '127.0.0.1');
    expect(await get('/visits')).toEqual({ visits: 1 });
    const edit = (path: string, change: (code: string) => string): void =>
      write(path, change(readFileSync(join(project, path), 'utf8')));
    edit('store.js', (code) => `${code}\nexport const edited = true;`);
    edit('app/visits/route.js', (code) => code.replace('{ store }', '{ edited, store }').replace('{ visits', '{ edited, visits'));
    await expect.poll(() => get('/visits'), POLL).toEqual({ edited: true, visits: expect.toSatisfy((count) => count > 1) });
  });
});
