// What the catalogue must not claim, and what it reads from the host.
import { expect, test } from 'vitest';
import {
  type CauseFacts,
  ErrorHistory,
  errorBlocksIn,
  finalErrorsIn,
  findRootCause,
  noticesOf,
  outlookOf,
  ruledOutIn,
  withEarlierFacts,
} from '../src/diagnose/causes/index.js';
import { FAILING, logged, NOW } from './support.js';

const FULL = { mount: '/data', use: 'own', state: 'writable', bytes: { used: 1e9, limit: 1e9 }, isWritten: false } as const;
const FREE = { ...FULL, bytes: { used: 0, limit: 1e9 } };

const IDLE = { runningShare: 0, runnableShare: 0, isThrottled: false, waits: { lock: 4 } };

const peerAt = (address: string, connections: number) => ({ address, connections, usualConnections: connections, connecting: 0 });
const causeOf = (facts: Partial<CauseFacts>) => findRootCause({ ...FAILING, ...facts });

test('an error without other evidence is quoted, with what was ruled out', () => {
  const cause = causeOf({ errors: logged('error: the ledger is unbalanced'), disks: [FREE] });
  expect(cause?.summary).toMatch(/^it logs a new error.*the ledger is unbalanced/);
  expect(cause?.evidence.at(-1)?.text).toBe('ruled out: a full disk');
  expect(cause?.nextStep).not.toMatch(/code|undo/);
});

test.each([
  ['404 File not found', 'it answers 404 for the probed path /health'],
  ['500', 'a file or directory that it needs is missing'],
])('a log that misses an unnamed file, beside a probe that gets %s, means that %s', (detail, summary) => {
  const errors = logged('error: File not found');
  expect(causeOf({ errors, probe: { outcome: 'bad', detail, path: '/health' } })?.summary).toBe(summary);
});

test.each([
  ['syntax error at or near "tabel" at character 8', true],
  ['type "intt" does not exist at character 25', true],
  ['column "price" of relation "items" contains null values', true],
  ['cache lookup failed for type 0', false],
])('a healthy database that logs %s has refused its caller: %s', (text, isRefusal) => {
  const errors = logged(`2030-01-31 14:05:00.539 UTC [319] ERROR:  ${text}`);
  const cause = causeOf({ errors, caller: 'fails', probe: { outcome: 'good', detail: '' } });
  expect([cause?.name, cause?.code === 'cause.refuses-callers']).toEqual(['new-error', isRefusal]);
});

test('a full disk is suspected only if the program writes to it', () => {
  expect(causeOf({ disks: [FULL] })).toBeUndefined();
  expect(causeOf({ disks: [{ ...FULL, isWritten: true }] })?.name).toBe('disk-full');
});

test('a full disk stays the cause after a restart, until it has space', () => {
  const restarted = { state: 'well', probe: undefined, earlier: { name: 'disk-full', mount: '/data' } } as const;
  expect(causeOf({ ...restarted, disks: [FULL] })).toMatchObject({ name: 'disk-full', confidence: 'confirmed' });
  expect(causeOf({ ...restarted, disks: [FREE] })).toBeUndefined();
});

test('a listener on its port does not explain the exit of a program that gives another reason', () => {
  const exited = { state: 'exited', exit: { code: 1 }, failedAtStart: true, takenPorts: [{ port: 80, isOwn: true }] } as const;
  expect(causeOf(exited)?.name).toBe('port-in-use');
  expect(causeOf({ ...exited, errors: logged('error: no licence') })?.name).toBe('new-error');
});

test.each([
  ['Error', NOW, true],
  ['Error', NOW - 30_000, false],
  ['WARN', NOW, false],
])('one %s about a dead peer at %i blames it: %s', (level, at, isBlamed) => {
  const peers = [{ address: '127.0.0.1:8125', connections: 0, usualConnections: 0, connecting: 0, reach: 'refused' }] as const;
  const cause = causeOf({ peers, errors: logged(`${level}: connect ECONNREFUSED 127.0.0.1:8125`, at) });
  expect(cause?.name === 'dependency-down').toBe(isBlamed);
});

test('a kill on a host that is short of memory names the process that takes it', () => {
  const host = { pressure: {}, memory: { used: 98, limit: 100 }, memoryUser: { pid: 7, name: 'import', amount: 80 } };
  for (const exit of [{ signal: 'SIGKILL' }, { signal: 'SIGKILL', oomKilled: true }] as const)
    expect(JSON.stringify(causeOf({ state: 'exited', exit, host })?.evidence)).toContain('pid 7 (import)');
  expect(causeOf({ host })).toBeUndefined();
});

