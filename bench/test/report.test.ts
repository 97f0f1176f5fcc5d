import { expect, test } from 'vitest';
import { renderPage, renderResult } from '../src/report/page.js';
import type { KillResult, Sample, ThroughputResult, WatchSample } from '../src/report/results.js';

const run = {
  startedAt: '2026-01-01T00:00:00.000Z',
  machine: {
    processor: 'Test',
    cores: 2,
    memoryGigabytes: 8,
    kernel: 'Linux 6',
    node: 'v20',
    commit: 'abc',
    loadBefore: 0.1,
    disk: 'ext4 /dev/x',
  },
  systems: [
    { name: 'reknit', version: '0.1.0' },
    { name: 'etcd', version: '3.4.23' },
  ],
} as const;

const sample = (system: Sample['system'], round: number, perSecond: number, fault?: string): Sample => ({
  system,
  round,
  operation: 'put',
  inFlight: 100,
  requests: 1000,
  perSecond,
  latency: { p50: 1000, p90: 2000, p99: 3000, p999: 4000, max: 5000 },
  cpuPerRequest: 50,
  generatorCpuPerRequest: 4,
  residentMegabytes: 300,
  fault,
});

const throughput: ThroughputResult<'put'> = {
  kind: 'put',
  ...run,
  samples: [
    sample('reknit', 1, 300),
    sample('etcd', 1, 100),
    sample('reknit', 2, 99_999, '5 of 1000 requests were refused'),
    sample('etcd', 2, 300),
    sample('reknit', 3, 200),
    sample('etcd', 3, 200),
  ],
};

const kill: KillResult = {
  kind: 'kill',
  ...run,
  rounds: [9, 30, undefined, 40].map((outageMs, at) => ({
    system: 'reknit',
    load: 'half',
    outageMs,
    extraTerms: at === 1 ? 2 : 0,
    falseElections: 0,
  })),
  background: [{ system: 'reknit', perSecond: 5000, accepted: 10, refused: 2, skipped: 1 }],
};

const cellsOf = (text: string, label: string): readonly string[] =>
  text
    .split('\n')
    .find((line) => line.startsWith(`| ${label} `))!
    .split('|')
    .map((cell) => cell.trim())
    .slice(2, -1);

test('what does not count enters neither the medians nor the ratios, and is named', () => {
  const text = renderResult(throughput);
  expect(cellsOf(text, 'put, 100 in flight: reknit')).toEqual(['250', '1.00', '3.00', '4.00', '50.0', '4.0', '300', '', '2/3']);
  expect(cellsOf(text, 'put, 100 in flight: etcd')).toEqual([
    '200',
    '1.00',
    '3.00',
    '4.00',
    '50.0',
    '4.0',
    '300',
    '× 1.67 (1.00–3.00)',
    '3/3',
  ]);
  expect(text).toContain('- reknit, round 2, put, 100 in flight: 5 of 1000 requests were refused');
});

test('a kill without an answer is shown, and an empty series has no figures', () => {
  const text = renderResult(kill);
  expect(cellsOf(text, 'reknit, half load')).toEqual([
    '4 (1 without an answer)',
    '9.0',
    '30.0',
    '40.0',
    '40.0',
    '40.0',
    '2',
    '0',
  ]);
  expect(cellsOf(text, 'etcd, half load').slice(0, 3)).toEqual(['0', '–', '–']);
  const histogram = text.slice(text.indexOf('outages of'));
  expect(cellsOf(histogram, 'reknit, half load')).toEqual(['1', '', '2', '', '', '', '', '', '', '']);
});

const watched = (
  system: WatchSample['system'],
  perSecond: number,
  p50: number,
  more: Partial<WatchSample> = {},
): WatchSample => ({
  system,
  round: 1,
  watchers: 1000,
  putsPerSecond: undefined,
  puts: 100,
  perSecond,
  latency: { p50, p90: p50, p99: 2 * p50, p999: 3 * p50, max: 4 * p50 },
  cpuPerEvent: 1.5,
  generatorCpuPerEvent: 0.5,
  fault: undefined,
  ...more,
});

