// Where the failure of nginx → application → database is traced to, from the facts of each, also if some are missing.
import { say } from '@reknit/base/codes';
import { accountRows } from '@reknit/health';
import { describe, expect, test } from 'vitest';
import {
  baseFactsOf,
  type CauseFacts,
  errorBlocksIn,
  findRootCause,
  type LoggedError,
  outlookOf,
  type Place,
  type Testimony,
  testimonyOf,
  traceFailure,
} from '../src/diagnose/causes/index.js';
import { explainsLess, likely } from '../src/diagnose/chain/links.js';

const NOW = 600_000;
const ONSET = NOW - 10_000;
const ADDRESSES = { front: '127.0.0.1:80', app: '127.0.0.1:8000', db: '127.0.0.1:5432', blog: '127.0.0.1:8001' };
type Name = keyof typeof ADDRESSES;

const STUCK = 'RuntimeError: the session is closed';
const FATAL = 'FATAL:  password authentication failed for user "shop"';
const CONNECTING = 'psycopg2.OperationalError: connection to server at "127.0.0.1", port 5432 failed:';
const UPSTREAM = 'while reading response header from upstream, server: , upstream: "http://127.0.0.1:8000/"';
const RESET = `[error] 7#7: *188 recv() failed (104: Connection reset by peer) ${UPSTREAM}`;
const REFUSED = RESET.replace(/recv.*header from/, 'connect() failed (111: Connection refused) while connecting to');

const logged = (line: string, firstAt = ONSET + 1000, lastAt = NOW): LoggedError[] =>
  errorBlocksIn(line.split('\n')).map((block) => ({
    ...block,
    ...{ source: 'log', count: firstAt === lastAt ? 1 : 9, countBefore: 0, firstAt, lastAt },
    began: { from: firstAt - 1000, to: firstAt },
  }));

function factsOf(name: Name, calls: readonly Name[]): CauseFacts {
  const declared = calls.map((each) => ADDRESSES[each]);
  return {
    ...{ subject: `${name}-1`, at: NOW, state: 'failing', since: ONSET, onset: ONSET, failedAtStart: false, startedAt: 1 },
    ...{ errors: [], disks: [], paths: [], takenPorts: [], setVariables: [], changes: [], history: [] },
    ...(name === 'front'
      ? { isProxy: true, wellUntil: ONSET, probe: { outcome: 'bad', detail: '500 Internal Server Error' } }
      : { caller: 'fails', wellUntil: NOW, probe: { outcome: 'good', detail: '200' } }),
    peers: declared.map((address) => ({ address, connections: 0, usualConnections: 0, connecting: 0, reach: 'accepted' })),
    dependencies: calls.map((each) => ({
      ...{ name: each, relation: 'called', addresses: [ADDRESSES[each]], state: 'up' },
      ...{ errors: [], clientPorts: [] },
    })),
    traffic: { machine: 'm', listens: [], isLoopbackOnly: true, declared, resolved: {} },
  };
}

const PARTIAL = { isPartial: true, peers: [], dependencies: [] };
const FAILS = { caller: undefined, wellUntil: ONSET, probe: { outcome: 'bad', detail: '500' } } as const;

type Stack = Partial<Record<Name, Partial<CauseFacts> | 'stopped'>>;

/** nginx also serves the blog if the stack has one. */
function trace(stack: Stack, origin: Name = 'front') {
  const calls: Record<Name, Name[]> = { front: stack.blog ? ['app', 'blog'] : ['app'], app: ['db'], db: [], blog: [] };
  const places = Object.entries(ADDRESSES).map(
    ([name, address]): Place => ({
      ...{ subject: `${name}-1`, component: name, host: 'a', isOnlyHost: true, listens: [`${address}@m`], calls: calls[name] },
      ...{ isServing: stack[name] !== 'stopped', isStopped: stack[name] === 'stopped', holdsData: name === 'db' },
    }),
  );
  const testify = (place: Place): Testimony => {
    const name = place.component as Name;
    const given = stack[name];
    if (given === 'stopped')
      return {
        signs: { state: 'failing', clues: [], isWaiting: false },
        leads: [],
        absence: say('instance.stopped', { by: 'Ada' }),
      };
    const facts = { ...factsOf(name, calls[name]), ...given };
    return {
      ...testimonyOf({ rootCause: findRootCause(facts), outlook: outlookOf(facts), facts: baseFactsOf(facts) }, place, places)!,
      takesTrial: true,
    };
  };
  const place = places.find(({ component }) => component === origin)!;
  return traceFailure({ ...testify(place), place }, NOW - ONSET, { places, ask: async (each) => testify(each) });
}

