import { expect, test } from 'vitest';
import { isWhole, renderResult } from '../src/report/page.js';
import { whyNotPublishable } from '../src/report/publishable.js';
import type { ScaleResult } from '../src/report/results.js';

test.each([
  ['3.4.23', false],
  ['3.5.21', false],
  ['', false],
  ['3.6.0-rc.1', true],
  ['3.10.2', true],
  ['4.0.0', true],
])('figures beside etcd "%s" may be published: %s', (version, may) => {
  const systems = [
    { name: 'reknit', version: '0.1.0' },
    { name: 'etcd-tuned', version },
  ] as const;
  expect(whyNotPublishable(systems) === undefined).toBe(may);
});

test('a part that stored less than it was asked to gives no figure and fails the run', () => {
  const result = {
    kind: 'scale',
    systems: [{ name: 'reknit' }, { name: 'etcd' }],
    samples: [
      { system: 'reknit', round: 1, part: 'list', figures: { list: 3 } },
      { system: 'etcd', round: 1, part: 'list', figures: { list: 12 } },
      { system: 'reknit', round: 1, part: 'large', figures: { put: 1 }, fault: 'found 9 keys instead of 10' },
    ],
  } as unknown as ScaleResult;
  const text = renderResult(result);
  expect(text).toMatch(/list +\| +3\.00 \| +12\.00 \| +0\.25/);
  expect(text).not.toContain('put');
  expect(text).toContain('found 9 keys instead of 10');
  expect(isWhole(result)).toBe(false);
});
