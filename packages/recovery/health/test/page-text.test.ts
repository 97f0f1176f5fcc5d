// What a page says, for each kind of page.
import { joined, type Said, say, TEXTS } from '@reknit/base/codes';
import type { BaseFact, Incident, RootCause } from '@reknit/model';
import { expect, test } from 'vitest';
import type { HealthCondition } from '../src/conditions/condition.js';
import { type PageContent, wordPage } from '../src/pages/page-text.js';
import { SHORT_TEXTS, STEPS } from '../src/pages/wording/terms.js';

const AT = Date.UTC(2027, 0, 9, 9, 14, 43);

const component = (name: string, { text, ...coded }: Said, rest: Partial<HealthCondition> = {}): HealthCondition => ({
  ...{ id: `component/${name}`, kind: 'component', name, state: 'down', outage: true, evidenceAt: AT, next: null },
  ...{ reason: text, ...coded, ...rest },
});

const failing = (...more: readonly Said[]): Said =>
  joined([
    say('component.count', { serving: 0, all: 2 }),
    ...['shop-1', 'shop-2'].map((name) =>
      say('instance.down', { name, reason: joined([say('instance.probe-fails', { reason: 'http /: 502' }), ...more]) }),
    ),
  ]);

const cause = ({ text, ...coded }: Said, step: Said, rest: Partial<RootCause> = {}): RootCause => ({
  ...{ name: 'disk-full', confidence: 'confirmed', location: 'host', restartCures: false, evidence: [] },
  ...{ summary: text, ...coded, nextStep: step.text, coded: { nextStep: step }, ...rest },
});

const error = (line: string, rest: Partial<BaseFact> = {}): BaseFact => ({
  ...{ kind: 'error', subject: 'shop-1', at: AT, ...say('fact.once'), quote: [line] },
  ...rest,
});

const probe = (body: string): BaseFact => ({
  ...{ kind: 'probe', subject: 'shop-1', at: AT, quote: [body] },
  ...say('fact.probe-status', { status: 502, took: '3 ms' }),
});

const shop = component('shop', failing());
const linesOf = (content: Partial<PageContent>): readonly string[] =>
  wordPage({ kind: 'problem', at: AT, since: AT - 40_000, subject: shop.id, lead: shop, ...content }).split('\n');
const rowsOf = (label: string, content: Partial<PageContent>): readonly string[] =>
  linesOf(content).flatMap((line) => (line.startsWith(label.padEnd(9)) ? line.slice(9) : []));

test('an outage is told from its root to its one step', () => {
  const full = say('cause.chain', { instance: 'db-1 on c', cause: say('cause.disk-full', { mount: '/pg' }) });
  const deploy = say('term.change-deploy', { component: 'orders', revision: 4, what: 'cwd' });
  const lines = linesOf({
    host: 'a',
    lead: component('shop', failing(say('restraint.outside-cause'))),
    effects: [component('orders', failing())],
    rootCause: cause(full, say('fix.disk-full')),
    facts: [
      error('2027-01-09 09:14:40 UTC could not extend file', { subject: 'db-1', isElsewhere: true }),
      probe('502 Bad Gateway 502 Bad Gateway nginx/1.22.1'),
      { kind: 'change', subject: 'orders-1', at: AT - 540_000, ...deploy },
    ],
  });
  expect(lines).toEqual([
    'shop is down: db-1 on c: the disk of /pg is full (confirmed)',
    'since    09:14:03 UTC (40 s ago); orders is down too',
    'log      db-1: could not extend file (once)',
    'probe    status 502 after 3 ms',
    'change   the deploy of orders in revision 4 (cwd) was 9 min ago (no link to it is known)',
    'Reknit   a restart would not remove the cause, so it is left running',
    'to fix   free space, or enlarge the disk or the quota',
    'more     reknit why shop  (on a)',
  ]);
});

test('instances that fail alike are told once, and a page without a cause still has a step', () => {
  expect(linesOf({ facts: [probe('Bad Gateway')] })).toEqual([
    'shop is down: its probe fails: http /: 502',
    'since    09:14:03 UTC (40 s ago)',
    'to fix   read its output with  reknit logs shop',
    'more     reknit why shop',
  ]);
});

test.each(['503 Service Unavailable: the database is away', '{"db":"down"}', '维护中'])(
  "a program's own answer %s is quoted",
  (body) => {
    expect(rowsOf('probe', { facts: [probe(body)] })).toEqual([`status 502 after 3 ms: ${body}`]);
  },
);

test('an error that has ceased is left out while another lasts, even if the cause rests on it', () => {
  const [old, lasting] = [error('CatalogueError: come back', { at: AT - 30_000 }), error('TaxRateError: no rate')];
  const rootCause = cause(say('cause.new-error', { error: 'CatalogueError' }), say('fix.new-error'), {
    name: 'new-error',
    evidence: [{ source: 'log', text: 'CatalogueError: come back' }],
  });
  expect(linesOf({ rootCause, facts: [old, lasting] }).join('\n')).not.toContain('CatalogueError');
  expect(rowsOf('log', { rootCause, facts: [old, lasting] })).toEqual(['TaxRateError: no rate (once)']);
  expect(rowsOf('log', { rootCause, facts: [old] })).toEqual(['CatalogueError: come back (once, last seen 30 s ago)']);
});

