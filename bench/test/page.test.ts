import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { headlinesOf, READMES, withHeadlines } from '../src/report/headlines.js';
import { PAGE, renderPage } from '../src/report/page.js';
import { publishedResults, withRun } from '../src/report/published.js';
import type { Result } from '../src/report/results.js';

test('docs/bench.md holds no figure but those of the published results (npm run bench -- report --docs)', () => {
  expect(readFileSync(PAGE, 'utf8')).toBe(renderPage(publishedResults()));
});

test.each(READMES.map((file) => [basename(file), file]))(
  '%s quotes the published results (npm run bench -- report --docs)',
  (_, file) => {
    const text = readFileSync(file, 'utf8');
    expect(text).toBe(withHeadlines(text, headlinesOf(publishedResults())));
  },
);

test('each figure that the README quotes rests on at least three rounds', () => {
  expect(headlinesOf(publishedResults()).filter(({ rounds }) => rounds < 3)).toEqual([]);
});

test('quoted figures are replaced in their order, labels stay, and a README with other figures is refused', () => {
  const readme = (first: string, second: string, pause: string): string =>
    `Node.js 20\n\n| case | Reknit | etcd 3.7 |\n|---|---:|---:|\n| 100 in flight | ${first} | ${second} ms |\n\nAfter ${pause} s.\n\n3 more\n`;
  const headlines = ['20,000', '4.5', '7'].map((text) => ({ text, rounds: 3 }));
  expect(withHeadlines(readme('1,234', '5', '1.4'), headlines)).toBe(readme('20,000', '4.5', '7'));
  expect(() => withHeadlines(readme('1', '2', '3 or 4'), headlines)).toThrow('4 figures instead of the 3');
});

test('a run that would take a quoted figure away is refused', () => {
  const alone = publishedResults().map((result) =>
    result.kind === 'idle' ? { ...result, samples: result.samples.filter(({ system }) => system === 'reknit') } : result,
  );
  expect(() => headlinesOf(alone)).toThrow('lightly loaded member: MB" of etcd');
});

/** Each cell is a system, a part and a size, and maybe a fault. */
function scale(startedAt: string, cost: number, ...cells: readonly string[]): Result {
  const samples = cells
    .map((cell) => cell.split(' '))
    .map(([system, part, keys, fault]) => ({ system, round: 1, part, keys: Number(keys), figures: { [part!]: cost }, fault }));
  const systems = [...new Set(samples.map(({ system }) => system))].map((name) => ({ name, version: '1' }));
  return {
    kind: 'scale',
    startedAt,
    machine: { processor: startedAt, cores: 2, disk: 'ext4', node: 'v20' },
    systems,
    samples,
  } as unknown as Result;
}

test('a run replaces only the sizes and parts that it has measured, for all systems', () => {
  const rest = ['reknit pages 20', 'etcd pages 20', 'reknit large 10', 'etcd large 10'];
  const run = scale('new', 2, 'reknit pages 10', 'reknit large 10 failed');
  const results = withRun([scale('early', 1, 'reknit pages 10', 'etcd pages 10', ...rest)], run);
  expect(results).toEqual([run, scale('early', 1, ...rest)]);
  expect(withRun(results, run)).toEqual(results);
  expect(withRun(results, scale('next', 3, 'reknit pages 10', ...rest))).toHaveLength(1);
});

test('each run has a table of its own, and names its own versions and machine', () => {
  const page = renderPage([scale('new', 2, 'reknit pages 10'), scale('early', 1, 'reknit pages 20', 'etcd pages 20')]);
  const lines = page.split('\n').map((line) => line.replaceAll(/ *\| */g, '|'));
  expect(lines.filter((line) => /^(##|1 round|\|pages)/.test(line))).toEqual([
    '## What does much data cost?',
    '1 round of Reknit 1, on new, 2 cores, ext4, Node.js v20:',
    '|pages|2.0|',
    '1 round of Reknit 1 beside etcd 1, on early, 2 cores, ext4, Node.js v20:',
    '|pages|1.0|1.0|1.00|',
  ]);
});
