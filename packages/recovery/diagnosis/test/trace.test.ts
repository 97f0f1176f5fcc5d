// The rules by which a failure is followed through other instances.
import { say } from '@reknit/base/codes';
import type { RootCause, Signs } from '@reknit/model';
import { expect, test } from 'vitest';
import { explanationOf } from '../src/diagnose/causes/cause-entry.js';
import { explainsLess } from '../src/diagnose/chain/links.js';
import { type Lead, type Place, placesAt, type Testimony, testimonyOf } from '../src/diagnose/chain/testimony.js';
import { traceFailure } from '../src/diagnose/chain/trace.js';
import { withoutText } from '../src/diagnose/chain/withhold.js';

const STALE: RootCause = {
  name: 'stale-lock-file',
  ...explanationOf({
    summary: say('cause.stale-lock-file', { path: '/ada' }),
    nextStep: say('fix.stale-lock-file.remove', { path: '/ada' }),
  }),
  ...{ confidence: 'confirmed', location: 'host', restartCures: false },
  evidence: [
    { source: 'log', text: 'no order of ada' },
    { source: 'system', ...say('evidence.dead-pid', { pid: 7 }) },
  ],
};

const placeOf = (name: string, more: Partial<Place> = {}): Place => ({
  subject: name,
  component: name,
  host: name,
  listens: [],
  calls: [],
  isServing: true,
  ...more,
});
const calls = (subject: string, sign?: Lead['sign']): Lead => ({
  subject,
  sign,
  isKnown: true,
  connections: 0,
  usualConnections: 0,
  ports: [],
});
const failing = (leads: Lead[], cause?: RootCause, signs: Partial<Signs> = {}): Testimony => ({
  leads,
  cause,
  signs: { state: 'failing', clues: [], isWaiting: false, ...signs },
});

const ROLES: Record<string, Partial<Place>> = { migrate: { job: 'failed' }, postgresql: { holdsData: true } };

async function trace(fleet: Record<string, Testimony>, users: Lead[] = []) {
  const asked: string[] = [];
  const places = Object.keys(fleet).map((name) => placeOf(name, ROLES[name]));
  const ask = async ({ subject }: Place) => {
    asked.push(subject);
    return fleet[subject]!;
  };
  const { cause, unrelated } = await traceFailure({ ...Object.values(fleet)[0]!, place: places[0]! }, 5000, {
    places,
    ask,
    usersOf: async () => users,
  });
  return { asked, cause, unrelated, chain: cause?.chain?.map(({ subject }) => subject) };
}

test('a chain does not lead from a database on to another client that suffers from it', async () => {
  const full: RootCause = {
    name: 'database-connections',
    ...explanationOf({
      summary: say('cause.database-connections.reported', { service: 'postgresql' }),
      nextStep: say('fix.database-connections'),
    }),
    ...{ confidence: 'likely', location: 'dependency', restartCures: false, evidence: [] },
    blamed: { kind: 'component', name: 'postgresql' },
  };
  const signs = { clues: ['database-connections'] };
  const { chain } = await trace({
    report: failing([calls('postgresql', 'named')], undefined, signs),
    postgresql: failing([calls('shop', 'named')], undefined, signs),
    shop: failing([calls('postgresql', 'named')], full, signs),
  });
  expect(chain).toEqual(['report', 'postgresql']);
});

test('a circle of calls asks each instance once', async () => {
  const { asked, chain } = await trace({
    a: failing([calls('b')]),
    b: failing([calls('c'), calls('a')]),
    c: failing([calls('a'), calls('b')], STALE),
  });
  expect([asked, chain]).toEqual([
    ['b', 'c'],
    ['a', 'b', 'c'],
  ]);
});

test.each([
  ['passing', 'c'],
  ['failing', 'b'],
] as const)('beside a lasting fault in c, a killed callee b that is %s makes %s the root', async (state, root) => {
  const { chain } = await trace({
    a: failing([calls('b', 'named'), calls('c', 'named')]),
    b: failing([], { ...STALE, name: 'signalled' }, { state }),
    c: failing([], STALE, { state: 'passing' }),
  });
  expect(chain).toEqual(['a', root]);
});

test('an instance that was asked whether it overloads a server, and does not call it, is no part of that failure', async () => {
  const { asked, unrelated } = await trace({
    server: failing([], { ...STALE, name: 'overloaded' }),
    caller: failing([calls('server')]),
    stranger: failing([], STALE),
  });
  expect([asked, unrelated]).toEqual([['caller', 'stranger'], ['stranger']]);
});

