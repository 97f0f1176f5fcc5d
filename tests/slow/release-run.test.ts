// Runs scripts/test-release.mjs on a small project with a file in each tier.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../support/scratch.js';

const SCRIPT = fileURLToPath(new URL('../../scripts/test-release.mjs', import.meta.url));
const [QUICK, GATE, RELEASE, SYSTEMD] = ['packages/shop/test/a', 'tests/e2e/b', 'tests/release/c', 'tests/systemd/d'].map(
  (stem) => `${stem}.test.ts`,
);
const ALL = [QUICK, GATE, RELEASE, SYSTEMD];
const [SOURCE, HELPER] = ['packages/shop/src/cart.ts', 'tests/support/helper.ts'];

let project: string;

function write(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text);
}

/** The test notes each of its runs, with the size and the seed that it was given. */
const writeTest = (path: string, body: string = '', imports: string = ''): void =>
  write(
    path,
    `import fs from 'node:fs'; ${imports}
    test('works', async () => {
      fs.appendFileSync('tmp/ran', ['${path}', process.env.REKNIT_TESTS, process.env.TESTS_SEED].join(' ') + '\\n');
      ${body}
    });`,
  );

function start(...words: string[]) {
  write('tmp/ran', '');
  const child = spawn(process.execPath, [SCRIPT, ...words], {
    cwd: project,
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let output = '';
  child.stdout.on('data', (data) => (output += data));
  const ended = once(child, 'close').then(([status]) => {
    const runs = readFileSync(join(project, 'tmp/ran'), 'utf8').split('\n').slice(0, -1);
    const column = (at: number): string[] => [...new Set(runs.map((line) => line.split(' ')[at]))];
    return { status, output, count: output.trimEnd().split('\n').at(-1), ran: column(0), sizes: column(1), seeds: column(2) };
  });
  return { child, ended };
}

const run = (...words: string[]) => start(...words).ended;

beforeEach(() => {
  project = scratchDirectory();
  execFileSync('git', ['init', '--quiet', project]);
  write('.gitignore', 'tmp\nnode_modules');
  write('vitest.config.mjs', 'export default { test: { globals: true, testTimeout: 600_000 } };');
  for (const path of [SOURCE, HELPER]) write(path, 'export {};');
  for (const path of ALL) writeTest(path, '', path === GATE ? "import '../support/helper.js';" : '');
});

test('a run covers every tier once, and later ones repeat only what a change can affect', async () => {
  const first = await run();
  expect(first).toMatchObject({ status: 0, count: '4 passed, 0 failed', ran: ALL, sizes: ['long'] });
  expect(first.seeds).toEqual([expect.stringMatching(/^\d{7,}$/)]);
  expect(await run()).toMatchObject({ status: 0, count: '4 passed, 0 failed', ran: [] });

  write(HELPER, 'export const changed = 1;');
  expect(await run('--list')).toMatchObject({ status: 0, output: `${GATE}\n`, ran: [] });
  expect(await run()).toMatchObject({ status: 0, count: '4 passed, 0 failed', ran: [GATE], seeds: first.seeds });

  write(SOURCE, 'export const changed = 1;');
  const next = await run('packages/');
  expect(next).toMatchObject({ status: 3, count: '1 passed, 0 failed, 3 files not run', ran: [QUICK] });
  expect(next.seeds).not.toEqual(first.seeds);
  expect((await run('--list', '--fresh')).output).toBe(`${ALL.join('\n')}\n`);
});

test('a killed run goes on with the file that it was in', async () => {
  writeTest(RELEASE, `if (!fs.existsSync('tmp/held')) { fs.writeFileSync('tmp/held', ''); await new Promise(() => {}); }`);
  const { child, ended } = start();
  await expect.poll(() => existsSync(join(project, 'tmp/held'))).toBe(true);
  process.kill(-child.pid!, 'SIGKILL');
  const { seeds } = await ended;
  appendFileSync(join(project, 'tmp/release-run.jsonl'), '\n{"key":"half a li');
  expect(await run()).toMatchObject({ status: 0, count: '4 passed, 0 failed', ran: [RELEASE, SYSTEMD], seeds });
});

test('a failure keeps its seed, a mended test repeats only itself, and a pass without a change is flaky', async () => {
  writeTest(GATE, `throw new Error('always');`);
  writeTest(RELEASE, `if (fs.existsSync('tmp/bad-day')) throw new Error('today');`);
  write('tmp/bad-day', '');
  const { seeds, ...first } = await run();
  expect(first).toMatchObject({ status: 1, count: '2 passed, 2 failed' });

  writeTest(GATE);
  rmSync(join(project, 'tmp/bad-day'));
  const second = await run();
  expect(second).toMatchObject({ status: 0, count: '4 passed, 0 failed', ran: [GATE, RELEASE], seeds });
  expect(second.output.match(/^flaky: .*/gm)).toEqual([`flaky: ${RELEASE}`]);
});

test('another checkout continues a saved run, remembers its failure, and removes the file at the end', async () => {
  const saved = join(project, 'tests/unfinished-release.jsonl');
  writeTest('tests/scanning.test.ts');
  writeTest(GATE, `if (fs.existsSync('tmp/bad-day')) throw new Error(process.cwd());`);
  write('tmp/bad-day', '');
  const { seeds } = await run(QUICK, GATE, 'scanning');
  expect(await run('--save')).toMatchObject({ status: 0, ran: [] });
  expect(readFileSync(saved, 'utf8')).not.toContain(project);

  rmSync(join(project, 'tmp'), { recursive: true });
  expect(await run(RELEASE)).toMatchObject({ status: 1, count: '3 passed, 1 failed, 1 files not run', seeds });
  const last = await run();
  expect(last).toMatchObject({ status: 0, count: '5 passed, 0 failed', ran: [GATE, SYSTEMD], seeds });
  expect(last.output).toContain(`flaky: ${GATE}`);
  expect(existsSync(saved)).toBe(false);
});

test('the seed of a failure stays when the product is mended', async () => {
  writeTest(QUICK, `throw new Error('always');`);
  const { seeds } = await run(QUICK);
  write(SOURCE, 'export const mended = 1;');
  expect(await run(QUICK)).toMatchObject({ status: 1, seeds });
});

test.each([
  ['skips all its tests', () => write(QUICK, `test.runIf(false)('needs a program', () => {});`), '0 passed, 1 failed, 3'],
  ['leaves an error unhandled', () => writeTest(QUICK, `void Promise.reject(new Error('lost'));`), '1 passed, 1 failed, 3'],
  ['runs while the product is edited', () => writeTest(QUICK, `fs.appendFileSync('${SOURCE}', '//');`), '0 passed, 0 failed, 4'],
])('a file that %s has not passed', async (_, prepare, count) => {
  prepare();
  expect(await run(QUICK)).toMatchObject({ count: `${count} files not run` });
  write(SOURCE, 'export {};');
  expect((await run('--list', QUICK)).output).toBe(`${QUICK}\n`);
});

test('a part that matches no file is refused', async () => {
  expect(await run('no-such-test')).toMatchObject({ status: 2, ran: [] });
});
