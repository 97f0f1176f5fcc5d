// Shows that the truth checker finds each kind of contradiction, by changing one answer in a run that has none.
import { beforeAll, expect, test } from 'vitest';
import { expectVerdict } from '../truth/expect.js';
import { judge } from '../truth/judge.js';
import { runVirtual } from '../truth/virtual/index.js';
import type { History, View } from '../truth/world.js';

let history: History;
let calm: View;
let broken: View;

beforeAll(async () => {
  const step = { kind: 'break-program', component: 'web', hosts: ['a'], how: '503' } as const;
  history = expectVerdict(
    await runVirtual({ seed: 1, hosts: ['a'], store: 'members', workload: 'jobs', steps: [{ step, holdMs: 40_000 }] }),
  );
  calm = history.views!.findLast(({ status }) => status.health === 'healthy')!;
  broken = history.views!.find(({ page }) => page?.outage && !page.resolved)!;
});

const contradictionsIn = (views: readonly View[], pages = history.pages): string =>
  judge({ ...history, views, pages })
    .flatMap(({ kind, text }) => (kind === 'contradiction' ? text : []))
    .join('\n');

test('status, why and the dashboard each have a word for an instance that fails', () => {
  expect([broken.status, broken.why, broken.dashboard].map(({ instances }) => instances['web-1'])).toEqual([
    'down',
    'down',
    'down',
  ]);
  expect([calm.why.isQuiet, calm.dashboard.isWell]).toEqual([true, true]);
});

test('an answer from a calm moment contradicts the others during an outage', () => {
  expect(contradictionsIn([{ ...broken, why: calm.why }])).toMatch(/why says "all quiet", and status says/);
  expect(contradictionsIn([{ ...broken, dashboard: calm.dashboard }])).toMatch(/all is well.*the dashboard calls it running/s);
  expect(contradictionsIn([{ ...broken, status: { ...broken.status, instances: calm.status.instances } }])).toMatch(
    /web-1 running, and why calls it down.*calls component\/web down/s,
  );
});

test('a page contradicts status if it reports an outage that status lacks, ends too early, or stays open', () => {
  const page = broken.page!;
  expect(contradictionsIn([{ ...calm, page }])).toMatch(/a page reports an outage, and status calls component\/web ok/);
  expect(contradictionsIn([{ ...broken, page: { ...page, resolved: true } }], [])).toMatch(/a page is resolved/);
  expect(contradictionsIn([calm, { ...calm, at: calm.at + 160_000 }], [page])).toMatch(
    /healthy for 160 s, and this page is open/,
  );
});