test("the step that ends another's session is meant for the database, and not for the link that waits", async () => {
  const summary = say('cause.database-lock.held', { database: 'c', session: 7 });
  const lock: RootCause = {
    ...{ ...STALE, name: 'database-lock', location: 'dependency', blamed: { kind: 'component', name: 'c' } },
    ...explanationOf({ summary, nextStep: say('fix.database-lock') }),
  };
  const c = failing([], lock, { state: 'passing' });
  const { cause } = await trace({ a: failing([calls('b', 'named')]), b: failing([calls('c', 'waiting')], lock), c });
  expect([cause?.summary, cause?.nextStep]).toEqual([expect.stringMatching(/^b on b: /), expect.stringMatching(/^for c on c: /)]);
});

test('a long chain is followed through six instances', async () => {
  const { chain } = await trace(
    Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`s${at}`, failing([calls(`s${at + 1}`)])])),
  );
  expect(chain).toHaveLength(6);
});

test.each([
  ['a known address in an error', calls('b', 'named'), 'confirmed', true],
  ['an address that only the log has', { ...calls('b', 'named'), isKnown: false }, 'likely', false],
  ['the same onset', calls('b'), 'likely', false],
])('a link by %s decides the confidence and the advice', async (_, lead, confidence, removes) => {
  const { cause } = await trace({ a: failing([lead]), b: failing([], STALE) });
  expect([cause?.confidence, cause?.nextStep.includes(' rm ')]).toEqual([confidence, removes]);
});

test('a callee that failed long before, or beside a cause of the caller, is not blamed', async () => {
  expect((await trace({ a: failing([calls('b')]), b: failing([], STALE, { troubleMs: 60_000 }) })).cause).toBeUndefined();
  expect((await trace({ a: failing([calls('b')], STALE, { ownCause: 'shows' }), b: failing([], STALE) })).asked).toEqual([]);
});

test("a callee whose trouble began with the caller's error is blamed, although the caller's probe failed later", async () => {
  const b = failing([], STALE, { state: 'passing', troubleMs: 20_000 });
  expect((await trace({ a: failing([calls('b')], undefined, { errorMs: 19_000 }), b })).chain).toEqual(['a', 'b']);
  expect((await trace({ a: failing([calls('b')], undefined, { errorMs: 4000 }), b })).chain).toBeUndefined();
});

test('two independent causes are both named, also if one host does not answer', async () => {
  const lost = { ...failing([]), absence: say('term.no-answer', { host: 'c' }) };
  const { cause } = await trace({ a: failing([calls('b', 'named'), calls('c', 'lost')]), b: failing([], STALE), c: lost });
  expect(cause?.summary).toMatch(/^b on b: the stale lock file.*a second cause.*host c did not answer/);
});

test('a withheld answer keeps codes and numbers, and no text of the program', () => {
  const answer = withoutText(failing([], STALE, { settings: { env: '1', $ada: '2' } }), placeOf('b'));
  expect(JSON.stringify(answer)).not.toContain('ada');
  expect(answer.cause).toMatchObject({ code: STALE.code, evidence: [{ values: { pid: 7 } }] });
});

test("a database's proxy leads to the primary, and a loopback address only to its own machine", () => {
  const primary = placeOf('db-2', { component: 'db' });
  const places = [
    placeOf('proxy', { listens: ['*:6432@one'], standsFor: 'db' }),
    placeOf('db-1', { component: 'db', isReplica: true }),
    primary,
  ];
  expect(placesAt('127.0.0.1:6432@one', 'a', places)).toEqual([primary]);
  expect(placesAt('127.0.0.1:6432@two', 'a', places)).toEqual([]);
});

test("a chain ends at the callee that its caller's cause is about, although that one notices nothing", async () => {
  const expired: RootCause = { ...STALE, name: 'certificate-expired', location: 'dependency' };
  const b = failing([], undefined, { state: 'passing' });
  expect((await trace({ a: failing([calls('b', 'named')], expired), b })).cause).toMatchObject({ blamed: { name: 'b' } });
});

test('the only callee that was seen is the root only if its own trouble began with the failure', async () => {
  const a = failing([calls('b')], { ...STALE, name: 'dependency-slow', confidence: 'likely', location: 'dependency' });
  expect((await trace({ a, b: failing([], undefined, { state: 'passing' }) })).chain).toBeUndefined();
  expect((await trace({ a, b: failing([], STALE, { state: 'passing', troubleMs: 600_000 }) })).chain).toBeUndefined();
  expect((await trace({ a, b: failing([], STALE) })).chain).toEqual(['a', 'b']);
});

test.each([
  [6, true],
  [400, false],
])('a caller with five of %i connections is named as their holder: %s', async (clients, isNamed) => {
  const { cause } = await trace({
    a: failing([{ ...calls('b', 'waiting'), connections: 5 }]),
    b: failing([], { ...STALE, name: 'overloaded' }, { clients }),
  });
  expect(cause?.summary.includes('a on a holds 5')).toBe(isNamed);
});

