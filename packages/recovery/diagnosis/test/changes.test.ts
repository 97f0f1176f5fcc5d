// Which recent change is blamed for a failure, and which is not.
import { type Message, say } from '@reknit/base/codes';
import type { RootCause, Signs } from '@reknit/model';
import { expect, test } from 'vitest';
import { DeployLog } from '../../engine/src/deploy-log.js';
import { type RecentChange, receivedAt } from '../../model/src/changes.js';
import type { Rollout, Step } from '../../rollout/src/record.js';
import { likely } from '../src/diagnose/chain/links.js';
import { type Place, type Testimony, testimonyOf } from '../src/diagnose/chain/testimony.js';
import { traceFailure } from '../src/diagnose/chain/trace.js';
import { withoutText } from '../src/diagnose/chain/withhold.js';

const tracedCause = async (...args: Parameters<typeof traceFailure>) => (await traceFailure(...args)).cause;

const ONSET = 10_000_000;
const NOW = ONSET + 20_000;
const CALLS = {
  'web-1': ['api', 'db', 'migrate'],
  'api-1': [],
  'db-1': [],
  'writer-1': ['db'],
  'migrate-1': ['db'],
  'blog-1': [],
};

const placeOf = (subject: string, calls: readonly string[]): Place => ({
  ...{ subject, component: subject.slice(0, -2), host: 'a', listens: [], calls, isServing: subject !== 'web-1' },
  job: subject === 'migrate-1' ? 'sound' : undefined,
});
const PLACES = Object.entries(CALLS).map(([subject, calls]) => placeOf(subject, calls));

/** @param seconds how long before the onset it was complete */
const deploy = (seconds: number, more: Partial<RecentChange> = {}): RecentChange => ({
  ...{ kind: 'deploy', what: ['cwd'], revision: 7, rollback: 'host' },
  ...{ from: ONSET - 1000 * (seconds + 1), until: ONSET - 1000 * seconds, ...more },
});
const job = (seconds: number) => deploy(seconds, { kind: 'job', what: [] });
const edit = (seconds: number) => deploy(seconds, { kind: 'edit', what: ['/srv/shop.ini'] });

const own = (name: string, summary: Message): RootCause => ({
  ...likely(name, summary, say('fix.new-error')),
  location: 'deployment',
});
const ERROR = own('new-error', say('cause.new-error.unknown', { error: '404' }));
const REJECTED: RootCause = { ...ERROR, evidence: [{ source: 'log', text: 'null value violates not-null constraint' }] };
const BUG = own('new-error', say('cause.new-error', { error: 'KeyError in app.py:11' }));
const DOWN: RootCause = {
  ...likely('dependency-down', say('cause.dependency-down.unreachable', { service: 'mail' }), say('fix.dependency-down')),
  confidence: 'confirmed',
};
const NO_FILE = own('missing-file', say('cause.missing-file', { name: '($PAGE)' }));
const FULL = own('disk-full', say('cause.disk-full', { mount: '/' }));
const LOGIN = own('credentials-rejected', say('cause.credentials-rejected', { service: 'db' }));
const SCHEMA = own('schema-mismatch', say('cause.schema-mismatch'));

function testify(place: Place, change: RecentChange | undefined, cause?: RootCause): Testimony {
  const signs = { state: place.isServing ? 'passing' : 'failing', clues: [], isWaiting: false, settings: {} } as const;
  const timeline = { now: NOW, changes: change ? [change] : [], wellUntil: ONSET, probeEveryMs: 1000 };
  return testimonyOf({ rootCause: cause, outlook: { signs, calls: [], words: [], timeline } }, place, PLACES)!;
}

function trace(cause: RootCause | undefined, changes: Record<string, RecentChange>, places = PLACES) {
  const origin = { ...testify(places[0]!, changes['web-1'], cause), place: places[0]! };
  return tracedCause(origin, NOW - ONSET, { places, ask: async (place) => testify(place, changes[place.subject]) });
}

