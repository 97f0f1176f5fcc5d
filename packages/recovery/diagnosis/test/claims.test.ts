// A cause, its advice and what is ruled out claim no more than the evidence.
import { say } from '@reknit/base/codes';
import { expect, test } from 'vitest';
import { type CauseFacts, findRootCause, outlookOf, ruledOutIn, withEarlierFacts } from '../src/diagnose/causes/index.js';
import { asUnfinished, withEarlier } from '../src/index.js';
import { FAILING, logged, NOW } from './support.js';

const causeOf = (facts: Partial<CauseFacts>) => findRootCause({ ...FAILING, ...facts });
const FREE = { mount: '/data', use: 'own', state: 'writable', bytes: { used: 0, limit: 1e9 } } as const;

test('an examination that ran out of time rules nothing out, also with the disks of an earlier one', () => {
  const earlier = { at: NOW - 5000, disks: [FREE], paths: [] };
  expect(ruledOutIn({ ...FAILING, ...earlier })?.text).toBe('ruled out: a full disk');
  expect(ruledOutIn(withEarlierFacts({ ...FAILING, isPartial: true }, earlier))).toBeUndefined();
});

test('an unfinished examination says what it has missed, until the next one', () => {
  const rootCause = causeOf({ errors: logged('error: the ledger is unbalanced'), disks: [FREE] })!;
  const found = { at: NOW, rootCause, ruledOut: 'ruled out: a full disk', unavailable: [], history: [] };
  const unfinished = asUnfinished(found, 'web-1', [say('term.its-log')]);
  expect(JSON.stringify(unfinished)).not.toContain('ruled out');
  expect(unfinished.facts?.map(({ text }) => text)).toEqual(['the examination did not finish, and has not checked its log']);
  expect(withEarlier([], unfinished.facts, NOW + 5000)).toEqual([]);
});

test.each([
  ['psycopg2.errors.OutOfMemory: out of memory', 'a PostgreSQL server', 'out of memory'],
  ['pymysql.err.OperationalError: (1034, "Index for table t is corrupt")', 'a MySQL server', 'Index for table t is corrupt'],
  [
    'error: pq: could not open file "base/1/2": No such file',
    'a PostgreSQL server',
    'could not open file "base/1/2": No such file',
  ],
  [
    'PDOException: SQLSTATE[HY000]: General error: 145 Table t has crashed in /srv/a.php:3',
    'a dependency',
    'Table t has crashed',
  ],
])("the answer of a database in %s is not taken for the program's own trouble", (line, server, words) => {
  expect(causeOf({ errors: logged(line) })?.summary).toBe(`${server} rejects its statements: ${words}`);
});

test.each([
  'PDOException: SQLSTATE[HY000]: General error: 11 database disk image is malformed',
  "pymysql.err.OperationalError: (2006, 'MySQL server has gone away')",
])('%s is no answer of a server', (line) => {
  expect(causeOf({ errors: logged(line) })?.code).not.toBe('cause.new-error.rejected');
});

test.each<[string, Partial<CauseFacts>, RegExp]>([
  ['[alert] 7#7: 768 worker_connections are not enough', { isProxy: true }, /^raise worker_connections/],
  ['WARNING: [pool www] server reached pm.max_children setting (5), consider raising it', {}, /raise pm.max_children/],
  ['[crit] 7#7: accept4() failed (24: Too many open files)', { isProxy: true }, /^raise its limit on open files/],
  ['[ERROR] mariadbd: Out of memory (Needed 8 bytes)', { programs: ['mariadbd'] }, /in its configuration/],
  ['Error: EMFILE: too many open files', { programs: ['node'] }, /^close what it leaks/],
  ['[error] 7#7: FastCGI sent in stderr: "PHP Fatal error: Out of memory"', { isProxy: true }, /^look for a leak/],
  ['pymysql.err.OperationalError: (1205, "Lock wait timeout exceeded")', {}, /innodb status/],
  ['error: database "shpo" does not exist', {}, /^check the name of the database/],
  ['error: no pg_hba.conf entry for host "10.0.0.2", user "shop"', {}, /pg_hba.conf admits/],
])('the advice for "%s" fits the program', (line, facts, advice) => {
  expect(causeOf({ errors: logged(line), ...facts })?.nextStep).toMatch(advice);
});

