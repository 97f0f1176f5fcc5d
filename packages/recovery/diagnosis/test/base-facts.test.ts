// What is told of a failure whatever its cause, from the text of a log to the rows of a page.
import { createRedactor } from '@reknit/base';
import { accountRows, deriveConditions } from '@reknit/health';
import { describe, expect, test } from 'vitest';
import { withBoundedFacts } from '../../engine/src/watch/subject-report.js';
import { accountAlong } from '../../health/src/account.js';
import { quotedErrors } from '../../health/src/pages/wording/facts.js';
import {
  baseFactsOf,
  type CauseFacts,
  ErrorHistory,
  errorBlocksIn,
  finalErrorsIn,
  findRootCause,
  NewLines,
  presentableFact,
  readableBody,
  withoutQuotedText,
} from '../src/diagnose/causes/index.js';
import { noticesOf } from '../src/diagnose/causes/notices.js';
import { factsOfOthers, withEarlier } from '../src/diagnose/chain/gather-facts.js';

const NOW = 100_000;
const FAILING: CauseFacts = {
  ...{ subject: 'web-1', at: NOW, state: 'failing', since: 50_000, failedAtStart: false, history: [] },
  ...{ errors: [], disks: [], paths: [], takenPorts: [], peers: [], dependencies: [], setVariables: [], changes: [] },
};
const DEPLOY = { now: NOW, changes: [{ kind: 'deploy', what: ['cwd'], revision: 7, from: 60_000 }] } as const;

function errorsOf(...readings: readonly (readonly [at: number, text: string])[]): CauseFacts['errors'] {
  const history = new ErrorHistory();
  for (const [at, text] of readings) history.add(errorBlocksIn(text.split('\n')), at);
  return history.newSince(0);
}

const factsOf = (more: Partial<CauseFacts>) =>
  baseFactsOf({ ...FAILING, ...more }).map((fact) => presentableFact(fact, createRedactor([['KEY', 'hunter2hunter2']])));

function told(more: Partial<CauseFacts>): readonly string[] {
  const account = { rootCause: findRootCause({ ...FAILING, ...more }), facts: factsOf(more) };
  return accountRows(account, NOW, 3).map(({ source, text }) => `${source}: ${text}`);
}

