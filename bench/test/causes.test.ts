// Replays the facts that real runs of the benchmark of root causes have recorded.
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { baseFactsOf, CAUSES, type CauseFacts, findRootCause } from '@reknit/diagnosis/causes';
import { expect, test } from 'vitest';
import { newErrorsIn, omissionsIn } from '../src/causes/base-check.js';
import { SETS } from '../src/causes/sets.js';
import { partsOf } from './partial-facts.js';
import { newestErrorIn } from './recorded-baseline.js';

const DIRECTORY = new URL('../results/causes/', import.meta.url);
const FAULTS = Object.values(SETS).flat();
const RECORDINGS: readonly { name: string; confidence?: string; facts: CauseFacts }[] = readdirSync(DIRECTORY).map((file) => ({
  name: basename(file, '.json'),
  ...JSON.parse(readFileSync(new URL(file, DIRECTORY), 'utf8')),
}));

test.each(RECORDINGS)('the facts of $name lead to its cause', ({ name, confidence, facts }) => {
  const cause = findRootCause(facts);
  expect(FAULTS.find((fault) => fault.name === name)?.expected).toContain(cause?.name ?? 'unknown');
  expect(cause?.confidence).toBe(confidence);
});

test.each(RECORDINGS)('the page for $name has the newest error and the change', ({ facts }) => {
  const baseline = { errors: [newestErrorIn(facts)], hasChange: facts.changes.length > 0 };
  expect(omissionsIn({ rootCause: findRootCause(facts), facts: baseFactsOf(facts) }, facts.at, baseline)).toEqual([]);
});

test('a page with only the type of a new error, and without the change, tells less than the log', () => {
  const log = [
    '12:00:07 ERROR cache miss 7',
    'Traceback (most recent call last):',
    '  File "a.py"',
    'PDOException: could not find driver',
    '12:00:08 ERROR cache miss 8',
  ];
  const errors = [newErrorsIn(log, ['11:00:00 ERROR cache miss 1'])];
  expect(omissionsIn({ text: 'a new error: PDOException' }, 0, { errors, hasChange: true })).toEqual([
    'the error "PDOException: could not find driver"',
    'the change',
  ]);
});

test('the month in a time stamp counts neither for nor against a page', () => {
  const baseline = { errors: [['91:M 05 Jan 2027 12:33:25.766 # Background saving error']], hasChange: false };
  expect(omissionsIn({ text: 'Background saving error' }, 0, baseline)).toEqual([]);
  expect(omissionsIn({ text: '640:C 05 Jan 2027 12:33:25.686 # error while saving' }, 0, baseline)).toHaveLength(1);
});

test('no recorded error is confirmed on a system on which nothing is wrong', () => {
  const sound = RECORDINGS.find(({ name }) => name === 'error-in-url')!.facts;
  for (const { name, facts } of RECORDINGS) {
    const errors = facts.errors.map((error) => ({ ...error, source: 'log' as const, lastAt: sound.at }));
    expect(findRootCause({ ...sound, errors })?.confidence, name).not.toBe('confirmed');
  }
});

test("another program's pid file is not blamed for a locked database", () => {
  const { facts } = RECORDINGS.find(({ name }) => name === 'py-sqlite-lock')!;
  const paths = [
    { named: 'a.pid', path: '/srv/a.pid', isOwn: true, exists: true, mount: '/', holder: { pid: 7, name: 'nginx' } },
  ];
  expect(findRootCause({ ...facts, paths })?.summary).toBe('its database file is locked');
});

test('a loop that paused during one of four looks is not called idle', () => {
  const { facts } = RECORDINGS.find(({ name }) => name === 'unused-full-disk')!;
  const causeAt = (runnableShare: number) => findRootCause({ ...facts, process: { ...facts.process!, runnableShare } })?.name;
  expect(causeAt(0)).toBe('deadlock');
  expect(causeAt(0.75)).not.toBe('deadlock');
});

test('the server behind a full proxy is blamed only if it does not read, or if an answer is overdue', () => {
  const { facts } = RECORDINGS.find(({ name }) => name === 'nginx-long-polls')!;
  const server = { address: facts.peers[0]!.address, connections: 31, waitedMs: 8000 };
  const polled = { ...facts, waiting: { servers: [server], holders: [] } };
  const unread = { ...facts, waiting: { servers: [{ ...server, isUnread: true }], holders: [] } };
  const overdue: CauseFacts = { ...polled, probe: { ...facts.probe!, outcome: 'silent' } };
  const causes = [polled, unread, overdue].map((each) => findRootCause(each)?.name);
  expect(causes).toEqual(['pool-exhausted', 'dependency-slow', 'dependency-slow']);
});

test.each([
  ['unit-failed', 'it needs vpn, which has failed'],
  ['unit-ended', 'it needs vpn, which has become inactive by itself'],
  ['namespace-gone', 'it shares the network namespace of vpn, which does not run'],
  ['namespace-replaced', 'it is cut off, because it shares the network namespace of vpn, which has restarted'],
] as const)("an owner's record of the kind %s goes before the errors that follow from it", (kind, summary) => {
  const binding = { kind, name: 'vpn', namespace: 'network', command: 'look' } as const;
  for (const { name, facts } of RECORDINGS.filter(({ name }) =>
    ['nginx-upstream-gone', 'go-client-timeout', 'node-health-body'].includes(name),
  ))
    expect(findRootCause({ ...facts, binding }), name).toMatchObject({ name: 'bound-service', summary });
});

test('no two causes share a name or a precedence', () => {
  for (const key of ['name', 'precedence'] as const) expect(new Set(CAUSES.map((each) => each[key])).size).toBe(CAUSES.length);
});

test('no advice deletes or kills unless its cause is confirmed', () => {
  const unproven = RECORDINGS.flatMap(({ facts }) => findRootCause(facts) ?? []).filter(
    ({ confidence }) => confidence === 'likely',
  );
  for (const { nextStep } of [...CAUSES, ...unproven])
    expect(nextStep).not.toMatch(/\b(?:rm|remove(?! the {2}&)|delete|kill|stop|end it|restart |chmod|evict|pg_terminate)/);
});

test.each(RECORDINGS)('the facts of $name name no other cause if some are missing', ({ name, facts }) => {
  const allowed = [...FAULTS.find((fault) => fault.name === name)!.expected, 'new-error', 'unknown'];
  for (const [missing, rest] of partsOf(facts)) expect(allowed, missing).toContain(findRootCause(rest)?.name ?? 'unknown');
});