test.each([
  ['its own deploy, seconds before a new error', ERROR, { 'web-1': deploy(3) }, 'web'],
  [
    'new limits, minutes before its memory runs out',
    own('out-of-memory', say('cause.out-of-memory')),
    { 'web-1': deploy(300, { what: ['limits'] }) },
    'web',
  ],
  ["a callee's deploy", ERROR, { 'api-1': deploy(0) }, 'api'],
  ['the deploy of another user of its database', ERROR, { 'writer-1': deploy(0) }, 'writer'],
  ['an edit, although it logs nothing', undefined, { 'web-1': edit(0) }, 'web'],
  ['an edit since which it has never been ready', undefined, { 'web-1': { ...edit(0), until: undefined } }, 'web'],
  ['a migration, minutes before a column is missed', SCHEMA, { 'migrate-1': job(300) }, 'migrate'],
  ['the one of two deploys that it has not survived', ERROR, { 'web-1': deploy(9), 'api-1': deploy(0) }, 'api'],
  ["a callee's deploy, and not the job of the same release", ERROR, { 'api-1': deploy(0), 'migrate-1': job(0) }, 'api'],
  ['the job of its own release for a missing column', SCHEMA, { 'web-1': deploy(0), 'migrate-1': job(0) }, 'migrate'],
  ['a job that it has barely survived, for an error about data', REJECTED, { 'migrate-1': job(3) }, 'migrate'],
  ['a proven deploy that it has not survived this time', ERROR, { 'web-1': deploy(0, { isProven: true }) }, 'web'],
  ['an edit that it read just before a login was refused', LOGIN, { 'web-1': { ...edit(5), writtenAt: 1 } }, 'web'],
  ['a deploy since which a file is missing', NO_FILE, { 'web-1': deploy(0) }, 'web'],
  ['a variable that the cause names', NO_FILE, { 'web-1': deploy(90, { what: ['env.PAGE'] }) }, 'web'],
])('it blames %s', async (_, cause, changes, component) => {
  expect((await trace(cause, changes))?.change?.component).toBe(component);
});

test.each([
  ['the deploy of an unrelated program', ERROR, { 'blog-1': deploy(0) }],
  ['its own deploy, after which it was well for a while', ERROR, { 'web-1': deploy(20) }],
  ['its own deploy for one exit without a cause', undefined, { 'web-1': deploy(20) }],
  ['its own deploy for one deadlock', own('deadlock', say('cause.deadlock')), { 'web-1': deploy(20) }],
  ["a callee's deploy, after which it was well for a while", ERROR, { 'api-1': deploy(20) }],
  ['a job, after which it was well for a while', REJECTED, { 'migrate-1': job(20) }],
  [
    'an edit of the file in which a later error is raised',
    BUG,
    { 'web-1': { ...edit(20), what: ['/srv/app.py'], writtenAt: 1 } },
  ],
  ['an unread edit for a service that is confirmed to be down', DOWN, { 'web-1': edit(0) }],
  [
    'its own deploy, the first time that its memory runs out',
    own('out-of-memory', say('cause.out-of-memory')),
    { 'web-1': deploy(20) },
  ],
  ['a deploy of an hour ago', ERROR, { 'web-1': deploy(3600) }],
  ['a deploy with which it has served clients', ERROR, { 'web-1': deploy(300, { isProven: true }) }],
  ['an edit, minutes before a login was refused', LOGIN, { 'web-1': { ...edit(300), writtenAt: 1 } }],
  ['a deploy after the onset', ERROR, { 'web-1': deploy(-10) }],
  ["a callee's deploy that it has survived for minutes", ERROR, { 'api-1': deploy(300) }],
  ['a callee that is still starting', ERROR, { 'api-1': deploy(0, { until: undefined }) }],
  ['a deploy for a column that vanished later', SCHEMA, { 'web-1': deploy(5) }],
  ['an unread edit for a later deadlock', own('deadlock', say('cause.deadlock')), { 'web-1': edit(5) }],
  ['a job that it has survived, for an error that says nothing of data', ERROR, { 'migrate-1': job(3) }],
  ['a deploy for a full disk', FULL, { 'web-1': deploy(0) }],
  ['a deploy for a file that vanished later', NO_FILE, { 'web-1': deploy(5) }],
  ["a callee's deploy for its own missing file", NO_FILE, { 'api-1': deploy(0) }],
])('it does not blame %s', async (_, cause, changes) => {
  expect((await trace(cause, changes))?.change).toBeUndefined();
});

