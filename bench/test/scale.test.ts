import { expect, test } from 'vitest';
import { bytesField, numberField, repeatedField } from '../src/cluster/protobuf.js';
import { KeyOrder, keyAt } from '../src/load/requests.js';
import { isWhole, renderResult } from '../src/report/page.js';
import { whyNotPublishable } from '../src/report/publishable.js';
import type { ScaleResult } from '../src/report/results.js';
import { planClusters } from '../src/suites/scale/scale.js';

test.each([
  ['3.4.23', false],
  ['3.5.21', false],
  ['', false],
  ['3.6.17', false],
  ['3.7.0-rc.1', true],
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
      { system: 'reknit', round: 1, keys: 10, part: 'list', figures: { list: 3 } },
      { system: 'etcd', round: 1, keys: 10, part: 'list', figures: { list: 12 } },
      { system: 'reknit', round: 1, keys: 10, part: 'large', figures: { put: 1 }, fault: 'found 9 keys instead of 10' },
    ],
  } as unknown as ScaleResult;
  const text = renderResult(result);
  expect(text).toMatch(/list +\| +3\.0 \| +12\.0 \| +0\.25/);
  expect(text).not.toContain('put');
  expect(text).toContain('found 9 keys instead of 10');
  expect(isWhole(result)).toBe(false);
});

test('sizes stand side by side, and the growth of an operation is that between the largest two', () => {
  const puts = (system: string, costs: readonly number[]): readonly unknown[] =>
    costs.map((put, at) => ({ system, round: 1, keys: 1000 * 10 ** at, part: 'operations', figures: { put } }));
  const samples = [
    ...puts('reknit', [1, 2, 3]),
    ...puts('etcd', [4, 5, 20]),
    { system: 'reknit', round: 1, keys: 1000, part: 'list', figures: { list: 7 } },
  ];
  const text = renderResult({
    kind: 'scale',
    systems: [{ name: 'reknit' }, { name: 'etcd' }],
    samples,
  } as unknown as ScaleResult);
  const lines = text.split('\n').map((line) => line.replaceAll(/ *\| */g, '|'));
  expect(lines[0]).toContain('|1,000 keys: reknit|etcd|ratio|10,000 keys: reknit|etcd|ratio|100,000 keys: reknit|etcd|ratio|');
  expect(lines.filter((line) => /^\|(put|list)/.test(line))).toEqual([
    '|put|1.0|4.0|0.25|2.0|5.0|0.40|3.0|20.0|0.15|',
    '|list|7.0|||||||||',
    '|put|1.50|4.00|',
  ]);
});

test('parts share one load, and above a million keys only operations are measured unless more is asked for', () => {
  expect(planClusters(1_000_000, undefined)).toEqual([
    ['load', 'operations', 'pages', 'restart', 'stream', 'list', 'behind', 'compact'],
    ['large'],
    ['leases'],
  ]);
  expect(planClusters(10_000_000, undefined)).toEqual([['load', 'operations', 'pages', 'restart', 'stream']]);
  expect(planClusters(10_000_000, ['compact', 'list'])).toEqual([['load', 'list', 'compact']]);
  expect(planClusters(1000, ['leases'])).toEqual([['leases']]);
});

test('the order of the keys is that of their bytes', () => {
  const order = new KeyOrder(1000);
  expect(Array.from({ length: 1000 }, (_, rank) => order.keyAt(rank))).toEqual(
    Array.from({ length: 1000 }, (_, index) => keyAt(index)).sort(Buffer.compare),
  );
});

test('a repeated field is counted among others, and its last value is kept', () => {
  const last = Buffer.alloc(300, 2);
  const message = [bytesField(1, last), bytesField(2, Buffer.of(1)), bytesField(2, last), numberField(4, 2n ** 60n)];
  expect(repeatedField(Buffer.concat(message), 2)).toEqual({ count: 2, last });
});