describe('a database that was stopped on request', () => {
  const errors = logged(`${CONNECTING} Connection refused`);
  const dependencies = [{ ...factsOf('app', ['db']).dependencies[0]!, state: 'down' } as const];
  const peers = [{ ...factsOf('app', ['db']).peers[0]!, reach: 'refused' } as const];

  test.each([
    ['fails its probe', { ...FAILS, dependencies, peers }],
    ['passes its probe', { dependencies, peers }],
    ['was not examined in full', PARTIAL],
  ])('is the root, with the command that starts it, if the application %s', async (_, app) => {
    for (const origin of ['front', 'app'] as const) {
      const { cause, last } = await trace({ app: { ...app, errors }, db: 'stopped' }, origin);
      expect(cause?.summary).toBe('db-1: it does not serve: it was stopped by Ada');
      expect(cause?.nextStep).toBe('for db-1: run  reknit start db');
      expect(last).toMatchObject({ subject: 'db-1', state: 'stopped' });
    }
  });
});

describe('without any probe', () => {
  const UNPROBED = { probe: undefined, wellUntil: undefined };
  const front = { ...UNPROBED, unserved: 'error', wellUntil: ONSET } as const;
  const linksOf = async (stack: Stack) => (await trace(stack)).cause?.chain?.map(({ component }) => component);

  test('the errors that a proxy passes on lead to its only upstream, although that logs nothing', async () => {
    expect(await linksOf({ front, app: UNPROBED })).toEqual(['front', 'app']);
    expect(await linksOf({ front, app: UNPROBED, blog: UNPROBED })).toBeUndefined();
  });

  test.each([
    ['Error: getaddrinfo ENOTFOUND store', 'confirmed'],
    ['socket.gaierror: [Errno -3] Temporary failure in name resolution', 'likely'],
  ])('a stopped container is the root of "%s"', async (line, confidence) => {
    const { dependencies, traffic } = factsOf('app', ['db']);
    const app = {
      ...{ ...UNPROBED, errors: logged(line), peers: [], traffic: { ...traffic!, declared: [], subjects: { store: 'db-1' } } },
      dependencies: [{ ...dependencies[0]!, addresses: ['store'], state: 'down', isFoundByName: true } as const],
    };
    const { cause } = await trace({ front, app, db: 'stopped' });
    expect(cause).toMatchObject({ summary: 'db-1: it does not serve: it was stopped by Ada', confidence });
    expect(cause?.chain?.map(({ component }) => component)).toEqual(['front', 'app', 'db']);
  });

  test('a stopped database is the root of the errors about its missing socket', async () => {
    const path = '/var/run/postgresql/.s.PGSQL.5432';
    const { dependencies, traffic } = factsOf('app', ['db']);
    const app = {
      ...UNPROBED,
      errors: logged(`psql: error: connection to server on socket "${path}" failed: No such file or directory`),
      traffic: { ...traffic!, declared: [], subjects: { [path]: 'db-1' } },
      dependencies: [{ ...dependencies[0]!, addresses: [path], state: 'down' } as const],
    };
    expect(await linksOf({ front, app, db: 'stopped' })).toEqual(['front', 'app', 'db']);
  });

  test.each([
    ['was started after the first of them', { startedAt: NOW - 5000 }, 'dependency-down'],
    ['has been running for long', { startedAt: NOW - 300_000 }, 'dns-failure'],
    ['was started well before the first of them', { startedAt: NOW - 60_000 }, 'dns-failure'],
    ['has left the network', { startedAt: NOW - 5000, isFoundByName: false }, 'dns-failure'],
  ])('the failed lookups of a container that %s are put down to the right cause', (_, container, name) => {
    const facts = factsOf('app', ['db']);
    const dependencies = [{ ...facts.dependencies[0]!, addresses: ['store'], isFoundByName: true, ...container }];
    const errors = logged('Error: getaddrinfo EAI_AGAIN store');
    expect(findRootCause({ ...facts, ...UNPROBED, dependencies, errors })).toMatchObject({ name, confidence: 'likely' });
  });

  test('a name that no container has is still a failure of DNS', () => {
    const facts = factsOf('app', ['db']);
    const dependencies = [{ ...facts.dependencies[0]!, addresses: ['store'], state: 'down', isFoundByName: true } as const];
    const errors = logged('Error: getaddrinfo ENOTFOUND pay.example');
    expect(findRootCause({ ...facts, ...UNPROBED, dependencies, errors })?.name).toBe('dns-failure');
  });
});

