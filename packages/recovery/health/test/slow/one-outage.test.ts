// An outage along a chain has one page, and further pages and `status` tell only what is new and still holds.
import { say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { expect, it } from 'vitest';
import { explanationOf } from '../../../diagnosis/src/diagnose/causes/cause-entry.js';
import { DISK, LOGGED, observedSite, SLOW } from '../../../engine/test/support/examined-programs.js';
import { accountOf } from '../../src/account.js';
import { withPresentErrors } from '../../src/conditions/ceased-errors.js';

const CHAIN = { n1: 'n2', n2: 'n3' };
const SCHEMA: RootCause = { ...DISK, name: 'schema-mismatch', summary: 'a table is missing', confidence: 'likely' };
const logged = (message: string) => ({ ...LOGGED, quote: [message] });
const errorCause = (error: string): RootCause => ({
  ...SCHEMA,
  name: 'new-error',
  location: 'process',
  ...explanationOf({ summary: say('cause.new-error', { error }), nextStep: say('fix.new-error') }),
  evidence: [{ source: 'log', text: error }],
});

it.each([
  [['n1', 'n2', 'n3'], 2],
  [['n3', 'n2', 'n1'], 2],
  [['n1', 'n2', 'n3'], 13],
])('pages a chain once if %j fail %i s apart, and no examination ends in time', async (order, apart) => {
  const { fail, pass, pages } = await observedSite({ callees: CHAIN, examinationMs: 60_000 });
  await pass(10);
  for (const subject of order) {
    fail(subject);
    await pass(apart);
  }
  await pass(90);
  expect(pages).toMatchObject([{ outage: true }]);
});

it('follows only the page of the callee if two pages turn out to be about one outage', async () => {
  const callees: Record<string, string> = {};
  const { fail, pass, pages } = await observedSite({ callees });
  fail('n1');
  fail('n2');
  await pass(15);
  callees.n1 = 'n2';
  await pass(35);
  const before = pages.length;
  fail('n2', DISK);
  await pass(30);
  expect(pages.slice(before)).toMatchObject([{ subject: 'component/n2', components: ['n1', 'n2'] }]);
});

it('pages a caller by itself that fails long after its callee', async () => {
  const { fail, pass, pages } = await observedSite({ callees: CHAIN, examinationMs: 60_000 });
  await pass(10);
  fail('n3');
  await pass(90);
  fail('n2');
  await pass(30);
  expect(pages.map(({ subject }) => subject)).toEqual(['component/n3', 'component/n2']);
});

it('addresses a page to the component that it was traced to, although that passes its probes', async () => {
  const { fail, pass, pages } = await observedSite();
  const chain = ['n1', 'n2', 'n3'].map((subject) => ({ subject, component: subject, host: 'a', text: '', confidence: 'likely' }));
  fail('n1', { ...SLOW, confidence: 'likely', chain });
  await pass(20);
  expect(pages).toMatchObject([{ components: ['n1', 'n2', 'n3'] }]);
});

it('sends no page for a mere error that a known cause replaces soon', async () => {
  const { fail, pass, pages } = await observedSite();
  for (const [cause, seconds] of [
    [undefined, 15],
    [errorCause('KeyError'), 10],
    [SCHEMA, 60],
  ] as const) {
    fail('n1', cause);
    await pass(seconds);
  }
  expect(pages.map(({ rootCause }) => rootCause?.name)).toEqual([undefined, SCHEMA.name]);
});

it('sends no second page for an error that the first one quotes', async () => {
  const { fail, seen, pass, pages } = await observedSite();
  seen.set('n1', [LOGGED]);
  fail('n1');
  await pass(20);
  fail('n1', errorCause('KeyError: rates'));
  await pass(60);
  expect(pages).toHaveLength(1);
});

it('sends no third page for a guess about the error that the second has told', async () => {
  const { fail, seen, pass, pages } = await observedSite();
  fail('n1');
  await pass(15);
  seen.set('n1', [LOGGED]);
  for (const cause of [errorCause('KeyError: rates'), SCHEMA]) {
    fail('n1', cause);
    await pass(60);
  }
  expect(pages.map(({ rootCause }) => rootCause?.name)).toEqual([undefined, 'new-error']);
});

it('calls another cause a correction, and does not replace a known cause by a mere error', async () => {
  const { fail, pass, pages } = await observedSite();
  const chain = ['n1', 'n3'].map((subject) => ({ subject, component: subject, host: 'a', text: '', confidence: 'likely' }));
  for (const cause of [SCHEMA, { ...errorCause('KeyError'), chain }, DISK]) {
    fail('n1', cause);
    await pass(40);
  }
  expect(pages.map(({ rootCause, isCorrection }) => [rootCause?.name, isCorrection])).toEqual([
    [SCHEMA.name, undefined],
    [DISK.name, true],
  ]);
});

it('names the present error in place of one that has ceased, in the condition and in the correction', async () => {
  const { fail, seen, pass, pages, conditionOf } = await observedSite();
  seen.set('n1', [logged('FATAL: terminating connection')]);
  fail('n1', errorCause('FATAL: terminating connection'));
  await pass(20);
  seen.set('n1', [logged('FATAL: the file contains errors')]);
  await pass(60);
  expect(conditionOf('n1')?.rootCause?.summary).toContain('the file contains errors');
  expect(pages.map(({ text }) => text.split('\n')[0])).toEqual([
    expect.stringContaining('terminating connection'),
    expect.stringMatching(/^correction: .*the file contains errors/),
  ]);
});

it("gives a caller the present cause of its callee in place of that callee's ceased error", () => {
  const chain = ['n1', 'n2'].map((subject) => ({ subject, component: subject, host: 'a', text: '', confidence: 'likely' }));
  const facts = [
    { ...logged('UndefinedTable: orders'), subject: 'n2', at: 40_000 },
    { ...logged('ZeroDivisionError'), subject: 'n2', at: 0 },
  ];
  const caller = { id: 'component/n1', kind: 'component', name: 'n1', rootCause: { ...errorCause('ZeroDivisionError'), chain } };
  const callee = { id: 'component/n2', kind: 'component', name: 'n2', rootCause: SCHEMA, facts };
  const { rootCause } = withPresentErrors(caller, [caller, callee]);
  expect(rootCause).toMatchObject({
    name: SCHEMA.name,
    summary: 'n2: a table is missing',
    chain: [{}, { text: SCHEMA.summary }],
  });
});

it('advises to start a callee that was stopped on request, and not to repair it', () => {
  const stopped = { id: 'component/n3', kind: 'component', name: 'n3', state: 'down', isStopped: true, next: 'reknit start n3' };
  const { rootCause } = accountOf({ rootCause: { ...SLOW, name: 'dependency-down' } }, [stopped]);
  expect(rootCause?.nextStep).toBe('run  reknit start n3');
});