const closed = (named: string, path: string = named): CauseFacts['paths'][number] => ({
  ...{ named, path, exists: true, isOwn: true, mount: '/' },
  denied: { path, to: 'write', user: 33, owner: 0, mode: '0644', changedAt: NOW - 2000 },
});
const unwritable = (file: string): string =>
  `PHP Fatal error:  Uncaught ErrorException: file_put_contents(${file}): Failed to open stream: Permission denied in /srv/a.php:11`;
const relayed = (line: string) => logged(`[error] 7#7: *4 FastCGI sent in stderr: "PHP message: ${line}`);

test('a permission is confirmed only by the path that the error names', () => {
  const paths = [closed('stream', '/etc/reknit'), closed('/srv/a.php')];
  const errors = logged(unwritable('/srv/views.log'));
  expect(causeOf({ errors, paths })?.confidence).toBe('likely');
  expect(causeOf({ errors: logged('PHP Fatal error: mkdir(): Permission denied in /srv/a.php:11'), paths })).toMatchObject({
    summary: expect.not.stringContaining('permission to write'),
    confidence: 'likely',
  });
  expect(causeOf({ errors, paths: [...paths, closed('/srv/views.log')] })).toMatchObject({
    summary: 'it has no permission to write /srv/views.log',
    confidence: 'confirmed',
  });
});

test('the user and the directory of a proxy prove nothing about the error that it relays', () => {
  const cause = causeOf({ isProxy: true, errors: relayed(unwritable('/srv/views.log')), paths: [closed('/srv/views.log')] });
  expect([cause?.summary, cause?.confidence, cause?.evidence[1]?.text]).toEqual([
    'in the application behind it: it has no permission to write /srv/views.log',
    'likely',
    '/srv/views.log has mode 0644 and belongs to uid 0',
  ]);
  const relative = { isProxy: true, errors: relayed(unwritable('views.log')), paths: [closed('views.log', '/etc/views.log')] };
  expect(JSON.stringify(causeOf(relative))).not.toContain('/etc');
});

test('the advice to read an error names its file, if that is not the output of the program', () => {
  const errors = logged('error: the ledger is unbalanced').map((error) => ({ ...error, file: '/var/log/error.log' }));
  expect(causeOf({ errors })?.nextStep).toBe('read the whole error, and what came before it, in /var/log/error.log');
});

test('a busy host does not replace the loop that was found before, but a measured fault does', () => {
  const process = { runningShare: 0.01, runnableShare: 1, isThrottled: false, waits: { running: 1 } };
  const starved = { process, probe: { outcome: 'silent', detail: '' } } as const;
  const held = { ...starved, heldCause: 'busy-loop' };
  const killed = { ...held, process: { ...process, memoryKills: { count: 1, hasNewWorker: true } } };
  expect([starved, held, killed].map((facts) => causeOf(facts)?.name)).toEqual(['cpu-starved', 'busy-loop', 'out-of-memory']);
});

test('the load of a new or a starved process does not replace the cause that was found before', () => {
  const causeAt = (runningShare: number, state: CauseFacts['state']) => {
    const process = { runningShare, runnableShare: 1, isThrottled: false, waits: { running: 1 } };
    return causeOf({ state, process, probe: { outcome: 'silent', detail: '' }, heldCause: 'blocked-call' })?.name;
  };
  expect([causeAt(0.01, 'failing'), causeAt(0.9, 'starting'), causeAt(0.9, 'failing')]).toEqual([
    undefined,
    undefined,
    'busy-loop',
  ]);
});

