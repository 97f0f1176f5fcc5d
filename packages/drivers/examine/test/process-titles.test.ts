// What the titles of PostgreSQL's processes tell, and which causes follow from them.
import { type CauseFacts, type DependencyFacts, errorBlocksIn, findRootCause } from '@reknit/diagnosis/causes';
import { expect, test } from 'vitest';
import { sessionIn, withLikelyHolders } from '../src/process-titles.js';

test.each([
  ['postgres: 15/main: app shop 127.0.0.1(4001) idle', { client: 'app from 127.0.0.1', clientPort: 4001, state: 'idle' }],
  ['postgres: app shop [local] idle in transaction', { client: 'app', clientPort: -1, state: 'idle in transaction' }],
  ['postgres: app shop ::1(4001) ALTER TABLE waiting', { state: 'active', statement: 'ALTER TABLE', awaitsLock: true }],
  ['postgres: my user shop web.example(4001) SELECT', { client: 'my user from web.example', database: 'shop' }],
])('the title "%s" is read as a session', (title, session) => {
  expect(sessionIn(title)).toMatchObject(session);
});

test('a commit that waits for a replica does not wait for a lock', () => {
  expect(sessionIn('postgres: app shop [local] COMMIT waiting for 0/3000148')).toEqual({
    ...{ client: 'app', clientPort: -1, database: 'shop', state: 'active', statement: 'COMMIT', blockedBy: [] },
    awaitsReplica: true,
  });
});

test.each([
  'postgres: 15/main: checkpointer',
  'postgres: 15/main: walsender copier 10.0.0.2(4001) START_REPLICATION',
  'postgres: walsender copier 10.0.0.2(4001) idle',
  'postgres: autovacuum worker shop',
  'postgres: a b 10.0.0.1(1) SELECT waiting shop 10.0.0.9(4001) authentication',
  'postgres: app shop 127.0.0.1(4001)',
])('the title "%s" is no session of a client', (title) => {
  expect(sessionIn(title)).toBeUndefined();
});

const ADDRESS = '127.0.0.1:5432';
const OWN = [4001, 4002];

/** Each session is its title after the user, and its age in seconds. Its id is its place, counted from 1. */
function causeWith(
  titles: readonly (readonly [string, number])[],
  dependency: Partial<DependencyFacts> = {},
  usual = 2,
  errors: CauseFacts['errors'] = [],
) {
  const sessions = withLikelyHolders(
    titles.map(([title, age], at) => ({ ...sessionIn(`postgres: app ${title}`)!, id: at + 1, stateMs: 1000 * age })),
  );
  const connections = { used: sessions.length, limit: Number.MAX_SAFE_INTEGER, setting: 'max_connections' };
  const database = { server: 'PostgreSQL', isFromTitles: true, connections, sessions } as const;
  const facts: CauseFacts = {
    ...{ subject: 'web-1', at: 600_000, state: 'failing', since: 540_000, failedAtStart: false, unserved: 'wait' },
    ...{ errors, disks: [], paths: [], takenPorts: [], setVariables: [], changes: [], history: [] },
    peers: [{ address: ADDRESS, connections: 2, usualConnections: usual, connecting: 0 }],
    waiting: { servers: [], holders: [] },
    dependencies: [
      {
        name: 'db',
        relation: 'called',
        addresses: [ADDRESS],
        state: 'up',
        errors: [],
        clientPorts: OWN,
        database,
        ...dependency,
      },
    ],
  };
  return findRootCause(facts);
}

const QUEUE = [
  ['shop 127.0.0.1(5002) ALTER TABLE waiting', 20],
  ['shop 127.0.0.1(4001) SELECT waiting', 19],
] as const;
const OPEN = ['shop [local] idle in transaction', 60] as const;

test('the only open transaction of that database is named as the likely holder, and is not to be ended unseen', () => {
  const cause = causeWith([OPEN, ['blog [local] idle in transaction', 90], ['shop [local] idle', 90], ...QUEUE]);
  expect(cause).toMatchObject({
    summary: 'queries wait for a lock in db, which session 1 probably holds',
    confidence: 'confirmed',
    blamed: { kind: 'component', name: 'db' },
    nextStep: expect.stringContaining('pg_blocking_pids(5)'),
  });
  expect(cause?.evidence.map(({ text }) => text)).toEqual([
    'session 1 (app) has been idle in transaction for at least 60 s',
    '2 blocked, such as session 4: ALTER TABLE',
  ]);
});

test('no holder is named among several open transactions', () => {
  const cause = causeWith([OPEN, ['shop 127.0.0.1(5003) UPDATE', 0], ...QUEUE]);
  expect(cause?.summary).toBe('queries wait for a lock in db');
  expect(cause?.evidence[0]?.text).toMatch(/^the holder is unknown; of 2 in a transaction, session 1 /);
});

test('a brief wait, or one of another client, is no cause', () => {
  expect(causeWith([OPEN, ['shop 127.0.0.1(4001) SELECT waiting', 0.2]])).toBeUndefined();
  expect(causeWith([OPEN, QUEUE[0], ['shop 127.0.0.1(4001) idle', 0]])).toBeUndefined();
});

test('a commit that waits for a replica is not put down to the plan of its statement', () => {
  expect(causeWith([['shop 127.0.0.1(4001) INSERT waiting for 0/3000148', 17]])).toMatchObject({
    summary: 'commits in db wait for a synchronous replica',
    nextStep: expect.stringContaining('bring that replica back'),
  });
  expect(causeWith([['shop 127.0.0.1(4001) INSERT', 17]])?.summary).toBe('slow queries run in db');
});

test('a server that is no component is blamed by its address', () => {
  expect(causeWith([OPEN, ...QUEUE], { name: 'PostgreSQL', relation: 'outside' })?.blamed).toEqual({
    kind: 'address',
    name: ADDRESS,
  });
});

const idleAt = (ports: readonly number[], age = 9) => ports.map((port) => [`shop 127.0.0.1(${port}) idle`, age] as const);

test('an idle pool is called exhausted only if it has grown, also behind a proxy', () => {
  expect(causeWith(idleAt(OWN), {}, 1)?.code).toBe('cause.pool-exhausted.leak');
  expect(causeWith(idleAt([5001, 5002]), {}, 1)?.code).toBe('cause.pool-exhausted.leak');
  expect(causeWith(idleAt(OWN))?.code).toBe('cause.pool-exhausted.idle');
  expect(causeWith([...idleAt([4001]), ...idleAt([4002], 0.1), ...idleAt([5001])], {}, 1)).toBeUndefined();
});

test('a leak outranks the errors that have caused it once those have ceased', () => {
  const errorsAt = (lastAt: number) =>
    errorBlocksIn(['TypeError: no such account', '    at find (/srv/shop/app.js:14:3)']).map(
      (block) => ({ ...block, source: 'log', count: 10, countBefore: 0, firstAt: lastAt - 1000, lastAt }) as const,
    );
  expect(causeWith(idleAt(OWN), {}, 1, errorsAt(570_000))?.name).toBe('pool-exhausted');
  expect(causeWith(idleAt(OWN), {}, 2, errorsAt(570_000))?.name).toBe('pool-exhausted');
  expect(causeWith(idleAt(OWN), {}, 1, errorsAt(599_000))?.name).toBe('new-error');
});
