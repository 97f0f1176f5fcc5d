import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { build } from 'rolldown';
import { describe, expect, test } from 'vitest';
import { startCluster } from '../../packages/cli/src/index.js';
import { CHAPTERS, fenced, runPrograms } from '../../scripts/guide-docs.mjs';
import {
  compile,
  FIRST_ANSWER,
  IMPORT,
  packAndInstall,
  run,
  scratch,
  testInstalledPackage,
  tool,
} from '../scenarios/installed-package.js';
import { launchBrowser, openPage } from '../support/browser.js';
import { deadLinksIn } from '../support/links.js';
import { installOneHost } from '../support/machines/one-host.js';
import { canHaveMachines } from '../support/machines/site.js';
import { freePortBlock, freePorts } from '../support/ports.js';
import { packagesImportedBy, releasedPrograms } from '../support/released-programs.js';
import { followTutorial } from '../support/tutorial.js';

const clone = join(scratch, 'clone');
const project = join(scratch, 'from a tarball');

const reknit = (project: string, ...args: string[]) => run(project, join(project, 'node_modules/.bin/reknit'), ...args);

testInstalledPackage('a tarball', project, () => packAndInstall(clone, project));

test('the entry points of a built checkout resolve through a link', async () => {
  const project = join(scratch, 'linked');
  mkdirSync(join(project, 'node_modules'), { recursive: true });
  symlinkSync(clone, join(project, 'node_modules/reknit'));
  const code = `import 'reknit/concepts'; import 'reknit/driver'; import 'reknit/hashring';
    import { createClient } from 'reknit/client'; console.log(typeof createClient);`;
  expect(await run(project, process.execPath, '--input-type=module', '--eval', code)).toBe('function\n');
});

