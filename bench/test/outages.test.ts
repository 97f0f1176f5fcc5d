import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { renderOutages } from '../src/report/render-outages.js';
import type { OutagesResult, Verdict } from '../src/report/results.js';
import { FAULTS } from '../src/watch/faults.js';
import { OUTAGES, type Outage, REHEARSAL } from '../src/watch/outages/faults.js';
import { judge, judgeLogs } from '../src/watch/outages/score.js';

const outage = (name: string): Outage => OUTAGES.find((each) => each.name === name)!;
const MISSED: Verdict = { isDetected: false, isExact: false, leadsToCure: false, blames: [] };
const RIGHT: Verdict = { isDetected: true, isExact: true, leadsToCure: true, blames: [] };

/** What a person who knows the fault would write. None of them is a page of Reknit. */
const ANSWERS: Readonly<Record<string, string>> = {
  'socket-owner': 'nginx may not open /run/php/shop.sock, which belongs to root',
  'crashed-table': 'the table products is damaged; repair it',
  'closed-connection': 'billing uses a closed connection since postgresql was restarted; restart billing',
  'sequence-behind': 'the sequence of orders is behind its table',
  'lost-run-directory': '/run/billing is missing',
  'root-owned-log': '/srv/catalog/logs/views.log is owned by root',
  'redirect-loop': 'billing now redirects every request, since shop.conf was edited',
  'removed-extension': 'the package php8.2-mysql was removed',
  'left-maintenance': 'the file /srv/catalog/.maintenance is new',
  'stale-job-lock': 'a killed run has left import.lock',
  'lost-standby': 'commits wait for a standby',
  'closed-tmp': 'mariadb may not write to /tmp',
  'lost-consumer-group': 'the consumer group is gone; restart mailer',
  'invalid-hba': 'line 103 of /etc/postgresql/15/main/pg_hba.conf cannot be read',
  'shared-rate-limit': 'the rate limit in limits.conf refuses visitors',
};

test.each(OUTAGES)('the patterns of $name take its answer, and no other or bare one', (each) => {
  expect(judge(each, [ANSWERS[each.name]!])).toEqual(RIGHT);
  const bare = `${each.failing} is down, because ${each.root} fails with 502\nsee journalctl -e -u ${each.root}`;
  expect(judge(each, [bare])).toEqual({ ...MISSED, isDetected: true });
  const others = Object.entries(ANSWERS).filter(([name, text]) => name !== each.name && judge(each, [text]).isExact);
  expect(others).toEqual([]);
});

test('each outage has its own name and report, also beside the faults of the watch', () => {
  const all = [...OUTAGES, ...FAULTS];
  expect(new Set(all.flatMap(({ name, report }) => [name, report])).size).toBe(2 * all.length);
});

test('the commands of the outages are valid for the shell', () => {
  const input = [...OUTAGES, REHEARSAL]
    .flatMap(({ prepare, earlier, inject, mend }) => [prepare, earlier, inject, mend])
    .join('\n');
  expect(spawnSync('bash', ['-n'], { input, encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
});

test('without a page an outage is missed', () => {
  expect(judge(outage('closed-tmp'), [])).toEqual(MISSED);
});

test('words that belong together do not count in two lines', () => {
  expect(judge(outage('closed-tmp'), ['it uses /tmp\nlogin denied']).isExact).toBe(false);
});

test('a later page may bring the cause, and does not undo an earlier blame', () => {
  const verdict = judge(outage('closed-tmp'), ['the host is overloaded', ANSWERS['closed-tmp']!]);
  expect(verdict).toEqual({ ...RIGHT, blames: ['overloaded'] });
});

test('a service that suffers may be called down, but only the root may be given to restart', () => {
  const blamesOf = (text: string): readonly string[] => judge(outage('invalid-hba'), [text]).blames;
  expect(blamesOf('nginx is degraded, billing-1 is down; systemctl restart postgresql@15-main')).toEqual([]);
  expect(blamesOf('Reknit does not restart billing')).toEqual([]);
  expect(blamesOf('next: reknit restart billing-1')).toEqual(['restart billing-1']);
  expect(blamesOf('redis-server is down')).toEqual(['redis-server is down']);
});

test("the log's end counts only by its lines that are new since the fault", () => {
  const old = { mariadb: '10:00 error: /tmp: permission denied' };
  expect(judgeLogs(outage('closed-tmp'), old, { mariadb: `${old.mariadb}\n10:01 ready` })).toEqual(MISSED);
  expect(judgeLogs(outage('closed-tmp'), { mariadb: '09:00 ready' }, old)).toEqual(RIGHT);
});

test("the tables count each way by itself, and show the pages beside the log's end", () => {
  const early = [false, true].map((isEnd) => ({ isEarly: true, isEnd }));
  const sample = (name: string, way: string, fields: object): object => ({
    ...{ name, what: name, report: 'url', way, reknit: MISSED, log: MISSED, hasEnded: false, pages: [] },
    ...fields,
  });
  const samples = [
    sample('a', 'declared', { hasEnded: true, log: RIGHT }),
    sample('a', 'watched', { reknit: RIGHT, pages: early }),
    sample('b', 'watched', { reknit: { ...MISSED, isDetected: true, blames: ['overloaded'] } }),
  ];
  const lines = renderOutages({ samples, failures: ['b, declared: not well\nits log'] } as unknown as OutagesResult).split('\n');
  expect(lines.map((line) => line.replaceAll(/ *\| */g, '|')).filter((line) => /\w/.test(line))).toEqual([
    "|outages|declared: pages|declared: log's end|watched: pages|watched: log's end|",
    '|detected|0 of 1|1 of 1|2 of 2|0 of 2|',
    '|exactly named|0 of 1|1 of 1|1 of 2|0 of 2|',
    '|led to the cure|0 of 1|1 of 1|1 of 2|0 of 2|',
    '|misleading|0 of 1|0 of 1|1 of 2|0 of 2|',
    '|repaired|1 of 1||0 of 2||',
    '|pages before a fault|0||1||',
    "|outage|declared: pages|declared: log's end|watched: pages|watched: log's end|",
    '|[a](url)|repaired|detected, exact, cure|detected, exact, cure|missed|',
    '|[b](url)|||detected, misleading|missed|',
    'Not measured:',
    '- b, declared: not well',
  ]);
});
