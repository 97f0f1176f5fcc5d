// Checked clients go through the production proxies of every host, while the network fails in part.
import { expect, onTestFinished, test, vi } from 'vitest';
import { Paths } from '../../packages/drivers/proxy/src/paths.js';
import { expectVerdict } from '../truth/expect.js';
import { judge } from '../truth/judge.js';
import { findFailingSpan, judgeClients } from '../truth/judge-clients.js';
import { flapsOf } from '../truth/plan.js';
import { hasRelapsed, RELAPSE_MS } from '../truth/relapses.js';
import { Timeline } from '../truth/timeline.js';
import { runVirtual } from '../truth/virtual/index.js';
import { type Deployment, fleetOn, type History, HOSTS, type Host, type Plan, type Step } from '../truth/world.js';

const DATABASE: Deployment = { ...fleetOn('external'), workload: 'postgres', hasClients: true };
const PROGRAMS: Deployment = { ...fleetOn('external'), hasClients: true };
const FIREWALL: Step = { kind: 'block-ports', ports: 'db', on: ['a'], from: ['b'] };
const CUT: Step = { kind: 'cut-link', from: 'b', to: 'a' };

const run = (deployment: Deployment, steps: Plan['steps']) => runVirtual({ ...deployment, seed: 1, steps });
const alarmsIn = ({ pages }: History): string[] => pages.flatMap(({ text, resolved }) => (resolved ? [] : text));
const kindsIn = (history: History): string[] => judge(history).map(({ kind }) => kind);

function failuresOn({ requests = [], steps }: History, host: Host): number {
  return requests.filter((each) => each.host === host && each.from > steps[0]!.to && !each.isServed).length;
}

const keepsFailingOn = ({ requests = [] }: History, host: Host): boolean =>
  findFailingSpan(
    requests.filter((each) => each.host === host),
    () => true,
  ) !== undefined;

test('a blocked port is paged once, and the judges object to a wrong host and to a page without an end', async () => {
  const history = expectVerdict(
    await run(DATABASE, [
      { step: FIREWALL, holdMs: 65_000 },
      { step: { kind: 'open-ports' }, holdMs: 80_000 },
    ]),
  );
  expect(failuresOn(history, 'b')).toBeGreaterThan(50);
  expect(alarmsIn(history)).toEqual([expect.stringContaining('b cannot reach db on a at a:1121')]);
  const [alarm, resolution] = history.pages;
  const withPages = (...pages: History['pages']): string[] => kindsIn({ ...history, pages });
  expect(withPages()).toEqual(['missing-page']);
  expect(withPages({ ...alarm!, text: alarm!.text.replace('b cannot', 'b, c cannot') }, resolution!)).toEqual(['false-path']);
  expect(withPages(alarm!, { ...resolution!, receivedAt: history.samples.at(-1)!.to })).toEqual(['missing-resolved']);
  expect(kindsIn({ ...history, steps: [] })).toEqual(expect.arrayContaining(['needless-page', 'false-path']));
});

test('the rule about clients objects if the proxies note no closed path', async () => {
  const blind = vi.spyOn(Paths.prototype, 'noteFailed').mockReturnValue();
  onTestFinished(() => blind.mockRestore());
  expectVerdict(await run(DATABASE, flapsOf(FIREWALL, { downMs: 12_000, upMs: 6000 })), 'unpaged-clients');
});

test('a link that is cut in one direction is paged for the one port of a program', async () => {
  const history = expectVerdict(await run(PROGRAMS, [{ step: CUT, holdMs: 65_000 }]));
  expect(failuresOn(history, 'b')).toBeGreaterThan(40);
  expect(failuresOn(history, 'c')).toBe(0);
  expect(alarmsIn(history)).toContainEqual(expect.stringContaining('b cannot reach orders on a'));
});