describe('the tarball', () => {
  test('publint and arethetypeswrong find nothing', async () => {
    const tarball = join(clone, readdirSync(clone).find((name) => name.endsWith('.tgz'))!);
    await run(scratch, tool('publint'), '--strict', tarball);
    await run(scratch, tool('attw'), tarball, '--entrypoints', '.', 'client', 'concepts', 'driver', 'hashring');
  });

  test('its types work with node16 and bundler', async () => {
    const code = `${IMPORT}${FIRST_ANSWER}\n// @ts-expect-error\nexport const wrong = () => startCluster({ nodes: 'three' });`;
    for (const file of ['typed.cts', 'typed.mts']) writeFileSync(join(project, file), code);
    await compile(project, 'node16', 'node16', ['typed.cts', 'typed.mts']);
    await compile(project, 'esnext', 'bundler', ['typed.mts']);
  });

  test('programs that were written against earlier releases still compile, for all five entry points', async () => {
    const programs = releasedPrograms();
    expect(new Set(programs.flatMap(({ code }) => packagesImportedBy(code))).size).toBe(5);
    for (const { file, code } of programs) writeFileSync(join(project, file), code);
    const files = programs.map(({ file }) => file);
    await compile(project, 'nodenext', 'nodenext', files);
  });

  test('reknit/driver has types, and resolves through import and require beside the paths inside the package', async () => {
    const code = `import { defineKind, type FieldSchema } from 'reknit/driver';
      const size: FieldSchema<number> = { '~standard': { validate: () => ({ value: 3 }) } };
      const kind = defineKind({ fields: { size }, process: ({ size }) => ({ command: size.toFixed(1) }) });
      // @ts-expect-error
      defineKind({ fields: { size }, process: ({ size }) => ({ command: size }) });
      console.log(kind.process({ size: 3 }, { name: '', directory: '' }).command);`;
    for (const file of ['kind.cts', 'kind.mts']) writeFileSync(join(project, file), code);
    await compile(project, 'esnext', 'bundler', ['kind.mts']);
    await compile(project, 'node16', 'node16', ['kind.cts', 'kind.mts']);
    for (const file of ['kind.cjs', 'kind.mjs']) expect(await run(project, process.execPath, `node16/${file}`)).toBe('3.0\n');

    const { resolve } = createRequire(join(project, 'package.json'));
    const paths = [
      'package',
      'package.json',
      'dist/package',
      'dist/package/main',
      'dist/package/main.js',
      'schemas/reknit.schema.json',
      'packages/cli/schemas/apply.schema',
      'packages/cli/deploy/grafana',
      'containers/chart/values.schema.json',
    ];
    for (const path of [...paths, 'packages/cli/bin/reknit.mjs', 'packages/cli/schemas/reknit.schema', 'docs/drivers.md'])
      expect(resolve(`reknit/${path}`)).toContain(`node_modules/reknit/${path}`);
  });

  test('reknit/hashring and reknit/client have types, and resolve through import and require', async () => {
    const code = `import { EtcdError } from 'reknit';
      import { EtcdError as ClientError } from 'reknit/client';
      import { HashRing, Ring, shardOf } from 'reknit/hashring';
      // @ts-expect-error
      export const wrong = () => shardOf('key', 'many');
      console.log(new Ring([{ id: 'a' }]).locate('key'), new HashRing('b:1').get('key'), EtcdError === ClientError);`;
    for (const file of ['parts.cts', 'parts.mts']) writeFileSync(join(project, file), code);
    await compile(project, 'esnext', 'bundler', ['parts.mts']);
    await compile(project, 'node16', 'node16', ['parts.cts', 'parts.mts']);
    for (const file of ['parts.cjs', 'parts.mjs'])
      expect(await run(project, process.execPath, `node16/${file}`)).toBe('a b:1 true\n');
  });

  test.each(['esm', 'cjs'] as const)('a program with reknit/client becomes one %s file that needs no package', async (format) => {
    const input = join(project, 'app.mjs');
    const file = join(scratch, format === 'esm' ? 'app.mjs' : 'app.cjs');
    const code = `import { createClient } from 'reknit/client';
      const client = createClient({ endpoints: process.argv[2] });
      client.put('format', '${format}').finally(() => client.close());`;
    writeFileSync(input, code);
    const { output } = await build({ input, platform: 'node', treeshake: false, output: { file, format } });
    expect(output[0].moduleIds.filter((id) => id.includes('node_modules/') && !id.includes('node_modules/reknit/'))).toEqual([]);
    await using cluster = await startCluster({ nodes: 1 });
    await run(scratch, process.execPath, file, cluster.endpoints.join());
    expect(await cluster.client().get('format')).toBe(format);
    await cluster.client().delete('format');
    await run(project, tool('esbuild'), input, '--bundle', '--platform=node', `--format=${format}`, `--outfile=${file}`);
    await run(scratch, process.execPath, file, cluster.endpoints.join());
    expect(await cluster.client().get('format')).toBe(format);
  });

  test('the example of a custom driver passes the conformance suite', async () => {
    const example = join(project, 'custom-driver');
    const [port] = await freePorts(1);
    cpSync(join(project, 'node_modules/reknit/examples/custom-driver'), example, { recursive: true });
    cpSync(join(clone, 'node_modules/valibot'), join(example, 'node_modules/valibot'), { recursive: true });
    const file = join(example, 'reknit.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('7811', `${port}`));
    expect(await run(example, process.execPath, '--test-reporter=tap', 'driver.test.mjs')).toContain('# pass 4\n');
  });

  test.skipIf(!canHaveMachines())('it installs itself over ssh on a host without Node.js', () =>
    installOneHost(join(project, 'node_modules/.bin/reknit')),
  );

  test('its lab runs in a browser', async () => {
    const { url } = JSON.parse(await reknit(project, 'lab', '--out', 'lab', '--json'));
    await using browser = await launchBrowser();
    const { page, problems } = await openPage(browser, `${url}#scene=election&t=133`);
    await page.getByText('n1 leads epoch 1').waitFor();
    expect(problems).toEqual([]);
  });

  test("it names git's origin without credentials, and packing leaves the checkout unchanged", async () => {
    const { repository } = JSON.parse(readFileSync(join(project, 'node_modules/reknit/package.json'), 'utf8'));
    expect(repository).toEqual({ type: 'git', url: 'git+https://git.example/team/reknit.git' });
    expect(await run(clone, 'git', 'status', '--porcelain')).toBe('');
  });

  test('its agent serves the dashboard, and the licences of the page are included', async () => {
    await reknit(project, 'up', '--detach', '--nodes', '1', '--data', 'page', '--client-port', String(await freePortBlock()));
    try {
      const { link } = JSON.parse(await reknit(project, 'dashboard', '--json'));
      await using browser = await launchBrowser();
      const { page, problems } = await openPage(browser, link);
      await page.getByRole('heading', { name: 'All is well' }).waitFor();
      expect(await page.evaluate('getComputedStyle(document.querySelector(".frame")).display')).toBe('grid');
      expect(problems).toEqual([]);
    } finally {
      await reknit(project, 'down');
    }
    const licences = readFileSync(join(project, 'node_modules/reknit/dist/package/THIRD-PARTY-LICENSES.txt'), 'utf8');
    for (const library of ['preact', 'uplot']) expect(licences).toMatch(new RegExp(`^${library} [\\d.]+ \\(MIT\\)`, 'm'));
  });

  test('it starts members, an agent and worker threads, and says how to install OpenTelemetry when traces are wanted', async () => {
    const [port] = await freePorts(1);
    const traces = `OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:${port}`;
    await run(project, 'env', traces, 'node_modules/.bin/reknit', 'demo', '--once', '--acts', '1', '--seconds', '2');
    const log = readFileSync(join(project, '.reknit/demo/agent/agent.log'), 'utf8');
    const advised = /npm install((?: @opentelemetry\/[\w@.-]+){4})/.exec(log)![1]!.trim().split(' ');
    await run(project, 'npm', 'install', '--dry-run', '--engine-strict', ...advised);
    await reknit(project, 'simulate', '--seed', '1', '--seeds', '2', '--workers', '2', '--for', '1s', '--html', 'run.html');
    expect(existsSync(join(project, 'run.html'))).toBe(true);
  });
});

describe('the manual in the tarball', () => {
  const installed = (path: string): string => join(project, 'node_modules/reknit', path);

  test('a user who is not root follows the tutorial, and sees what it shows', async () => {
    chmodSync(scratch, 0o755);
    await followTutorial(project);
  });

  test('no page has a dead link', () => {
    expect(existsSync(installed('docs/runbooks/crash.md'))).toBe(true);
    expect(deadLinksIn(installed('.'))).toEqual([]);
  });

  test('every page and schema that a help text names is there', () => {
    const paths = readFileSync(installed('docs/reference/commands.md'), 'utf8').match(
      /\b(?:docs|schemas)\/[\w./-]+\.(?:md|json)/g,
    )!;
    expect(paths.filter((path) => !existsSync(installed(path)))).toEqual([]);
  });

  test('the programs of the guide print what their chapters show', async () => {
    const outputs = await runPrograms(installed('examples/guide'));
    for (const chapter of CHAPTERS)
      expect(readFileSync(installed(`docs/guide/${chapter}.md`), 'utf8')).toContain(fenced('text', outputs[chapter]));
  });

  test.each(['embedded-cluster', 'processes'])('a copy of the example %s passes its tests', async (name) => {
    cpSync(installed(`examples/${name}`), join(project, name), { recursive: true });
    const file = join(project, name, 'reknit.yaml');
    if (existsSync(file)) writeFileSync(file, readFileSync(file, 'utf8').replace('7801', `[${await freePorts(3)}]`));
    expect(await run(join(project, name), process.execPath, '--test', '--test-reporter=tap')).toMatch(/^# pass [1-9]/m);
  });

  test('the example web-stack has the folders that its programs write to', () => {
    expect(readdirSync(installed('examples/web-stack/var'))).toEqual(['app', 'nginx', 'postgres', 'redis']);
  });
});