describe('the error', () => {
  test.each([
    [
      'PHP',
      "[Mon Jan  4 10:00:00 2027] PHP Fatal error:  Uncaught PDOException: no such table in /srv/db.php:9\nStack trace:\n#0 /srv/app/db.php(9): PDO->query('hush')\n#1 /srv/vendor/orm/run.php(2): load()\n#2 /srv/app/index.php(3): run()\n#3 {main}",
      'PHP Fatal error:  Uncaught PDOException: no such table in /srv/db.php:9 at app/db.php:9 in PDO->query ← app/index.php:3 in run',
    ],
    ['a type on a line of its own', 'PDOException\ntable "users" is gone', 'PDOException | table "users" is gone'],
    [
      'Python',
      'Traceback (most recent call last):\n  File "/srv/app/main.py", line 4, in get\n    load()\n  File "/srv/app/cache.py", line 7, in load\n    return pickle.loads(data)\n           ^^^^^^^^^^^^\nModuleNotFoundError: No module named \'old\'',
      "ModuleNotFoundError: No module named 'old' at app/cache.py:7 in load: return pickle.loads(data) ← app/main.py:4 in get",
    ],
    [
      'Python below a library',
      'Traceback (most recent call last):\n  File "/srv/app/main.py", line 4, in get\n  File "/v/site-packages/orm/a.py", line 1, in f\n  File "/v/site-packages/orm/b.py", line 2, in g\norm.Error: no column\nLINE 1: select price',
      'orm.Error: no column | LINE 1: select price at orm/b.py:2 in g ← app/main.py:4 in get',
    ],
    [
      'Node.js at its start',
      '/srv/app/a.js:3\nlet = = 1\n      ^\n\nSyntaxError: Unexpected token\n    at wrapSafe (node:internal/modules/cjs/loader:1:1)',
      'SyntaxError: Unexpected token at app/a.js:3: let = = 1',
    ],
    [
      'Java',
      'java.lang.RuntimeException: save\n\tat shop.Orders.save(Orders.java:12)\nCaused by: java.io.IOException: full\n\tat java.io.File.write(File.java:1)\n\tat shop.Disk.put(Disk.java:5)',
      'java.io.IOException: full | java.lang.RuntimeException: save at Disk.java:5 in Disk.put ← Orders.java:12 in Orders.save',
    ],
  ])('of %s is told once, with its message and its own frames', (_, log, expected) => {
    expect(told({ errors: errorsOf([NOW, log]) }).filter((row) => row.startsWith('log'))).toEqual([`log: ${expected} (once)`]);
  });

  test('names the requests during which it came, the most frequent first, even after a restart', () => {
    const line = (url: string) => `[error] 1#1: upstream timed out, request: "GET ${url} HTTP/1.1"`;
    const before = factsOf({ errors: errorsOf([NOW, ['/export?a', '/export?b', '/health'].map(line).join('\n')]) });
    expect(before[0]?.requests).toEqual(['/export?b', '/health']);
    const after = factsOf({ errors: errorsOf([NOW, line('/health')]) });
    expect(withEarlier(after, before, NOW)).toMatchObject([{ requests: ['/health', '/export?b'] }]);
  });

  test('comes after the probe if it was a refusal during a deploy that is over', () => {
    const rows = told({
      state: 'well',
      errors: errorsOf([NOW - 8000, 'Error: connect ECONNREFUSED 127.0.0.1:81']),
      peers: [{ address: '127.0.0.1:81', connections: 1, usualConnections: 1, connecting: 0, reach: 'accepted' }],
      probe: { outcome: 'good', detail: '200 OK', tookMs: 3000, usualMs: 4 },
    });
    expect(rows).toEqual(['probe: it passes, but takes 3 s, usually 4 ms', expect.stringMatching(/REFUSED.*last seen 8 s ago/)]);
  });

  test('is replaced by a new line if the program uses none of the words of an error', () => {
    const lines = new NewLines();
    lines.add(['job 1 done'], 1000);
    lines.add(['holding traffic', 'job 2 done', 'GET /new 200'], NOW);
    expect(told({ newLines: lines.since(FAILING.since) })).toEqual(['log: holding traffic (a new line, 1 so far)']);
  });
});

test('a log without news is told last, by a rare complaint near its end', () => {
  const lines = new NewLines();
  lines.add(['WARN using 1 worker', 'listening', ...Array(9).fill('error: no favicon')], 1000);
  expect(told({ lastLine: lines.last(), probe: { outcome: 'silent', detail: '', tookMs: 2000 } })).toEqual([
    'probe: no answer within 2 s',
    'log: WARN using 1 worker (from the end of its log, last seen 99 s ago)',
  ]);
});

test('a failed probe is told with the text of its page, and a change although nothing blames it', () => {
  const body = readableBody('<html><style>a { b: c }</style><h1>Closed &amp; moving</h1>\n<p>until ten</p><script>cut off');
  expect(told({ probe: { outcome: 'bad', detail: '503 Busy', path: '/', tookMs: 5, body }, timeline: DEPLOY })).toEqual([
    'probe: status 503 after 5 ms: Closed & moving until ten',
    'change: the deploy of web in revision 7 (cwd) was 40 s ago (no link to it is known)',
  ]);
});

test('the only line of a health check is quoted once', () => {
  const detail = 'curl: (7) Failed to connect';
  expect(told({ probe: { outcome: 'bad', detail, tookMs: 5, body: detail } })).toEqual([`probe: it fails after 5 ms: ${detail}`]);
});