test('a link that flaps too briefly for a closed path is paged once', async () => {
  const history = expectVerdict(await run(DATABASE, flapsOf(CUT, { downMs: 12_000, upMs: 6000 })));
  expect(keepsFailingOn(history, 'b')).toBe(true);
  expect(alarmsIn(history)).toEqual([expect.stringMatching(/b could not reach db on a at a:1121 \d times/)]);
});

test('a link that flaps between the last two hosts is a series of dropouts, and a later firewall gets its own page', async () => {
  const history = expectVerdict(
    await run({ ...fleetOn('members'), hasClients: true }, [
      { step: { kind: 'stop-host', host: 'b' }, holdMs: 5000 },
      ...flapsOf({ kind: 'cut-link', from: 'c', to: 'a' }, { downMs: 13_000, upMs: 13_000 }),
      { step: { kind: 'start-hosts', hosts: ['b'] }, holdMs: 40_000 },
      { step: { kind: 'block-ports', ports: 'web', on: HOSTS, from: ['c'] }, holdMs: 65_000 },
    ]),
  );
  expect(alarmsIn(history)).toContainEqual(expect.stringMatching(/lost contact with it 3 times/));
  expect(alarmsIn(history).at(-1)).toContain('c cannot reach web');
});

test('a blocked route is paged only once its proxy has missed a new primary', async () => {
  const history = expectVerdict(
    await run(DATABASE, [
      { step: { kind: 'block-ports', ports: 'routes', on: HOSTS, from: HOSTS }, holdMs: 35_000 },
      { step: { kind: 'switchover', component: 'db' }, holdMs: 40_000 },
    ]),
  );
  expect(failuresOn(history, 'a')).toBeGreaterThan(30);
  expect(alarmsIn(history)).toEqual([expect.stringMatching(/cannot reach db on [bc] at [bc]:1222/)]);
  expect(history.pages[0]!.receivedAt).toBeGreaterThan(history.steps[1]!.from);
});

test('a keyspace is not called down because one member has lost its link to a leader', async () => {
  const steps = HOSTS.flatMap((from, at): Plan['steps'] => [
    { step: { kind: 'cut-link', from, to: HOSTS[(at + 1) % HOSTS.length]! }, holdMs: 28_000 },
    { step: { kind: 'mend-link' }, holdMs: 3000 },
  ]);
  const { statuses } = expectVerdict(await run({ ...fleetOn('members'), workload: 'keyspaces' }, steps));
  expect(JSON.stringify(statuses)).toContain('keyspace.replicas-missing');
});

test('the requests that fail before a client is first served do not count against the pages', () => {
  const failsAt = (second: number): boolean => second % 40 < 11;
  const kindsWith = (beginning: number): string[] =>
    judgeClients(
      new Timeline({
        ...DATABASE,
        ...{ steps: [], samples: [], statuses: [], restores: [], pages: [] },
        requests: Array.from({ length: 131 - beginning }, (_, at) => at + beginning).map((second) => ({
          ...{ host: 'a', component: 'db', from: second * 1000, to: second * 1000 },
          isServed: second < 0 || !failsAt(second),
        })),
      }),
    ).map(({ kind }) => kind);
  expect([kindsWith(0), kindsWith(-1)]).toEqual([[], ['unpaged-clients']]);
});

test('either of the last two hosts may be called unsteady while one of them keeps being cut off', () => {
  const mayBlame = (...first: Step[]): boolean => {
    const flaps = flapsOf({ kind: 'cut-off', host: 'b' }, { downMs: 25_000, upMs: 25_000 }).map(({ step }) => step);
    const steps = [...first, ...flaps].map((step, at) => ({ step, from: at * 10_000, to: at * 10_000 }));
    const samples = Array.from({ length: 70 }, (_, at) => ({ from: at * 1000 + 500, to: at * 1000 + 500 }));
    return hasRelapsed(new Timeline({ ...PROGRAMS, steps, samples, restores: [] }), 'host/c', 65_000, RELAPSE_MS);
  };
  expect([mayBlame({ kind: 'stop-host', host: 'a' }), mayBlame()]).toEqual([true, false]);
});