test('watches: floods by their rate, steady rates by their latency; what lost an event is only named', () => {
  const text = renderResult({
    kind: 'watch',
    ...run,
    samples: [
      watched('reknit', 900_000, 1),
      watched('etcd', 1_000_000, 1),
      watched('reknit', 10_000, 3000, { putsPerSecond: 10 }),
      watched('etcd', 10_000, 2000, { putsPerSecond: 10 }),
      watched('reknit', 9e9, 1, { round: 2, fault: '9 of 10 events were delivered' }),
    ],
  });
  expect(cellsOf(text, '1,000 watchers, all puts that are accepted: reknit')).toEqual(['900,000', '1.5', '0.5', '', '1']);
  expect(cellsOf(text, '1,000 watchers, all puts that are accepted: etcd')[3]).toBe('× 0.90 (0.90–0.90)');
  expect(cellsOf(text, '1,000 watchers, 10 puts/s: etcd')).toEqual(['2.00', '4.00', '6.00', '× 1.50 (1.50–1.50)', '1']);
  expect(text).toContain('reknit, round 2, 1,000 watchers, all puts that are accepted: 9 of 10 events were delivered');
});

test('at rest: the middle member, the busiest one, and the agent’s share for each', () => {
  const sample = (members: readonly number[], agent?: number) => ({ round: 1, members, agent });
  const samples = [
    { system: 'reknit', ...sample([0.01, 0.02, 0.04], 0.015) },
    { system: 'etcd', ...sample([0.01, 0.01, 0.01]) },
  ] as const;
  const text = renderResult({ kind: 'idle', ...run, samples });
  expect(cellsOf(text, 'at rest: reknit')).toEqual(['2.00', '4.00', '1.50', '0.50', '1']);
  expect(cellsOf(text, 'at rest: etcd')).toEqual(['1.00', '1.00', '', '', '1']);
});

test('components: the instance that was killed, its own start, and how soon another one answers', () => {
  const sample = { system: 'reknit', round: 1, ownStartMs: 100 } as const;
  const samples = [
    { ...sample, instances: 1, backMs: 110, othersMs: undefined },
    { ...sample, instances: 3, backMs: 120, othersMs: 2 },
  ];
  const text = renderResult({ kind: 'component', ...run, samples });
  expect(cellsOf(text, 'the only instance: reknit')).toEqual(['110', '110', '100', '', '1']);
  expect(cellsOf(text, 'one of 3: reknit')).toEqual(['120', '120', '100', '2', '1']);
});

test('starts: one row for each number of members and system', () => {
  const samples = [400, 600, 500].map((readyMs, at) => ({ system: 'reknit', round: at + 1, members: 3, readyMs }) as const);
  const text = renderResult({ kind: 'start', ...run, samples });
  expect(cellsOf(text, '3 members at once: reknit')).toEqual(['400', '500', '600', '3']);
});

test('the page names the versions, and every machine that a result is from', () => {
  const page = renderPage([throughput, { ...kill, machine: { ...kill.machine, processor: 'Other' } }]);
  const machine = 'Test, 2 cores, ext4 /dev/x, Node.js v20';
  expect(page).toContain(`3 rounds of Reknit 0.1.0 beside etcd 3.4.23, on ${machine}:`);
  expect(page).toMatch(/3 rounds of .*4 rounds of Reknit 0.1.0 [^:]*on Other/s);
  expect(page).toContain('## How long do writes stop when the leader is killed?');
});

test('the page compares the tuned systems with each other, and names each version once', () => {
  const outages = [
    ['reknit', 300],
    ['reknit-tuned', 100],
    ['etcd', 1200],
    ['etcd-tuned', 200],
  ] as const;
  const page = renderPage([
    throughput,
    {
      ...kill,
      kind: 'hang',
      systems: [...run.systems, { name: 'etcd-tuned', version: '3.4.23' }],
      rounds: outages.map(([system, outageMs]) => ({ system, load: 'idle', outageMs, extraTerms: 0, falseElections: 0 })),
      fullLoad: outages.map(([system], at) => ({ system, seconds: 20, accepted: 1, elections: at === 3 ? 2 : 0 })),
    },
  ]);
  expect(page).toContain('1 round of Reknit 0.1.0 beside etcd 3.4.23, on');
  expect(cellsOf(page, 'idle')).toEqual(['300', '100', '1,200', '200', '0.25', '0.50']);
  expect(cellsOf(page, 'false elections in 20 s of full load')).toEqual(['0.0', '0.0', '0.0', '2.0', '', '0.00']);
});