describe('a wrong password', () => {
  const app = { errors: logged(`${CONNECTING} ${FATAL}`) };
  const db = { errors: logged(`2030-01-31 14:05:00.539 UTC [319] ${FATAL}`) };

  test.each([
    ['nothing', {}, {}],
    ['the application', PARTIAL, {}],
    ['the database', {}, PARTIAL],
    ['both', PARTIAL, PARTIAL],
  ])('ends the chain at the application if facts of %s are missing', async (_, ofApp, ofDatabase) => {
    const { cause } = await trace({ app: { ...app, ...ofApp }, db: { ...db, ...ofDatabase } });
    expect(cause?.summary).toMatch(/^app-1: its .*dependency db rejects its credentials/);
    expect(cause?.nextStep).toMatch(/^for app-1: give/);
  });

  test('is to be corrected in the application even if only the database logs it', async () => {
    expect((await trace({ app: FAILS, db }, 'app')).cause?.nextStep).toMatch(/^give the program/);
  });

  test('gives the application a trial although it passes its probe', async () => {
    expect((await trace({ app, db })).last).toMatchObject({ subject: 'app-1', link: 'firm' });
  });

  test('that nginx has copied from PHP is refused by Redis, and not by PHP', async () => {
    const message = 'PHP message: PHP Fatal error:  Uncaught RuntimeException: Redis: -NOAUTH Authentication required.';
    const { cause } = await trace({
      front: { errors: logged(`[error] 7#7: *4 FastCGI sent in stderr: "${message}" ${UPSTREAM}`) },
    });
    expect(cause?.summary).toBe('in the application behind it: a Redis server rejects its credentials');
    expect(cause?.nextStep).toMatch(/^for app-1: give/);
  });
});

describe('the link from nginx to an application that passes its probe', () => {
  const app = { errors: logged(STUCK) };

  test('is firm if that is the only upstream, and its errors began with the failure', async () => {
    expect((await trace({ app })).last).toMatchObject({ subject: 'app-1', link: 'firm', state: 'erring' });
  });

  test.each<[string, Stack]>([
    ['the application logs nothing', {}],
    ['it has logged one error', { app: { errors: logged(STUCK, NOW - 2000, NOW - 2000) } }],
    ['its errors are older than the failure', { app: { errors: logged(STUCK, ONSET - 60_000) } }],
    ['its errors have ceased', { app: { errors: logged(STUCK, ONSET, ONSET + 2000) } }],
    ['it was not examined in full', { app: { ...app, ...PARTIAL } }],
    ['nginx has another upstream', { app, blog: {} }],
    ['the database fails', { app: { errors: logged(`${CONNECTING} no reply`) }, db: FAILS }],
    ['the database has just been started', { app, db: { startedAt: NOW - 3000 } }],
  ])('is weak if %s', async (_, stack) => {
    expect((await trace(stack)).last).toMatchObject({ subject: 'app-1', link: 'weak' });
  });
});

describe('an error that nginx has copied from one of two applications', () => {
  const HEAD =
    '[error] 7#7: *4 FastCGI sent in stderr: "PHP message: PHP Fatal error:  Uncaught ErrorException: no views in /srv/a.php:11';
  const REQUEST = 'while reading response header from upstream, client: 127.0.0.1, server: , request: "GET / HTTP/1.1"';
  const withTrace = (host: string) =>
    logged(
      [
        ...[HEAD, 'Stack trace:', '#0 [internal function]: {closure}()', '#1 /srv/a.php(11): count()', '#2 {main}'],
        `  thrown in /srv/a.php on line 11" ${REQUEST}, upstream: "fastcgi://${ADDRESSES.blog}", host: "${host}"`,
      ].join('\n'),
    );

  test.each(['shop.example', ADDRESSES.app])('leads to the upstream after its trace, if a client asks for %s', async (host) => {
    const { last } = await trace({ front: { errors: withTrace(host) }, blog: {} });
    expect(last).toMatchObject({ subject: 'blog-1', link: 'firm', state: 'erring' });
  });

  test.each([
    [['blog'], true],
    [[], false],
  ])('knows a Unix socket that only the log names if its owner is among the callees %j', (calls, isKnown) => {
    const facts = { ...factsOf('front', []), errors: logged(`${HEAD}" ${REQUEST}, upstream: "fastcgi://unix:/run/blog.sock:"`) };
    const front: Place = { subject: 'front-1', component: 'front', host: 'a', listens: [], calls, isServing: false };
    const blog: Place = { ...front, subject: 'blog-1', component: 'blog', listens: ['/run/blog.sock@m'], calls: [] };
    const { leads } = testimonyOf({ outlook: outlookOf(facts) }, front, [front, blog])!;
    expect(leads).toMatchObject([{ subject: 'blog-1', sign: 'named', isKnown }]);
  });

  test('spares nginx, and accuses neither, if the name of the upstream is cut off', async () => {
    const { last } = await trace({ front: { errors: logged(HEAD) }, blog: {} });
    expect(last).toMatchObject({ link: 'weak', state: 'unproven' });
  });
});