test('a wrong clock explains only an error about time', () => {
  expect(causeOf({ clockOffsetMs: 90_000, errors: logged('Error: jwt expired') })?.name).toBe('clock-skew');
  expect(causeOf({ clockOffsetMs: 90_000, errors: logged('Error: no such order') })?.name).toBe('new-error');
});

test.each([
  [8000, false, true],
  [500, true, undefined],
])('with a limit of %i MB and waiting work %s, notices are weak: %s', (limit, hasWaitingWork, isWeak) => {
  const memory = { growths: [{ since: 0, spanMs: 300_000, from: 100e6, to: 300e6 }], limit: limit * 1e6 };
  const stalled = { line: 'job done', firstAt: 0, lastAt: 1, count: 9, reads: 9, pauseMsMax: 1 };
  const calm = { subject: 'web-1', at: NOW, descriptors: { growths: [], limit: 1 }, surges: [] };
  expect(noticesOf({ ...calm, memory, stalled, hasWaitingWork }).map((notice) => notice.isWeak)).toEqual([isWeak, isWeak]);
});

test.each([
  [0, undefined],
  [5, 'deadlock'],
])('a callee that passes its probe with more waiting threads and %i unanswered requests has the cause %s', (unanswered, name) => {
  const process = { runningShare: 0, runnableShare: 0, isThrottled: false, waits: { lock: 7 }, usualWaits: { lock: 2 } };
  const clients = { connections: 0, queued: 0, hasOverflow: false, retransmitting: 0, makesProgress: false, unanswered };
  expect(causeOf({ caller: 'waits', probe: { outcome: 'good', detail: '' }, process, clients })?.name).toBe(name);
});

test.each([
  [false, 'busy-loop'],
  [true, 'overloaded'],
])('a busy program with a crowd in its queue, whose progress is %s, has the cause %s', (makesProgress, name) => {
  const process = { runningShare: 1, runnableShare: 1, usualCpuPercent: 90, isThrottled: false, waits: {} };
  const clients = { connections: 0, queued: 42, hasOverflow: false, retransmitting: 0, makesProgress, unanswered: 1 };
  expect(causeOf({ probe: { outcome: 'silent', detail: '' }, process, clients })?.name).toBe(name);
});

test.each([
  ['before its last good probe', [-15_000, -6000], 'new-error likely'],
  ['after a long gap', [-20_000], 'dependency-down likely'],
  ['with the failure', [-5000], 'dependency-down confirmed'],
])(
  'an error about a dead peer that is read %s, beside an unknown exception, is weighed by that time',
  (_, [clean, ...reads], expected) => {
    const refusal = errorBlocksIn(['Error: connect ECONNREFUSED 127.0.0.1:8125']);
    const history = new ErrorHistory();
    history.add([], NOW + clean!);
    for (const at of reads) history.add(refusal, NOW + at);
    history.add([...refusal, ...errorBlocksIn(['Error: the ledger is unbalanced', '    at add (/srv/ledger.js:3:9)'])], NOW);
    const peers = [{ address: '127.0.0.1:8125', connections: 0, usualConnections: 0, connecting: 0, reach: 'refused' }] as const;
    // The second is the start of the next process.
    for (const since of [FAILING.since, NOW - 1000]) {
      const cause = causeOf({ peers, errors: history.newSince(since) });
      expect(`${cause?.name} ${cause?.confidence}`).toBe(expected);
    }
  },
);

test('a path that was not examined in time is not called forbidden', () => {
  const errors = logged("Error: EACCES: permission denied, open '/srv/spool/job'");
  expect(causeOf({ errors, isPartial: true })?.name).toBe('new-error');
});

const SILENT = { probe: { outcome: 'silent', detail: '' } } as const;
const DATABASE = { name: 'db', relation: 'declared', addresses: [], state: 'up', errors: [], clientPorts: [4000] } as const;
const ACTIVITY = { connections: { used: 1, limit: 100, setting: 'max_connections' }, sessions: [] };

test.each([
  [{}, SILENT, 'slow-query'],
  [{}, {}, undefined],
  [{ clientPort: 4001 }, SILENT, undefined],
  [{ stateMs: 200 }, SILENT, undefined],
  [{ state: 'idle' }, SILENT, undefined],
])('a statement is slow only if it is long, runs, and the program waits for it: %j %j', (differences, facts, name) => {
  const session = { id: 7, client: 'app', clientPort: 4000, state: 'active', stateMs: 9000, blockedBy: [], statement: 'select' };
  const database = { ...ACTIVITY, sessions: [{ ...session, ...differences }] };
  expect(causeOf({ ...facts, dependencies: [{ ...DATABASE, database }] })?.name).toBe(name);
});