test.each([
  [{ 'api-1': deploy(0) }, /^to undo revision 7, run {2}reknit rollback {2}on a$/],
  [{ 'api-1': deploy(0, { rollback: 'fleet' }) }, /reknit rollback --fleet/],
  [{ 'api-1': deploy(0, { rollback: undefined }) }, /^(?!.*rollback).*only revision 7.*reknit apply/],
  [{ 'web-1': deploy(0), 'migrate-1': job(9) }, /^first check .* migrate has run since; .*reknit rollback/],
  [{ 'web-1': deploy(0, { isRollingOut: true }) }, /^revision 7 is still being rolled out.*only if .*reknit rollback/],
  [{ 'api-1': deploy(0, { what: ['/srv/api.env'] }) }, /^(?!.*rollback)check \/srv\/api.env/],
  [{ 'api-1': deploy(0, { what: ['cwd', '/srv/api.env'] }) }, /reknit rollback.*check \/srv\/api.env/],
  [{ 'web-1': edit(0) }, /^(?!.*rollback)check \/srv\/shop.ini/],
  [{ 'migrate-1': job(0) }, /^(?!.*rollback).*reknit logs migrate/],
])('the advice names a rollback only if that undoes the change (%#)', async (changes, advice) => {
  expect((await trace(ERROR, changes))?.nextStep).toMatch(advice);
});

async function blamedWith(cause: RootCause, change: RecentChange, signs: Partial<Signs>, goodStarts: number[] = []) {
  const told = testify(PLACES[0]!, change, cause);
  const origin = { ...told, signs: { ...told.signs, ...signs }, timeline: { ...told.timeline!, goodStarts }, place: PLACES[0]! };
  return (await tracedCause(origin, NOW - ONSET, { places: PLACES, ask: async (place) => testify(place, undefined) }))?.change;
}

test.each([
  [['cwd'], [300], undefined],
  [['cwd'], [900, 300], undefined],
  [['env.LOG_LEVEL'], [300, 100], undefined],
  [['cwd'], [300, 100], 'deploy'],
  [['cwd'], [300, 2], undefined],
])('a bug is put down to an earlier deploy of %j only if it has come back (good starts %j s ago)', async (what, starts, kind) => {
  const goodStarts = starts.map((seconds) => ONSET - 1000 * seconds);
  expect((await blamedWith(BUG, deploy(300, { what }), {}, goodStarts))?.kind).toBe(kind);
});

test.each([
  [58, 'deploy'],
  [5, undefined],
  [200, undefined],
])('a deploy a minute before the probes failed is blamed for an error that began %i s before: %s', async (seconds, kind) => {
  expect((await blamedWith(ERROR, deploy(60), { errorMs: NOW - ONSET + 1000 * seconds }))?.kind).toBe(kind);
});

test.each([
  [2, 'deploy'],
  [40, undefined],
])('a caller that holds the connections is put down to its deploy of %i s before: %s', async (seconds, kind) => {
  const lead = { subject: 'api-1', sign: 'waiting', isKnown: true, connections: 50, usualConnections: 1, ports: [] };
  const origin = { ...testify(PLACES[0]!, deploy(seconds)), leads: [lead], place: PLACES[0]! };
  const ask = async (place: Place) =>
    testify(place, undefined, place.subject === 'api-1' ? own('overloaded', say('cause.overloaded')) : undefined);
  const cause = await tracedCause(origin, NOW - ONSET, { places: PLACES, ask });
  expect([cause?.summary.includes('holds 50'), cause?.change?.kind]).toEqual([true, kind]);
});

test('a missing column after a release names both its job and its code', async () => {
  const cause = await trace(SCHEMA, { 'web-1': deploy(0), 'migrate-1': job(0) });
  expect(cause?.summary).toMatch(/after the run of the job migrate and the deploy of web in revision 7/);
});

test('a callee that serves its new release is not called down', async () => {
  const down = likely('dependency-down', say('cause.dependency-down', { name: 'api' }), say('fix.dependency-down'));
  const cause = await trace(down, { 'api-1': deploy(0) });
  expect(cause?.summary).toBe('it has been failing since the deploy of api in revision 7 (cwd)');
});

test.each([
  [{ wasAway: true }, 'blog'],
  [{ sign: 'named' }, 'blog'],
  [{ sign: 'tolerated' }, undefined],
] as const)('a callee that only its log has named, with %o, gets the blame: %s', async (signs, component) => {
  const lead = { subject: 'blog-1', isKnown: false, connections: 0, usualConnections: 0, ports: [], ...signs };
  const origin = { ...testify(PLACES[0]!, undefined, ERROR), leads: [lead], place: PLACES[0]! };
  const ask = async (place: Place) => testify(place, place.subject === 'blog-1' ? deploy(0) : undefined);
  expect((await tracedCause(origin, NOW - ONSET, { places: PLACES, ask }))?.change?.component).toBe(component);
});