test("a peer of which the program only warns is not blamed while it raises another service's error", () => {
  const warned = logged('WARNING in app: cache: Error 111 connecting to 10.0.0.3:6379. Connection refused.').map((each) => ({
    ...each,
    count: 9,
  }));
  const raised = logged('HTTPError: HTTP Error 500').map((each) => ({ ...each, severity: 'trace' as const }));
  const peers = [{ address: '10.0.0.3:6379', connections: 0, usualConnections: 1, connecting: 0, reach: 'refused' }] as const;
  expect(causeOf({ errors: warned, peers })?.blamed?.name).toBe('10.0.0.3:6379');
  const facts = { ...FAILING, errors: [...warned, ...raised], peers };
  expect([findRootCause(facts)?.summary, outlookOf(facts).calls[0]?.sign]).toEqual([
    'a dependency answers with errors',
    'tolerated',
  ]);
});

const APACHE = '[proxy_fcgi:error] [pid 403:tid 435] [client 10.0.0.100:43886]';
const DENIED = `${APACHE} AH01071: Got error 'PHP message: PDOException: [1045] Access denied for user', referer: http://example.org/`;

test("neither the visitor nor the referrer in Apache's error is taken for the server", () => {
  expect(causeOf({ errors: logged(DENIED) })?.summary).toBe(
    'in the application behind it: a MySQL server rejects its credentials',
  );
});

test('an error that ceased well before its clients began to fail names no cause', () => {
  const causeAfter = (lastAt: number) => causeOf({ errors: logged(DENIED, lastAt), probe: undefined, unserved: 'error' })?.name;
  expect([causeAfter(NOW - 5000), causeAfter(NOW - 40_000)]).toEqual(['credentials-rejected', 'new-error']);
});

test('a missing socket is a server that is down, and not a file to restore', () => {
  const path = '/run/php/fpm.sock';
  const errors = logged(
    `[proxy:error] (2)No such file or directory: AH02454: FCGI: attempt to connect to Unix domain socket ${path} (*:80) failed`,
  );
  const paths = [{ named: path, path, isOwn: false, exists: false, mount: '/run' }];
  expect(causeOf({ errors, paths })?.summary).toBe(`its dependency at ${path} is down or unreachable`);
});

test('an error at a line of a configuration file is about that file', () => {
  const errors = logged('AH00526: Syntax error on line 1 of /etc/apache2/x.conf:');
  expect(causeOf({ errors, state: 'exited', exit: { code: 1 } })?.name).toBe('bad-configuration');
});

test('a web server that has only started more workers is neither blocked nor in a deadlock', () => {
  const causeWith = (waits: object) => {
    const process = {
      runningShare: 0,
      runnableShare: 0,
      isThrottled: false,
      waits,
      usualWaits: { pipe: 2, lock: 50, events: 3 },
    };
    return causeOf({ process, programs: ['apache2'], probe: { outcome: 'silent', detail: '' } })?.name;
  };
  expect([causeWith({ pipe: 3, lock: 55, events: 24 }), causeWith({ pipe: 30, lock: 22, events: 3 })]).toEqual([
    undefined,
    'blocked-call',
  ]);
});

test('a server that holds its requests up outranks the load of the host', () => {
  const process = { runningShare: 0, runnableShare: 1, isThrottled: false, waits: { running: 1 } };
  const waiting = { servers: [{ address: '10.0.0.9:443', connections: 2, waitedMs: 26_000 }], holders: [] };
  expect(causeOf({ process, waiting, probe: { outcome: 'silent', detail: '' } })?.name).toBe('dependency-slow');
});

test('of two closed paths in an error, the one whose mode has just changed is the cause', () => {
  const errors = logged("[core:error] (13)Permission denied: access to /index.htm denied (filesystem path '/var/www/index.htm')");
  const closed = (named: string, path: string, changedAt: number) => ({
    ...{ named, path: named, isOwn: false, exists: false, mount: '/' },
    denied: { path, to: 'enter', user: 33, owner: 0, mode: '0700', changedAt } as const,
  });
  const paths = [closed('/index.htm', '/', 0), closed('/var/www/index.htm', '/var/www', NOW - 5000)];
  expect(causeOf({ errors, paths })?.summary).toBe('it has no permission to enter /var/www');
});