describe('nginx is not blamed for the errors that a restart of the application leaves', () => {
  const BAD_GATEWAY = { outcome: 'bad', detail: '502 Bad Gateway' } as const;

  test.each([
    ['has been lost', PARTIAL],
    ['and its addresses have been lost', { ...PARTIAL, traffic: undefined }],
  ])('if the list of its connections %s', async (_, gap) => {
    const front = { ...gap, errors: logged(RESET), probe: BAD_GATEWAY };
    expect(findRootCause({ ...factsOf('front', ['app']), ...front })?.location).toBe('dependency');
    const { cause } = await trace({ front, app: { ...FAILS, errors: logged(STUCK) } });
    expect(cause?.summary).toMatch(/^app-1: /);
  });

  test('if the application listens again, and nginx passes its status 500 on', () => {
    expect(findRootCause({ ...factsOf('front', ['app']), errors: logged(REFUSED, NOW - 8000, NOW - 5000) })).toBeUndefined();
  });
});

describe('an error that the database logs and its caller repeats', () => {
  const CRASHED = "Table './shop/orders' is marked as crashed and should be repaired";
  const db = { errors: logged(`2030-01-31  9:05:00 31 [ERROR] mariadbd: ${CRASHED}`) };
  const ROOT = `db-1: it fails the requests of app: ${CRASHED}`;
  const NO_CALLS = { peers: [], dependencies: [], traffic: undefined };

  test.each([
    ['a driver', `pymysql.err.OperationalError: (145, "${CRASHED}")`],
    ['other names', "error: the query has failed: Table 'orders' is marked as crashed and should be repaired"],
  ])("is the cause in the server's words, also with %s around it", async (_, line) => {
    const { cause } = await trace({ app: { errors: logged(line) }, db });
    expect([cause?.summary, cause?.chain?.map(({ component }) => component)]).toEqual([ROOT, ['front', 'app', 'db']]);
  });

  test('is found if only the proxy has logged it for the application', async () => {
    const line = `[error] 7#7: *4 FastCGI sent in stderr: "PHP message: PHP Fatal error:  Uncaught mysqli_sql_exception: ${CRASHED}" ${UPSTREAM}`;
    expect((await trace({ front: { errors: logged(line) }, db })).cause?.summary).toBe(ROOT);
  });

  test('leads to a database that the caller was never seen to call, and another error does not', async () => {
    const rootFor = async (line: string) =>
      (await trace({ blog: { ...FAILS, ...NO_CALLS, errors: logged(line) }, db }, 'blog')).cause?.chain?.at(-1)?.component;
    expect([await rootFor(`error: ${CRASHED}`), await rootFor('error: the table of prices should be loaded')]).toEqual([
      'db',
      undefined,
    ]);
  });

  test('a database that was asked in vain is no part of the failure', async () => {
    const blog = { ...FAILS, ...NO_CALLS, errors: logged('error: the theme cannot be drawn') };
    expect((await trace({ blog, db }, 'blog')).unrelated).toEqual(['db-1']);
  });

  test('stays with the caller if the server only rejects its statement', async () => {
    const error = 'no partition of relation "events" found for row';
    const { cause } = await trace({ app: { errors: logged(`error: ${error}`) }, db: { errors: logged(`[7] ERROR:  ${error}`) } });
    expect(cause?.summary).toBe(`app-1: db rejects its statements: ${error}`);
  });

  test('is not taken from the two ends of a broken connection', async () => {
    const isRoot = async (line: string) =>
      (await trace({ app: { errors: logged(line) }, db: { errors: logged(line) } })).cause?.summary.startsWith('db-1') ?? false;
    expect(await isRoot('error: could not receive data: Connection reset by peer')).toBe(false);
    expect(await isRoot('error: could not receive data: the page is torn')).toBe(true);
  });
});