test.each([
  [8e8, true],
  [1e7, false],
])('a slot that holds %i bytes of a full disk of 1 GB is named: %s', (bytes, isNamed) => {
  const dependencies = [{ ...DATABASE, relation: 'self', database: { ...ACTIVITY, slot: { name: 'reports', bytes } } }] as const;
  const cause = causeOf({ dependencies, disks: [{ ...FULL, isWritten: true }] });
  expect(cause?.evidence.some(({ text }) => text.includes('slot reports'))).toBe(isNamed);
});

test.each([
  [0.05, false, 'cpu-starved', 'pid 7 (encoder)'],
  [0.05, true, 'cpu-starved', undefined],
  [0.4, false, 'busy-loop', undefined],
])(
  'beside a busy process, a program with a share of %f (throttled: %s) has %s, and blames %s',
  (runningShare, isThrottled, name, blamed) => {
    const host = { pressure: {}, cpuUser: { pid: 7, name: 'encoder', amount: 1.6 } };
    const cause = causeOf({ ...SILENT, host, process: { runningShare, runnableShare: 1, isThrottled, waits: {} } });
    expect([cause?.name, cause?.blamed?.name]).toEqual([name, blamed]);
  },
);

test.each([
  [5000, 'disk-full'],
  [60_000, 'new-error'],
])('an examination that did not get to the disks, %i ms after one that did, finds %s', (agoMs, name) => {
  const facts = { ...FAILING, isPartial: true, errors: logged('Error: no space left on device') };
  expect(findRootCause(withEarlierFacts(facts, { at: NOW - agoMs, disks: [FULL], paths: [] }))?.name).toBe(name);
});

test('a single complaint at the start yields to an error that recurs', () => {
  const recurring = logged('Error: no such table: prices').map((error) => ({ ...error, count: 9 }));
  const errors = [...recurring, ...logged("Error: Cannot find module 'faster'")];
  expect(causeOf({ state: 'starting', errors })?.name).toBe('schema-mismatch');
});

test("a server's error about its own file does not confirm a full disk in its client", () => {
  const paths = [{ named: 'base/5', path: '/srv/base/5', isOwn: true, exists: false, mount: '/' }];
  const errors = logged('Error: could not extend file "base/5": No space left on device');
  expect(causeOf({ errors, paths, disks: [FULL] })?.confidence).toBe('likely');
});

test('a dead peer is not confirmed for a callee that passes its probe without it', () => {
  const peers = [{ address: '127.0.0.1:8125', connections: 0, usualConnections: 0, connecting: 0, reach: 'refused' }] as const;
  const errors = logged('Error: connect ECONNREFUSED 127.0.0.1:8125');
  expect(causeOf({ peers, errors, caller: 'fails', probe: { outcome: 'good', detail: '' } })?.confidence).toBe('likely');
});

test.each([
  '12:00:01 UTC [7] HINT:  If this has occurred more than once some data might be corrupted',
  "12:00:01 UTC [7] STATEMENT:  select 'error: no such table'",
  '# WARNING without overcommit a save may fail: out of memory',
])('a comment is no evidence: %s', (line) => {
  expect(causeOf({ errors: logged(line) })).toBeUndefined();
});

test('an unknown kind of database is no missing migration', () => {
  expect(causeOf({ errors: logged('error: unknown database type: postgre') })?.name).toBe('new-error');
  expect(causeOf({ errors: logged("error: Unknown database 'shop'") })?.name).toBe('schema-mismatch');
});

test('a database that Reknit has left without an upstream has no dependency that is down', () => {
  const errors = logged('# Error condition on socket for SYNC: Connection refused');
  expect(causeOf({ errors, isDatabase: true })).toBeUndefined();
  expect(causeOf({ errors })?.name).toBe('dependency-down');
});

test('an error that the program has survived is not confirmed', () => {
  const at = (lastAt: number) => causeOf({ disks: [{ ...FULL, isWritten: true }], errors: logged('Error: ENOSPC', lastAt) });
  expect(at(NOW)?.confidence).toBe('confirmed');
  expect(at(NOW - 10_000)?.confidence).toBe('likely');
  expect(causeOf({ errors: logged('error: the upload is corrupt', NOW - 10_000) })?.name).toBe('new-error');
});