test.each([true, undefined])(
  'of the changes beside a regression only its own is linked, also if the probe is calm: %s',
  (isCalm) => {
    const fact = { kind: 'change', subject: 'web-1', at: 0 };
    const facts = [
      { ...fact, kind: 'probe', text: 'it passes', isCalm },
      { ...fact, text: 'own', values: { component: 'web', revision: 2 } },
      { ...fact, at: 1, text: 'other', values: { components: ['mail'], revision: 6 } },
    ];
    const notices = [{ kind: 'regression', summary: 'worse', nextStep: 'undo', change: { component: 'web', revision: 2 } }];
    const subjects = [{ subject: 'web-1', component: 'web', activity: 'serving', facts, notices }];
    const all = deriveConditions({ now: NOW, hosts: [{ name: 'a', isLocal: true, ageMs: 0, report: { subjects, alarms: [] } }] });
    const rows = accountRows(
      all.find(({ name }) => name === 'web'),
      NOW + 9000,
    ).filter(({ source }) => source === 'change');
    expect(rows.map(({ text }) => text)).toEqual(['own was 9 s ago', 'other was 9 s ago (no link to it is known)']);
  },
);

test('the process behind a lock is told once, although both ends see it', () => {
  const holders = [{ pid: 4, name: 'psql', holds: 'lock', count: 1 }] as const;
  const servers = [{ address: '127.0.0.1:81', connections: 3, waitedMs: 9000 }];
  const facts = [
    ...factsOf({ waiting: { servers, holders } }),
    ...factsOf({ subject: 'db-1', waiting: { servers: [], holders } }),
  ];
  expect(accountRows({ facts }, NOW, 3).map(({ text }) => text)).toEqual([
    expect.stringContaining('127.0.0.1:81'),
    expect.stringContaining('pid 4 (psql)'),
  ]);
});

test('the page about a root tells a change in what it breaks, however far away, and none of a bystander', () => {
  const condition = (name: string, causedBy: string | undefined, more: Partial<CauseFacts>) => ({
    ...{ id: name, name, kind: 'component', state: 'down', causedBy },
    facts: factsOf({ subject: `${name}-1`, ...more }),
  });
  const all = [
    condition('db', undefined, { errors: errorsOf([NOW, 'Error: no such table']) }),
    condition('api', 'db', {}),
    condition('edge', 'api', { timeline: DEPLOY }),
    condition('mail', undefined, { timeline: DEPLOY }),
  ];
  expect(accountRows(accountAlong(all[0], all), NOW, 3).map(({ text }) => text)).toEqual([
    expect.stringContaining('no such table'),
    expect.stringMatching(/revision 7.*edge|edge.*revision 7/),
  ]);
});

test('a report of many failing instances stays small, and has facts for each component', () => {
  const facts = factsOf({ errors: errorsOf([NOW, `Error: ${'long '.repeat(60)}`]) });
  const names = [...Array(999).fill('web'), 'db'];
  const reports = withBoundedFacts(names.map((component, at) => ({ subject: `${at}`, component, activity: 'failing', facts })));
  expect(JSON.stringify(reports).length).toBeLessThan(140_000);
  expect([reports[0]?.facts, reports.at(-1)?.facts]).toEqual([facts, facts]);
});

test('secrets are removed from every part, and without quotes only codes and numbers are left', () => {
  const facts = factsOf({
    errors: errorsOf([
      NOW,
      'Error: GET /private/hunter2hunter2: private hunter2hunter2\n    at f (/private/hunter2hunter2.js:1:1)',
    ]),
    probe: { outcome: 'bad', detail: '500 private', path: '/', tookMs: 5, body: 'private hunter2hunter2' },
    waiting: { servers: [], holders: [{ pid: 4, name: 'private', holds: 'lock', count: 1 }] },
    timeline: { now: NOW, changes: [...DEPLOY.changes, { kind: 'edit', what: ['/private/hunter2hunter2'], from: 70_000 }] },
  });
  expect(JSON.stringify(facts)).not.toContain('hunter2');
  const bare = withoutQuotedText(facts);
  expect(JSON.stringify(bare)).not.toContain('private');
  expect(bare.map(({ kind }) => kind)).toEqual(['error', 'probe', 'waiting', 'change', 'change']);
  expect(bare.map(({ text }) => text).join()).toMatch(/status 500.*revision 7/);
});

