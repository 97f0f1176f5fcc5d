// What a probe with a login makes of each answer, and how seldom it tries settings that were rejected.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { say } from '@reknit/base/codes';
import type { Login } from '@reknit/diagnosis';
import { guardedFs } from '@reknit/linux/guarded-fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import type { LoginClient, LoginFailure, ServerState } from '../../src/logins/contract.js';
import { troublesOf } from '../../src/logins/judge-server.js';
import { LoginProber } from '../../src/logins/login-prober.js';
import { PostgresClient } from '../../src/logins/postgres.js';
import { ReplayLag } from '../../src/logins/replay-lag.js';

const PRIMARY: ServerState = { isReplica: false, isReadOnly: false, replicas: 1 };
const READ_ONLY: ServerState = { ...PRIMARY, isReadOnly: true, refusal: say('login.is-replica') };
const REPLICA: ServerState = { ...READ_ONLY, isReplica: true };
const STOPPED = { reason: say('login.thread-stopped'), isOnRequest: true };

test.each<[string, ServerState, Partial<Login>, string[]]>([
  ['a primary', PRIMARY, {}, []],
  ['a replica', REPLICA, {}, []],
  ['a read-only server', READ_ONLY, {}, ['refuses-writes']],
  ['a server that is meant to be read-only', READ_ONLY, { role: 'read-only' }, []],
  ['a primary that has become a replica', REPLICA, { role: 'primary' }, ['refuses-writes']],
  ['a replica that was promoted', PRIMARY, { role: 'replica' }, ['no-replica']],
  ['a stopped replica', { ...REPLICA, interruption: STOPPED }, {}, ['replication-broken']],
  [
    'a primary with the remains of its replication',
    { ...PRIMARY, isReplica: true, interruption: STOPPED },
    { role: 'primary' },
    [],
  ],
  ['a replica that lags', { ...REPLICA, lagMs: 2000 }, { maxLagMs: 1000 }, ['lag']],
  ['a primary that has lost a replica', PRIMARY, { replicas: 2 }, ['few-replicas']],
  [
    'a server whose role is hidden',
    { isReplica: undefined, isReadOnly: true, refusal: READ_ONLY.refusal, missingGrant: 'GRANT' },
    { replicas: 2 },
    ['no-privilege'],
  ],
])('%s has the expected troubles', (_, state, expected, codes) => {
  expect(troublesOf(state, { user: 'reknit', ...expected }).map(({ code }) => code)).toEqual(
    codes.map((code) => `login.${code}`),
  );
});

test('the lag of a replay is the age of the oldest WAL that waits, however long the server was idle before', () => {
  const lag = new ReplayLag();
  const looks = [
    [10, 10, 0],
    [20, 10, 9000],
    [30, 10, 9010],
    [40, 20, 9030],
    [40, 40, 9040],
  ] as const;
  expect(looks.map(([received, replayed, at]) => lag.note(received, replayed, at))).toEqual([0, 0, 10, 20, 0]);
});

async function proberAt(kind: LoginClient['server'] = 'PostgreSQL', fields: Partial<Login> = {}) {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const file = join(scratchDirectory(), 'password');
  writeFileSync(file, 'open-sesame\n');
  const world = { now: 0, attempts: 0, failure: undefined as LoginFailure | 'hang' | undefined, file, server };
  const client: LoginClient = {
    server: kind,
    limitSetting: 'max_connections',
    async open({ password }) {
      world.attempts++;
      if (world.failure === 'hang') await new Promise(() => undefined);
      if (world.failure !== undefined) throw new Error(`no entry with ${password}`);
      return { state: async () => PRIMARY, activity: async () => undefined, close: () => undefined };
    },
    failureOf: () => world.failure as LoginFailure,
  };
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const prober = new LoginProber(
    { server: 'postgres', address, user: 'reknit', password: { file }, ...fields },
    client,
    () => world.now,
  );
  return { world, ask: (timeoutMs = 60_000) => prober.ask(timeoutMs) };
}

test.each<LoginFailure>(['denied', 'incompatible', 'unusable', 'busy', 'full', 'starting', 'closed'])(
  'a first login that ends as %s passes the probe as impaired, without the password',
  async (failure) => {
    const { world, ask } = await proberAt();
    world.failure = failure;
    const answer = await ask();
    expect(answer).toMatchObject({ outcome: 'good', isImpaired: true });
    expect(JSON.stringify(answer)).not.toContain('sesame');
  },
);

test('a server that has answered and now closes connections fails the probe', async () => {
  const { world, ask } = await proberAt();
  await ask();
  world.failure = 'closed';
  expect(await ask()).toMatchObject({ outcome: 'bad', code: 'login.closed' });
});

test('a refused password is not tried again at once, a new one is, and a server that is gone meanwhile fails', async () => {
  const { world, ask } = await proberAt();
  world.failure = 'denied';
  await ask();
  expect([(await ask()).code, world.attempts]).toEqual(['login.denied', 1]);
  writeFileSync(world.file, 'another');
  expect([(await ask()).code, world.attempts]).toEqual(['login.denied', 2]);
  await once(world.server.close(), 'close');
  expect((await ask()).outcome).toBe('refused');
});

test('a missing file of the password is told, and nothing is tried', async () => {
  const { world, ask } = await proberAt();
  writeFileSync(world.file, '');
  expect(await ask()).toMatchObject({ outcome: 'good', isImpaired: true, detail: expect.stringContaining('is empty') });
  expect(world.attempts).toBe(0);
});

test('a password that cannot be read does not end the failure of a server that hangs', async () => {
  const { world, ask } = await proberAt();
  world.failure = 'hang';
  while (world.attempts === 0) await ask(20);
  writeFileSync(world.file, '');
  world.now = 70_000;
  expect((await ask()).outcome).toBe('silent');
});

test('a file that hangs does not hide a server that is gone', async () => {
  const { world, ask } = await proberAt();
  const open = vi.spyOn(guardedFs.promises, 'open').mockReturnValue(new Promise(() => undefined));
  onTestFinished(() => open.mockRestore());
  expect(await ask(500)).toMatchObject({ outcome: 'good', code: 'login.unusable' });
  await once(world.server.close(), 'close');
  expect((await ask(500)).outcome).toBe('refused');
});

test('a refused login without a password says that the probe has none', async () => {
  const { world, ask } = await proberAt('Redis', { password: undefined });
  world.failure = 'denied';
  expect((await ask()).code).toBe('login.no-password');
});

test("the limit of a role's connections is not told as that of PostgreSQL", () => {
  const failureOf = (message: string) => new PostgresClient().failureOf({ code: '53300', severity: 'FATAL', message });
  expect(['sorry, too many clients already', 'too many connections for role "reknit"'].map(failureOf)).toEqual(['full', 'busy']);
});

test('handshakes that MySQL counts against the host stay far below its limit of 100 for ten years', async () => {
  const { world, ask } = await proberAt('MySQL');
  world.failure = 'incompatible';
  for (world.now = 1000; world.now < 10 * 365 * 86_400_000; world.now *= 1.1) await ask();
  expect(world.attempts).toBeLessThan(50);
});

test('sessions that hang do not pile up, and the server is found again', async () => {
  const { world, ask } = await proberAt();
  world.failure = 'hang';
  for (; world.now < 600_000; world.now += 10_000) await ask(20);
  expect(world.attempts).toBeLessThanOrEqual(7);
  expect((await ask(500)).outcome).toBe('silent');
  [world.failure, world.now] = [undefined, 2 * world.now];
  expect(await ask()).toMatchObject({ outcome: 'good', code: 'login.good' });
});