test.each([
  ['PostgreSQL', ['a', 'b']],
  ['Redis', undefined],
  [undefined, undefined],
])("PostgreSQL's limit on connections is traced to the only callee if that serves %s: %s", async (serves, chain) => {
  const full: RootCause = { ...STALE, name: 'database-connections', confidence: 'likely', location: 'dependency' };
  const a = failing([calls('b')], full, { errorProtocol: 'PostgreSQL' });
  expect((await trace({ a, b: failing([], undefined, { state: 'passing', serves }) })).chain).toEqual(chain);
});

test('the advice for an expired certificate names its owner, and not the caller that noticed it', async () => {
  const { cause } = await trace({
    a: failing([calls('b', 'named')], { ...STALE, name: 'certificate-expired', location: 'dependency' }),
    b: failing([], undefined, { state: 'passing' }),
  });
  expect(cause?.nextStep).toMatch(/^for b on b/);
});

test('a dependency that fails under an older agent is followed, although its address is unknown', async () => {
  const places = [placeOf('a', { calls: ['b'] }), placeOf('b', { isServing: false })];
  const outlook = { signs: failing([]).signs, calls: [{ ...calls('', 'named'), address: '10.0.0.2:80' }], words: [] };
  expect((await trace({ a: testimonyOf({ outlook }, places[0]!, places)!, b: failing([], STALE) })).chain).toEqual(['a', 'b']);
});

test('the holder of the connections is found among many instances that are not known as callers', async () => {
  const idle = Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`idle${at}`, failing([])]));
  const fleet = { a: failing([], { ...STALE, name: 'overloaded' }), ...idle, job: failing([{ ...calls('a'), connections: 50 }]) };
  const { asked, cause } = await trace(fleet, [{ ...calls('job'), connections: 50 }]);
  expect([asked, cause?.summary]).toEqual([['job'], expect.stringContaining('job on job holds 50')]);
});

test.each([
  ['migrate', 'new-error', 'migrate'],
  ['migrate', 'schema-mismatch', 'migrate'],
  ['api', 'new-error', 'api'],
  ['api', 'schema-mismatch', 'db'],
])('if %s logs an error and its database rejects a statement (%s), the chain ends at %s', async (caller, name, root) => {
  const own: RootCause = { ...STALE, name: 'new-error', confidence: 'likely', location: 'process' };
  const db = failing([], { ...own, name, code: 'cause.refuses-callers' }, { state: 'passing' });
  const { chain } = await trace({ web: failing([calls(caller)]), [caller]: failing([calls('db')], own), db });
  expect(chain?.at(-1)).toBe(root);
});

test('a callee that refuses a wrong password is the root only while its caller says nothing', async () => {
  const rejected: RootCause = { ...STALE, name: 'credentials-rejected', location: 'deployment' };
  const c = failing([], { ...rejected, code: 'cause.refuses-callers' }, { state: 'passing' });
  const told = await trace({ a: failing([calls('b')]), b: failing([calls('c')], rejected, { clues: [rejected.name] }), c });
  const quiet = await trace({ a: failing([calls('b')]), b: failing([calls('c')]), c });
  expect([told.chain?.at(-1), quiet.chain?.at(-1)]).toEqual(['b', 'c']);
  expect([told.cause?.sharedKey, quiet.cause?.sharedKey]).toEqual(['credentials-rejected c', 'credentials-rejected c']);
  expect([explainsLess(quiet.cause, told.cause!), explainsLess(told.cause, quiet.cause!)]).toEqual([true, false]);
});

test.each([
  [true, 'b'],
  [false, 'c'],
])("with packets that the caller's host drops (%s), the chain ends at %s", async (isDroppedHere, root) => {
  const b = failing([{ ...calls('c', 'lost'), isDroppedHere }]);
  const { cause, chain } = await trace({ a: failing([calls('b')]), b, c: failing([], undefined, { state: 'passing' }) });
  expect([cause?.name, chain?.at(-1)]).toEqual(['network-fault', root]);
});

test.each([
  [true, 'network-fault'],
  [false, undefined],
])('a refusal is put down to the network only if the callee is not under repair: serving %s', async (isServing, name) => {
  const places = [placeOf('a'), placeOf('b', { isServing })];
  const ask = async () => failing([], undefined, { state: 'passing', upMs: 60_000 });
  const { cause } = await traceFailure({ ...failing([calls('b', 'refused')]), place: places[0]! }, 5000, { places, ask });
  expect(cause?.name).toBe(name);
});