test('a refused connection that has given way to another error is not the cause', () => {
  const errors = [...logged('error: no route /v1'), ...logged('error: Connection refused', NOW - 2500)];
  expect(causeOf({ errors })?.summary).toContain('no route /v1');
});

test.each([
  'psycopg2.errors.InsufficientPrivilege: permission denied for view open_invoices',
  "Error: SELECT command denied to user 'shop'@'localhost' for table 'orders'",
  "ReplyError: NOPERM User shop has no permissions to run the 'set' command",
])('a missing privilege is not taken for a wrong password: %s', (line) => {
  const errors = logged(line);
  expect(causeOf({ errors })).toMatchObject({ name: 'permission-denied', code: 'cause.permission-denied.privilege' });
  expect(causeOf({ errors, caller: 'fails', probe: undefined })?.code).toBe('cause.refuses-callers');
});

test('a file that cannot be opened for no given reason is a denial only if its mode says so', () => {
  const path = '/var/lib/mysql/aria_log_control';
  const errors = logged(`[ERROR] mariadbd: Got error 'Can't open file' when trying to use aria control file '${path}'`);
  const file = { named: path, path, isOwn: true, exists: true, mount: '/' };
  const denied = { path, to: 'read', user: 101, owner: 0, mode: '0660', changedAt: NOW } as const;
  expect(causeOf({ errors, paths: [{ ...file, denied }] })?.name).toBe('permission-denied');
  expect(causeOf({ errors, paths: [file] })?.name).toBe('new-error');
});

test('an address that refused it before its present error is still known as a callee', () => {
  const refused = logged('Error: connect ECONNREFUSED 10.0.0.2:8000', NOW - 5000);
  const errors = [...logged('Error: the answer has no prices'), ...refused];
  expect(causeOf({ errors })?.name).toBe('new-error');
  expect(outlookOf({ ...FAILING, errors }).calls).toMatchObject([{ address: '10.0.0.2:8000', sign: undefined, wasAway: true }]);
});

test('a migration that misses a table is not told to run the missing migration', () => {
  const errors = logged('ERROR:  relation "ordres" does not exist');
  expect(causeOf({ errors })?.nextStep).toMatch(/run the missing migration/);
  expect(causeOf({ errors, isJob: true })?.nextStep).toMatch(/typo/);
});

test.each([
  ['Error: no space left on device', { disks: [FREE] }],
  ['error: the ledger is unbalanced', { disks: [FREE], otherFullDisks: ['/volume'] }],
  ['Error: too many open files', { process: { ...IDLE, descriptors: { used: 9, limit: 65_536, commonest: 'sockets' } } }],
  ['Error: the call timed out', { peers: [peerAt('10.0.0.2:80', 1)] }],
])('beside "%s", what may be its reason is not ruled out', (line, facts) => {
  expect(ruledOutIn({ ...FAILING, ...facts, errors: logged(line) })).toBeUndefined();
});

test('a full disk that nothing ties to the program is told beside its error, but not blamed', () => {
  const cause = causeOf({ errors: logged('Error: no space left on device'), disks: [FREE], otherFullDisks: ['/volume'] });
  expect([cause?.name, cause?.evidence.at(-1)?.text]).toEqual(['new-error', expect.stringContaining('/volume')]);
});

test.each([
  ['starting', 12, undefined],
  ['starting', 60, 'overloaded'],
  ['failing', 12, 'overloaded'],
] as const)(
  'a program that is %s on busy processors, with %i connections in its queue, has the cause %s',
  (state, queued, name) => {
    const process = { runningShare: 0.2, runnableShare: 1, isThrottled: false, waits: {} };
    const clients = { connections: 0, queued, hasOverflow: false, retransmitting: 0, makesProgress: true };
    expect(causeOf({ ...SILENT, state, process, clients })?.name).toBe(name);
  },
);

test('an idle program that accepts nothing is not overloaded, however long its queue is', () => {
  const clients = { connections: 0, queued: 500, hasOverflow: true, retransmitting: 0, makesProgress: false };
  const waiting = { servers: [], holders: [] };
  expect(causeOf({ ...SILENT, process: IDLE, clients, peers: [peerAt('10.0.0.2:6379', 1)], waiting })?.name).toBe('deadlock');
});

