import { describe, expect, test } from 'vitest';
import {
  addressesIn,
  ErrorHistory,
  errorBlocksIn,
  finalErrorsIn,
  noticesOf,
  pathsIn,
  Rhythms,
  Trend,
} from '../src/diagnose/causes/index.js';

const blocksOf = (text: string) => errorBlocksIn(text.split('\n'));

describe('error blocks', () => {
  test('the errors of clients that are turned away do not push out the remark that explains an exit', () => {
    const refusals = Array.from({ length: 6 }, () => 'FATAL:  the server is starting up');
    const last = finalErrorsIn(['LOG:  invalid magic number 0000 in segment 6', ...refusals]);
    expect(last.map(({ headline }) => headline)).toEqual([...refusals.slice(1), expect.stringContaining('magic number')]);
  });

  test.each([
    [
      'Node.js',
      '/srv/a.js:3\n  throw error;\n  ^\nTypeError: fetch failed\n    at node:internal/x.js:1:1\n    at get (/srv/a.js:3:9) {\n  [cause]: Error: connect ECONNREFUSED\n      at node:net:1:1 {\n    timeout: 5\n  }\n}\n\nNode.js v20.0.0',
      'Error: connect ECONNREFUSED',
      'a.js:3',
    ],
    [
      'Node.js with a message of two lines',
      'Error [ERR_REQUIRE_ESM]: require() of b.js not supported.\nInstead use import().\n    at f (/srv/a.js:2:9)',
      'Error [ERR_REQUIRE_ESM]: require() of b.js not supported.',
      'a.js:2',
    ],
    [
      'Python',
      'Traceback (most recent call last):\n  File "/srv/a.py", line 1, in f\n    get(timeout)\nKeyError: 1\n\nDuring handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  File "/srv/b.py", line 7, in g\n  File "/usr/lib/python3/c.py", line 2, in h\nshop.Closed: today',
      'shop.Closed: today',
      'b.py:7',
    ],
    [
      'Java',
      'java.lang.RuntimeException: save\n\tat shop.Orders.timeout(Orders.java:12)\nCaused by: java.io.IOException: full\n\t... 3 more',
      'java.io.IOException: full',
      'Orders.java:12',
    ],
    [
      'Go',
      'panic: nil map\n\ngoroutine 7 [running]:\nmain.(*Shop).timeout(0x1)\n\t/srv/shop.go:40 +0x1d\nexit status 2',
      'panic: nil map',
      'shop.go:40',
    ],
    [
      'JSON',
      JSON.stringify({
        level: 50,
        req: { url: '/timeout' },
        msg: 'save',
        err: { stack: 'Error: full\n    at f (/srv/a.js:5:1)' },
      }),
      'ERROR save: Error: full',
      'a.js:5',
    ],
  ])('an error of %s is one block, without the words of its frames', (_, text, headline, place) => {
    const blocks = blocksOf(text);
    expect(blocks).toMatchObject([{ headline, place, severity: 'trace', linesAfter: 0 }]);
    expect(blocks[0]!.lines.join()).not.toContain('timeout');
  });

  test.each([
    '"GET /ENOSPC HTTP/1.1" 404 5 "-" "error: out of memory"',
    'batch done, 0 errors',
    '\u0000\u0001 error',
    '{"level":30,"msg":"done","url":"/error"}',
  ])('%j is no error', (line) => expect(blocksOf(line)).toEqual([]));

  test.each([
    ['12:30:01 dial tcp [::1]:5432: connect: connection refused', ['127.0.0.1:5432']],
    ["HTTPConnectionPool(host='api', port=80): failed", ['api:80']],
    ['connection to server at "db" (10.0.0.2), port 5432 failed', ['db:5432']],
    ['http: panic serving 10.0.0.9:51234: in main.go:12', []],
  ])('the addresses in %j', (line, addresses) => expect(addressesIn({ lines: [line] })).toEqual(addresses));

  test("npm's hints belong to its first line", () => {
    const blocks = blocksOf('npm error Missing script\nnpm error\nnpm error   npm stars');
    expect(blocks).toMatchObject([{ headline: 'npm error Missing script' }]);
  });

  test.each(["'/srv/a.db'", '"/srv/a.db"', '‘/srv/a.db’', "`/srv/a.db'"])(
    'the quotes of %s are no part of the path',
    (quoted) => {
      expect(pathsIn({ lines: [`cannot open ${quoted}: No such file or directory`] })).toEqual(['/srv/a.db']);
    },
  );

  test.each([
    [
      'file_put_contents(/srv/logs/views.log): Failed to open stream: Permission denied in /srv/a.php:11',
      ['/srv/logs/views.log'],
    ],
    ['unlink(cache): Permission denied in /srv/a.php on line 3', ['cache']],
    ['cannot use /srv/a.db: unable to open database: permission denied', ['/srv/a.db']],
    ['could not open file: permission denied', []],
    ['failed to open settings: open settings: permission denied', ['settings']],
    ['sh: 1: cannot create out: Permission denied', ['out']],
  ])('the paths in %j', (line, paths) => expect(pathsIn({ lines: [line] })).toEqual(paths));

  test('a date is no path', () => {
    expect(pathsIn({ lines: ['2025/01/02 cannot use /srv/a.db.'] })).toEqual(['/srv/a.db']);
  });
});

