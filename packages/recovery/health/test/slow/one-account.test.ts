// One outage has one page and keeps its best cause, and a page that has become wrong is corrected.
import { say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { explanationOf } from '../../../diagnosis/src/diagnose/causes/cause-entry.js';
import { DISK, HOLDER, LEAK, LOGGED, observedSite, SLOW, site } from '../../../engine/test/support/examined-programs.js';

const OVERLOAD: RootCause = { ...LEAK, name: 'overloaded', summary: 'it is overloaded', confidence: 'likely' };
const FILE: RootCause = { ...DISK, name: 'missing-file', summary: 'a file is missing', location: 'deployment' };
const ERROR: RootCause = { ...FILE, name: 'new-error', summary: 'it logs an error', confidence: 'likely' };
const DOWN: RootCause = {
  ...SLOW,
  name: 'dependency-down',
  ...explanationOf({
    summary: say('cause.dependency-down', { name: 'n3' }),
    nextStep: say('fix.dependency-down.component', { name: 'n3' }),
  }),
};

describe('an outage that a restart may only have hidden', () => {
  it.each([
    ['an overload', OVERLOAD, 90],
    ['an unknown cause', undefined, 20],
  ])('keeps one page through the relapses of %s', async (_, cause, reliefSeconds) => {
    const { fail, ill, pass, pages } = await site({ restartCures: false });
    for (const _round of [1, 2, 3]) {
      fail('n1', cause);
      await pass(20);
      ill.clear();
      await pass(reliefSeconds);
    }
    expect(pages).toHaveLength(1);
    await pass(60);
    expect(pages).toMatchObject([{ outage: true }, { resolved: true, incident: pages[0]!.incident }]);
  });

  it('is ended once by the next agent', async () => {
    const { fail, ill, pass, pages, agent } = await site({ restartCures: false });
    fail('n1', OVERLOAD);
    await pass(20);
    ill.clear();
    await pass(30);
    agent.restart();
    await pass(60);
    expect(pages).toHaveLength(1);
    await pass(90);
    expect(pages.slice(1)).toMatchObject([{ resolved: true }]);
  });

  it.each(['confirmed', 'likely'])('does not delay the news of another, %s cause', async (confidence) => {
    const { fail, ill, pass, pages } = await site({ restartCures: false });
    fail('n1', OVERLOAD);
    await pass(20);
    ill.clear();
    await pass(40);
    fail('n1', { ...FILE, confidence });
    await pass(5);
    expect(pages.at(-1)?.text).toContain(FILE.summary);
  });
});

it.each(['confirmed', 'likely'])('a %s cause is kept when only its error is left after the cure', async (confidence) => {
  const { fail, ill, pass, pages, agent } = await observedSite();
  fail('n1', { ...FILE, confidence });
  await pass(20);
  fail('n1', ERROR);
  await pass(40);
  ill.clear();
  await pass(30);
  expect(agent.engine.incidents().map(({ rootCause }) => rootCause?.name)).toEqual([FILE.name, FILE.name]);
  expect(pages).toMatchObject([{ rootCause: { name: FILE.name } }, { resolved: true }]);
});

it('corrects a page once for each other cause that lasts', async () => {
  const { fail, pass, pages } = await observedSite();
  for (const cause of [FILE, DISK, FILE, DISK, FILE, DISK]) {
    fail('n1', cause);
    await pass(40);
  }
  expect(pages.map(({ rootCause }) => rootCause?.name)).toEqual([FILE.name, DISK.name, FILE.name]);
});

describe('a page that quotes an error', () => {
  const logged = (message: string) => ({ ...LOGGED, quote: [message] });

  it('is corrected once that error has ceased and another lasts', async () => {
    const { fail, seen, pass, pages } = await observedSite();
    seen.set('n1', [logged('CatalogueError: come back in a moment')]);
    fail('n1');
    await pass(20);
    seen.set('n1', [logged('TaxRateError: no rate for this year')]);
    await pass(90);
    expect(pages).toMatchObject([
      { text: expect.stringContaining('CatalogueError') },
      { isCorrection: true, incident: pages[0]!.incident },
    ]);
    expect(pages[1]!.text).toContain('TaxRateError');
    expect(pages[1]!.text).not.toContain('CatalogueError');
  });

  it('is left alone while that error goes on beside another', async () => {
    const { fail, seen, pass, pages } = await observedSite();
    seen.set('n1', [LOGGED]);
    fail('n1');
    await pass(20);
    seen.set('n1', [logged('TaxRateError: no rate for this year'), LOGGED]);
    await pass(90);
    expect(pages).toHaveLength(1);
  });
});

it('follows a page with the change that is found behind its cause', async () => {
  const { fail, pass, pages } = await observedSite();
  for (const cause of [FILE, { ...FILE, change: { kind: 'deploy', component: 'n1' } }]) {
    fail('n1', cause);
    await pass(15);
  }
  expect(pages.map(({ rootCause }) => rootCause?.change?.kind)).toEqual([undefined, 'deploy']);
});

describe.each([
  ['its own log', DOWN, undefined],
  ['a trace', undefined, { n1: 'n3' }],
])('a caller that knows of the outage of its callee from %s', (_, cause, callees) => {
  it.each([4, 40])('is not left with "is down" when that serves again after %i s', async (seconds) => {
    const { fail, ill, pass, pages, conditionOf } = await observedSite({ callees });
    fail('n3');
    fail('n1', cause);
    await pass(seconds);
    expect(conditionOf('n1')?.rootCause?.summary).toMatch(/which is down|fails too/);
    ill.delete('n3');
    pages.length = 0;
    await pass(60);
    expect(pages.at(-1)?.text).toMatch(/^n1 is down/);
    expect(JSON.stringify(pages)).not.toMatch(/(?:which|n3) is down|fails too|repair n3/);
  });
});

describe('the base facts', () => {
  it.each([
    ['no cause', undefined],
    ['a cause that does not mention them', DISK],
  ])('are in the page, the condition and the incidents with %s, but not in the end', async (_, cause) => {
    const { fail, seen, ill, pass, pages, agent, conditionOf } = await site({ restartCures: false });
    seen.set('n1', [LOGGED]);
    fail('n1', cause);
    await pass(30);
    for (const each of [pages[0], conditionOf('n1'), ...agent.engine.incidents()]) expect(each?.facts).toMatchObject([LOGGED]);
    ill.clear();
    await pass(200);
    expect(pages.at(-1)).toMatchObject({ resolved: true });
    expect([pages.at(-1)?.facts, conditionOf('n1')?.facts]).toEqual([undefined, undefined]);
  });

  it('include those of the root of the chain, and only their codes reach a host that may not read its log', async () => {
    const { fail, seen, pass, pages, agent } = await observedSite({ callees: { n1: 'n3' } });
    seen.set('n2', [LOGGED]).set('n3', [LOGGED]);
    fail('n3');
    fail('n1');
    await pass(30);
    const own = agent.engine.conditions().find(({ name }) => name === 'n1');
    expect(own?.facts).toMatchObject([{ ...LOGGED, subject: 'n3', isElsewhere: true }]);
    expect(pages[0]?.facts).toMatchObject([{ ...LOGGED, subject: 'n3' }]);
    const answer = agent.engine.testify({ subject: 'n2', agoMs: 0, caller: 'fails' }, 'codes');
    await pass(1);
    expect((await answer).facts).toEqual([{ kind: 'error', subject: 'n2', at: 0, code: 'fact.once', values: {}, text: 'once' }]);
  });

  it('outlast a restart that has destroyed the evidence', async () => {
    const { fail, seen, pass, restarted, conditionOf } = await site({ restartCures: false });
    seen.set('n1', [HOLDER]);
    fail('n1');
    while (restarted().length === 0) await pass(1);
    seen.set('n1', [LOGGED]);
    await pass(60);
    expect(conditionOf('n1')?.facts).toMatchObject([LOGGED, HOLDER]);
  });
});