describe('an error that has ceased beside one that goes on', () => {
  const socket = '/run/php/shop.sock';
  const missing = `[crit] 7#7: *5 connect() to unix:${socket} failed (2: No such file or directory) while connecting to upstream`;
  const lasting = logged('PHP Fatal error:  Uncaught PDOException: could not find driver in /srv/index.php:13');
  const causeOf = (ceased: LoggedError[], more: Partial<CauseFacts> = {}) =>
    findRootCause({ ...factsOf('front', ['app']), errors: [...lasting, ...ceased], ...more })?.name;
  const socketThat = (exists: boolean) => ({ paths: [{ named: socket, path: socket, isOwn: false, exists, mount: '/' }] });

  test('a socket that was missing during a restart is not the cause', () => {
    expect(causeOf(logged(missing, ONSET, ONSET + 1000), socketThat(true))).toBe('new-error');
  });

  test('a socket that is still missing stays the cause', () => {
    expect(causeOf(logged(missing, ONSET, ONSET + 1000), socketThat(false))).toBe('dependency-down');
  });

  test.each([
    [20_000, 'new-error'],
    [0, 'dependency-down'],
  ])('a bad answer of a callee that was last logged %i ms ago makes the cause %s', (ageMs, name) => {
    expect(causeOf(logged('Error: prices answered 503', NOW - 21_000, NOW - ageMs), { wellUntil: NOW - 22_000 })).toBe(name);
  });
});

describe('a failure that begins with the restart of a callee', () => {
  const errors = logged('psycopg2.InterfaceError: connection already closed');
  const stack = { app: { ...FAILS, errors }, db: { startedAt: ONSET + 1000 } };

  test.each(['app', 'front'] as const)('is told as that from %s on, with the advice to restart the caller', async (origin) => {
    const { cause } = await trace(stack, origin);
    expect(cause?.summary).toContain('it has been failing since the restart of db, which serves again');
    expect(cause?.nextStep).toContain('reknit restart app-1');
    const facts = ['db', 'blog'].map((component, at) => ({
      ...{ kind: 'change', subject: `${component}-1`, at: ONSET + at },
      ...say('term.change-restart', { component }),
    }));
    expect(accountRows({ rootCause: cause, facts }, NOW).flatMap(({ fact, code }) => (fact ? code : []))).toEqual([
      'evidence.change',
      'fact.unblamed',
    ]);
  });

  test('is not put down to what the callee has logged at its stop', async () => {
    const stop = logged('shop@shop FATAL:  terminating connection due to administrator command', NOW - 3000, NOW - 1000);
    const { cause } = await trace({ ...stack, db: { startedAt: NOW - 3000, errors: stop } }, 'app');
    expect(cause?.code).toBe('cause.new-error.after-restart');
  });

  test('replaces the finding that the callee is down', async () => {
    const down = likely('dependency-down', say('cause.dependency-down', { name: 'db' }), say('fix.dependency-down'));
    const chain = [{ subject: 'db-1', component: 'db', host: 'a', text: 'it fails', confidence: 'likely' } as const];
    expect(explainsLess((await trace(stack, 'app')).cause, { ...down, chain })).toBe(false);
  });

  const crashed = logged("ERROR: Table 'orders' is marked as crashed");
  test.each<[string, Stack]>([
    ['the restart came long before it', { db: { startedAt: ONSET - 60_000 } }],
    ['the caller has been restarted since', { app: { ...stack.app, startedAt: NOW - 3000 } }],
    ['the error has not come since', { app: { ...FAILS, errors: logged(STUCK, ONSET, ONSET + 1000) } }],
    ['the callee still fails', { db: { ...stack.db, ...FAILS } }],
    ['the callee keeps logging an error', { db: { ...stack.db, errors: crashed } }],
    ['the caller is a proxy', { app: { ...stack.app, isProxy: true } }],
  ])('is not put down to it if %s', async (_, other) => {
    const { cause } = await trace({ ...stack, ...other }, 'app');
    expect(cause?.summary ?? '').not.toContain('restart');
  });
});