describe('new errors', () => {
  /** Logs the error so often in each second. The program is well while it is logged at most once. */
  function historyOf(counts: readonly number[]): ErrorHistory {
    const history = new ErrorHistory();
    for (const [second, count] of counts.entries()) {
      history.add(blocksOf(`error: job ${second} of "user${second}" failed\n`.repeat(count)), second * 1000);
      if (count <= 1) history.noteWell((second - 1) * 1000, second * 1000);
    }
    return history;
  }
  const times = (length: number, count: number): number[] => Array(length).fill(count);

  test('an error is evidence only once it is much more frequent', () => {
    expect(historyOf([...times(31, 1), 2, 2]).newSince(30_000)).toEqual([]);
    expect(historyOf([...times(31, 1), 9, 9]).newSince(30_000)).toMatchObject([{ count: 18, countBefore: 31 }]);
  });

  test('an earlier outage does not make its error usual', () => {
    expect(historyOf([...times(25, 5), ...times(6, 0), 5]).newSince(30_000)).toMatchObject([{ count: 5, countBefore: 0 }]);
  });

  test('a surge lasts as long as its error, although the probes pass', () => {
    const history = new ErrorHistory();
    const surging: number[] = [];
    for (let at = 0; at < 4_000_000; at += 5000) {
      history.add(blocksOf('TypeError: x\n'.repeat(at >= 100_000 && at <= 3_000_000 ? 5 : 0)), at);
      history.noteWell(0, at);
      if (history.trackSurges(at - 60_000, at).length > 0) surging.push(at);
    }
    expect([surging[0], surging.at(-1), surging.length]).toEqual([105_000, 3_055_000, 591]);
  });
});

describe('notices', () => {
  test.each([
    ['a leak under garbage collection', (minute: number) => 100 + minute + 90 * (minute % 1), true],
    ['a sawtooth', (minute: number) => 100 + 90 * (minute % 1), false],
    ['one step', (minute: number) => (minute < 100 ? 100 : 900), false],
  ])('memory after two hours of %s', (_, megabytes, isNoticed) => {
    const trend = new Trend();
    for (let at = 0; at <= 7_200_000; at += 5000) trend.add(megabytes(at / 60_000) * 2 ** 20, at);
    const calm = { subject: 'web-1', at: 0, descriptors: { growths: [], limit: 1 }, surges: [], stalled: undefined };
    expect(noticesOf({ ...calm, memory: { growths: trend.growths, limit: undefined } })).toHaveLength(Number(isNoticed));
  });

  test.each([
    ['job 1 done', 'GET / 200', 'job 1 done'],
    ['job 1 done', 'job 2 done', undefined],
    ['job 1 done', 'the queue is empty', undefined],
    ['GET / 200', '', undefined],
  ])('after %j comes only %j, so the stalled message is %j', (before, after, stalled) => {
    const rhythms = new Rhythms();
    for (let at = 0; at <= 120_000; at += 5000)
      rhythms.add([at < 60_000 ? before : after, ...Array(200).fill('  at frame')], at, 'all');
    expect(rhythms.stalled(120_000)?.line).toBe(stalled);
  });

  test('a line that came only beside an error is not missed after its cure', () => {
    const rhythms = new Rhythms();
    for (let at = 0; at < 60_000; at += 5000)
      rhythms.add(['Error: no such column', 'LINE 1: select price from items'], at, 'all');
    expect(rhythms.stalled(120_000)).toBeUndefined();
  });
});

test("the denied login of Reknit's own probe is no evidence", () => {
  const denial = (user: string) => `2027-01-04 23:28:35 505 [Warning] Access denied for user '${user}'@'localhost'`;
  expect(finalErrorsIn([denial('reknit-probe')])).toEqual([]);
  expect(errorBlocksIn([denial('app'), `Error: no page ${denial('reknit-probe')}`])).toHaveLength(2);
});