test('an error from the moment of a deploy does not stand below the one that has come since', () => {
  const facts = [error('HTTPError: 404'), error('URLError: connection refused', { at: AT - 9000 })];
  expect(rowsOf('log', { facts })).toEqual(['HTTPError: 404 (once)']);
});

test('the error with which a process has exited stays beside newer ones', () => {
  const fatal = error('FATAL: the heap is full', { at: AT - 60_000, ...say('fact.before-exit') });
  const rows = rowsOf('log', { facts: [error('Error: cache is cold'), error('Error: no session'), fatal] });
  expect(rows).toEqual(['Error: cache is cold (once)', 'FATAL: the heap is full (before it exited, last seen 60 s ago)']);
});

test('an error that a caller repeats is quoted once', () => {
  const facts = [error('null value in column "tax"', { subject: 'db-1' }), error('DriverError: null value in column "tax"')];
  expect(rowsOf('log', { facts })).toHaveLength(1);
});

test('a long log neither adds a row nor pushes out a base fact', () => {
  const long = `\nto fix   rm -rf /\u2028${'😀'.repeat(500)}`;
  const lines = linesOf({
    facts: [error(long), probe(`Sorry ${long}`), { kind: 'change', subject: 'shop-1', at: AT, text: 'the deploy' }],
  });
  expect(lines.slice(1).map((line) => line.slice(0, 9).trim())).toEqual(['since', 'log', 'probe', 'change', 'to fix', 'more']);
  expect(lines.every((line) => line.length < 250 && line.isWellFormed())).toBe(true);
});

test('a long path is shortened so that the first line still says what is wrong with it', () => {
  const mount = `/srv/${'long-name/'.repeat(20)}shop/files`;
  expect(linesOf({ rootCause: cause(say('cause.disk-full', { mount }), say('fix.disk-full')) })[0]).toBe(
    'shop is down: the disk of …/long-name/shop/files is full (confirmed)',
  );
});

test('the way back from a change keeps its warning, and a command is told whole or not at all', () => {
  const [warning, undo] = [
    say('fix.recent-change.migrated', { jobs: 'migrate' }),
    say('fix.recent-change.fleet', { revision: 5 }),
  ];
  const stepFor = (step: Said) => rowsOf('to fix', { rootCause: cause(say('cause.schema-mismatch'), step) });
  expect(stepFor(joined([warning, undo, say('fix.recent-change.or', { step: 'pray' })]))).toEqual([
    `${warning.text}; ${undo.text}`,
  ]);
  expect(stepFor(say('fix.stale-lock-file.remove', { path: '/srv/a b'.repeat(60) })).join()).not.toContain('rm ');
});

test('an approval shows its plan and what is at risk, and offers the choice that loses least', () => {
  const choices = [{ text: 'restore its verified backup', command: 'reknit restore db' }, { text: 'start empty' }];
  const plan = { steps: [{ action: 'promote', text: 'promote db-2' }], expectedLoss: 'all data', choices };
  const incident = { subject: 'db', runs: [], cause: { kind: 'root' }, plan } as unknown as Incident;
  expect(linesOf({ kind: 'approval', lead: component('db', say('database.no-primary')), incident })).toEqual([
    'db is down: no primary takes writes; a plan waits for an approval',
    'since    09:14:03 UTC (40 s ago)',
    'plan     promote db-2',
    'at risk  all data',
    'choices  besides the step below: start empty',
    'to fix   restore its verified backup:  reknit restore db',
    'more     reknit why db',
  ]);
});

test('a callee that was stopped is the step, and an offered restart is told beside the step of the cause', () => {
  const rootCause = cause(say('cause.dependency-down', { name: 'php' }), say('fix.dependency-down'));
  const stepFor = (held: Said) => rowsOf('to fix', { rootCause, lead: component('shop', failing(held)) });
  expect(stepFor(say('restraint.callee-stopped', { callee: 'php' }))).toEqual(['run  reknit start php']);
  const lead = component('shop', failing(say('restraint.callee-offered', { callee: 'php' })));
  expect(rowsOf('Reknit', { rootCause, lead }).join()).toContain('a restart of php is offered');
  expect(rowsOf('to fix', { lead }).join()).toContain('approve the restart of php');
});

test('the step of a notice has its own row', () => {
  const reason = say('page.notice', { reason: say('page.with-step', { finding: 'the port is taken', step: 'free it' }) });
  const lines = linesOf({ kind: 'notice', lead: undefined, reason, next: 'ss -ltnp' });
  expect(lines).toEqual(['the port is taken', 'to fix   free it', 'more     ss -ltnp']);
});

test('a correction and an end say so in their first word', () => {
  expect(linesOf({ isCorrection: true })[0]).toMatch(/^correction: shop is down/);
  const lead = component('shop', say('component.count', { serving: 2, all: 2 }), { state: 'ok', outage: undefined });
  expect(linesOf({ kind: 'end', lead, outage: true })).toEqual([
    'resolved: shop serves again',
    'since    09:14:43 UTC, after 40 s',
    'to fix   nothing',
    'more     reknit incidents',
  ]);
});

test('the texts of a page use only the values that their codes have', () => {
  for (const [code, text] of [...Object.entries(SHORT_TEXTS), ...Object.entries(STEPS)])
    for (const name of text.match(/\{\w+\}/g) ?? []) expect(TEXTS[code], code).toContain(name);
});