describe('an error that has ceased', () => {
  const errors = errorsOf([70_000, 'FATAL:  password authentication failed'], [99_000, 'FATAL:  the file contains errors']);

  test('is not that of a later exit, if the probes have passed in between', () => {
    const final = errors.map((each, linesAfter) => ({ ...each, linesAfter, lastAt: NOW, readAt: each.lastAt }));
    expect(factsOf({ state: 'exited', errors: final, wellUntil: 90_000 })).toMatchObject([
      { code: 'fact.before-exit', quote: ['FATAL:  the file contains errors'] },
      { code: 'fact.once', isCalm: true, at: 70_000 },
    ]);
  });

  test('is not told of a neighbour if it ceased before the failure began', () => {
    expect(factsOfOthers(factsOf({ errors }).slice(1), 'app-1', 95_000)).toEqual([]);
    expect(factsOfOthers(factsOf({ errors }).slice(1), 'app-1', 72_000)).toHaveLength(1);
  });

  test('is not the error of a notice', () => {
    const gauge = { growths: [], limit: undefined };
    const calm = { subject: 'web-1', memory: gauge, descriptors: gauge, stalled: undefined };
    const summariesAt = (at: number) => noticesOf({ ...calm, at, surges: errors.toReversed() }).map(({ summary }) => summary);
    expect([summariesAt(NOW), summariesAt(NOW + 20_000)]).toEqual([[expect.stringContaining('contains errors')], []]);
  });
});

test('an error from before a healthy time is told only of a program that hangs', () => {
  const lastLine = { line: 'Error: connect ECONNREFUSED 127.0.0.1:81', count: 1, firstAt: 1000, lastAt: 1000 };
  expect(told({ lastLine, wellUntil: 50_000, unserved: 'error' })).toEqual([]);
  expect(told({ lastLine, wellUntil: 50_000, unserved: 'wait' })).toEqual([expect.stringContaining('ECONNREFUSED')]);
  expect(told({ lastLine, wellUntil: 2000, unserved: 'error' })).toEqual([expect.stringContaining('ECONNREFUSED')]);
});

test.each([
  [
    'a path',
    [
      `[ERROR] mariadbd: Can't create/write to file '/tmp/ibLKOxOQ' (Errcode: 13 "Permission denied")`,
      '[ERROR] InnoDB: Unable to create temporary file; errno: 13',
      '[ERROR] InnoDB: Plugin initialization aborted with error Generic error',
      "[ERROR] Plugin 'InnoDB' registration as a STORAGE ENGINE failed.",
      '[ERROR] Unknown/unsupported storage engine: InnoDB',
      '[ERROR] Aborting',
    ],
    /\/tmp\/ibLKOxOQ.*Permission denied/,
  ],
  [
    'a line of a file',
    [
      'Error: /usr/bin/pg_ctl start -o -c config_file="/etc/pg/postgresql.conf"  exited with status 1:',
      '[866] LOG:  specifying both host name and CIDR mask is invalid: "reports.example/32"',
      '[866] CONTEXT:  line 105 of configuration file "/etc/pg/pg_hba.conf"',
      '[866] FATAL:  could not load pg_hba.conf',
      '[866] LOG:  database system is shut down',
      'pg_ctl: could not start server',
      'Examine the log output.',
    ],
    /CIDR mask is invalid.*line 105 of configuration file/,
  ],
])('of the errors of a failed start, a page quotes the one that names %s', (_, output, expected) => {
  const once = { source: 'log', count: 1, countBefore: 0, firstAt: NOW, lastAt: NOW } as const;
  const errors = finalErrorsIn(output).map((block) => ({ ...block, ...once }));
  const exited = { state: 'exited', failedAtStart: true, exit: { code: 1 }, errors } as const;
  const quoted = quotedErrors({ rootCause: findRootCause({ ...FAILING, ...exited }), facts: factsOf(exited) }, NOW);
  expect(quoted.map(({ quote }) => quote?.join(' '))).toContainEqual(expect.stringMatching(expected));
});