test.each([
  ['TimeoutError: the read timed out', ['10.0.0.2:7000'], undefined],
  ['HTTPError: status 503', ['10.0.0.2:7000'], undefined],
  ['SSLError: certificate verify failed', ['10.0.0.2:7000'], undefined],
  ['ERR max number of clients reached', ['10.0.0.2:5432'], undefined],
  ['ERR max number of clients reached', ['10.0.0.2:7000', '10.0.0.3:7001'], undefined],
  ['ERR max number of clients reached', ['10.0.0.2:5432', '10.0.0.3:6379', '10.0.0.4:80'], '10.0.0.3:6379'],
])('the error "%s" of a program that is connected to %j names the server %s', (line, addresses, name) => {
  const cause = causeOf({ errors: logged(line), peers: addresses.map((address) => peerAt(address, 1)) });
  expect(cause?.blamed?.name).toBe(name);
});

test.each([
  [{ connections: 5 }, 'dependency-slow', '10.0.0.3:8000'],
  [{ connections: 1, isSuspended: true }, 'dependency-slow', '10.0.0.3:8000'],
  [{ connections: 1 }, 'pool-exhausted', undefined],
])('a full pool beside a server that has not answered (%j) is %s', (wait, name, address) => {
  const peers = [{ ...peerAt('10.0.0.2:5432', 1), connections: 9 }, peerAt('10.0.0.3:8000', 5)];
  const waiting = { servers: [{ address: '10.0.0.3:8000', ...wait }], holders: [] };
  const cause = causeOf({ errors: logged('PoolError: connection pool exhausted'), peers, waiting });
  expect([cause?.name, cause?.blamed?.name]).toEqual([name, address]);
});

test.each([
  ['with the failure', -3000, -3000, true],
  ['while it stayed well', -40_000, -40_000, false],
  ['earlier, and first read by the restart that was to repair it', -40_000, 9000, false],
  ['earlier, and read by the start since which it fails', -40_000, -3000, true],
])('a new error is said to follow a file that was written %s: %s', (_, writtenMs, readMs, isBlamed) => {
  const [what, at, from] = ['/srv/shop.ini', NOW + writtenMs, NOW + readMs];
  const timeline = { now: NOW, changes: [{ kind: 'edit', what: [what], from, until: from }] };
  const cause = causeOf({ errors: logged('error: the ledger is unbalanced'), changes: [{ what, at }], timeline });
  expect(cause?.code === 'cause.new-error.after-change').toBe(isBlamed);
});

/** A start that has failed with this output, after these files were edited, the latest first. */
const failedStart = (output: readonly string[], edited: readonly string[]) =>
  causeOf({
    ...{ state: 'exited', exit: { code: 1 }, failedAtStart: true, probe: undefined },
    errors: finalErrorsIn(output).map((block) => ({
      ...block,
      source: 'log',
      count: 1,
      countBefore: 0,
      firstAt: NOW,
      lastAt: NOW,
    })),
    paths: edited.map((path) => ({ named: path, path, exists: true, isOwn: true, mount: '/' })),
    changes: edited.map((what) => ({ what, at: NOW - 5000 })),
  });

test.each([
  [
    '[7] LOG:  unrecognized configuration parameter "shared_bufers" in file "/etc/postgresql.conf" line 8',
    '[7] FATAL:  configuration file "/etc/postgresql.conf" contains errors',
    '/etc/postgresql.conf',
  ],
  [
    '[7] LOG:  invalid value for parameter "shared_buffers": "1GBB"',
    '[7] FATAL:  configuration file "/etc/postgresql.conf" contains errors',
    '/etc/postgresql.conf',
  ],
  ['[7] LOG:  invalid connection type "hots"', '[7] FATAL:  could not load pg_hba.conf', '/etc/pg_hba.conf'],
  ["0 [ERROR] mariadbd: unknown variable 'max_conections=5'", '0 [ERROR] Aborting', '/etc/my.cnf'],
])('a mistyped setting of a database is an invalid configuration, and is quoted: %s', (detail, fatal, file) => {
  const wrapper = ['pg_ctl: could not start server', 'Examine the log output.', 'Error: the start has failed'];
  const cause = failedStart([detail, fatal, ...wrapper], [file]);
  expect(cause?.summary).toBe(`it has an invalid configuration in ${file}`);
  expect(cause?.evidence.map(({ text }) => text)).toContain(detail);
});

test('an error that gives only the name of a file is not blamed on another file that was edited later', () => {
  const cause = failedStart(['FATAL:  could not load pg_hba.conf'], ['/etc/postgresql.conf', '/etc/pg_hba.conf']);
  expect(cause?.summary).toBe('it has an invalid configuration in /etc/pg_hba.conf');
});