test('a deploy is confirmed only by a healthy instance that lacks it', async () => {
  const places = [...PLACES, placeOf('web-2', [])];
  expect((await trace(ERROR, { 'web-1': deploy(0) }))?.confidence).toBe('likely');
  expect((await trace(ERROR, { 'web-1': deploy(0) }, places))?.confidence).toBe('confirmed');
  expect((await trace(ERROR, { 'web-1': deploy(0), 'web-2': deploy(9) }, places))?.confidence).toBe('likely');
});

test('a job that fails is not told to reverse its own run', async () => {
  const place = { ...PLACES[4]!, job: 'failed', isServing: false } as const;
  const origin = { ...testify(place, job(0), ERROR), place };
  const cause = await tracedCause(origin, NOW - ONSET, { places: PLACES, ask: async (other) => testify(other, undefined) });
  expect(cause?.change).toBeUndefined();
});

test('a job is not followed as a callee that should serve', () => {
  expect(testify(PLACES[0]!, undefined).leads.map(({ subject }) => subject)).toEqual(['api-1', 'db-1']);
});

test("a host that withholds text tells when a file was edited, in the asker's time, but not which", () => {
  const { timeline } = withoutText(testify(PLACES[1]!, edit(0)), PLACES[1]!);
  expect(receivedAt(50_000, timeline!).changes).toMatchObject([{ what: [], until: 30_000 }]);
});

const STEP: Step = { action: 'restart', subject: 'web-1' };
const DONE: Step = { ...STEP, outcome: 'done' };
const rollout = (revision: number, more: Partial<Rollout> = {}): Rollout => ({
  ...{ revision, by: 'ada', phase: 'applied', onFailure: 'restore', steps: [DONE] },
  ...{ changes: [{ kind: 'restarted', component: 'web', subjects: ['web-1'], causes: ['cwd'] }], ...more },
});

function deploysAfter(...rollouts: readonly Rollout[]) {
  const log = new DeployLog();
  for (const [at, each] of rollouts.entries()) log.review(each, at);
  return log.of('web-1');
}

test('deploys are dated by their steps, and only the last can be rolled back', () => {
  expect(deploysAfter(rollout(2), rollout(3, { phase: 'applying', steps: [STEP] }), rollout(3), rollout(4))).toEqual([
    { kind: 'deploy', revision: 3, what: ['cwd'], from: 0, until: 2 },
    { kind: 'deploy', revision: 4, what: ['cwd'], from: 2, until: 3, rollback: 'host' },
  ]);
});

test.each([
  [['cwd'], 1],
  [[], 0],
])('a restart is told as a deploy only if it has changed something: %j', (causes, told) => {
  const log = new DeployLog();
  log.review(rollout(2), 0);
  log.review(rollout(3, { changes: [{ kind: 'restarted', component: 'web', subjects: ['web-1'], causes }] }), 1);
  expect(log.withLatest('web-1', [], 2)).toHaveLength(told);
});

test('a deploy is marked while its rollout may still go back', () => {
  expect(deploysAfter(rollout(2), rollout(3, { phase: 'applying', steps: [STEP] }))).toMatchObject([{ isRollingOut: true }]);
});

test.each([
  rollout(4, { code: 'revision.rollback' }),
  rollout(4, { isFallBack: true, steps: [] }),
  rollout(3, { phase: 'restored', steps: [DONE, { ...DONE, isRestoring: true }] }),
])('a deploy that was undone is no longer suspected (%#)', (undoing) => {
  expect(deploysAfter(rollout(2), rollout(3), undoing)).toEqual([]);
});

test.each([deploy(0), edit(0)])('the advice for a change of kind $kind names the host only in a fleet', async (change) => {
  const alone = PLACES.map((place) => ({ ...place, isOnlyHost: true }));
  expect((await trace(ERROR, { 'web-1': change }))?.nextStep).toMatch(/ on a\b/);
  expect((await trace(ERROR, { 'web-1': change }, alone))?.nextStep).not.toMatch(/ on a\b/);
});
