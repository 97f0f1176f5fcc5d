import { expect, test } from 'vitest';
import { renderMonitors } from '../src/report/render-monitors.js';
import type { MonitorsResult, Notice } from '../src/report/results.js';
import { countLines, scorePages } from '../src/watch/score.js';
import type { Page } from '../src/watch/server.js';

const FAULT = { cause: [/redis/, /maxmemory/] };
const INJECTION = { beganAt: 100_000, endedAt: 110_000 };
const page = (seconds: number, text: string, isEnd = false): Page => ({ at: seconds * 1000, monitor: 'reknit', text, isEnd });

test('the time runs to the first page, and a later page may bring the cause', () => {
  const pages = [page(122, 'shop is down'), page(150, 'Redis has reached MAXMEMORY'), page(170, 'resolved', true)];
  expect(scorePages(FAULT, pages, INJECTION)).toMatchObject({ seconds: 12, isCauseRight: true, pages: 2, falsePages: 0 });
});

test('a cause whose words are spread over two pages is not right', () => {
  expect(scorePages(FAULT, [page(120, 'redis is down'), page(130, 'maxmemory')], INJECTION).isCauseRight).toBe(false);
});

test('a page before the fault is false, unless it warns of a foreseeable fault', () => {
  const pages = [page(50, 'redis nears maxmemory'), page(60, 'nginx is down')];
  const missed = scorePages(FAULT, pages, INJECTION);
  expect(missed).toMatchObject({ isCauseRight: false, pages: 0, falsePages: 2 });
  expect(missed.seconds).toBeUndefined();
  const foreseen = scorePages({ ...FAULT, isForeseeable: true }, pages, INJECTION);
  expect(foreseen).toMatchObject({ seconds: 0, isCauseRight: true, pages: 1, falsePages: 1 });
});

test('comments and empty lines are no configuration', () => {
  expect(countLines('# why\n\ncheck a\n  if b\n  # c\n  \n')).toBe(2);
});

test('the totals take times and pages only from the noticed faults', () => {
  const missed: Notice = { isCauseRight: false, pages: 0, falsePages: 1, texts: [] };
  const samples = [missed, { ...missed, seconds: 20, pages: 1, isCauseRight: true }, { ...missed, seconds: 90, pages: 2 }].map(
    (monit, index) => ({ what: `fault ${index}`, report: 'url', notices: { monit } }),
  );
  const result = { samples, failures: ['late: no harm\nits log'], monitVersion: '5', lines: { monit: 7 } };
  const lines = renderMonitors(result as unknown as MonitorsResult).split('\n');
  expect(lines.map((line) => line.replaceAll(/ *\| */g, '|')).filter((line) => /\w/.test(line))).toEqual([
    '|faults|Monit 5|',
    '|noticed|2 of 3|',
    '|noticed within a minute|1 of 3|',
    '|right cause|1 of 3|',
    '|seconds until the page|55|',
    '|pages for a noticed fault, mean|1.5|',
    '|pages before a fault|3|',
    '|lines of configuration|7|',
    '|fault|Monit 5|',
    '|[fault 0](url)|missed|',
    '|[fault 1](url)|20 s, cause|',
    '|[fault 2](url)|90 s|',
    'Not measured:',
    '- late: no harm',
  ]);
});
