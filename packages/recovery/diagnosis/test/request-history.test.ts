// Plays traffic to the history of an access log, second by second, and reads it every five seconds as the agent does.
import type { ClientEvidence } from '@reknit/model';
import { describe, expect, test } from 'vitest';
import { type DatedRequest, lookAtRequests, RequestHistory } from '../src/diagnose/causes/index.js';
import { Routes } from '../src/diagnose/outcomes/routes.js';

/** Returns the requests of one second, each as `STATUS TARGET [CLIENT]`. */
type Traffic = (second: number) => readonly string[];
type Phase = readonly [seconds: number, traffic: Traffic];

function requestOf(text: string, at: number): DatedRequest {
  const [status, target = '', agent = ''] = text.split(' ');
  return { method: 'GET', target, status: Number(status), address: '', agent, at, log: 'access.log', weight: 1 };
}

const requestsOf = (...phases: readonly Phase[]): readonly (readonly DatedRequest[])[] =>
  phases
    .flatMap(([seconds, traffic]) => Array.from({ length: seconds }, () => traffic))
    .map((traffic, second) => traffic(second).map((text) => requestOf(text, 1000 * second)));

function play(...phases: readonly Phase[]): readonly { second: number; evidence: ClientEvidence | undefined }[] {
  const [history, seconds] = [new RequestHistory(), requestsOf(...phases)];
  return Array.from({ length: Math.floor(seconds.length / 5) }, (_, reading) => {
    const second = 5 * (reading + 1);
    history.add(seconds.slice(second - 5, second).flat());
    return { second, evidence: history.judge(1000 * second) };
  });
}

const fails = ({ evidence }: ReturnType<typeof play>[number]): boolean =>
  evidence !== undefined && evidence.treatment !== 'serves';
const all =
  (...requests: string[]): Traffic =>
  () =>
    requests;
const every =
  (seconds: number, then: string, otherwise?: string): Traffic =>
  (second) =>
    second % seconds === 0 ? [then] : otherwise === undefined ? [] : [otherwise];
const both =
  (...parts: Traffic[]): Traffic =>
  (second) =>
    parts.flatMap((part) => part(second));
const times = (count: number, request: string): Traffic => all(...Array.from({ length: count }, () => request));
const wordOf = (second: number): string => `word-${[...`${second}`].map((digit) => 'abcdefghij'[Number(digit)]).join('')}`;

describe('after a healthy minute', () => {
  test.each<[string, Traffic, Traffic, number, string, string]>([
    ['all requests fail', all('200 /'), all('500 /'), 20, 'fails-all', 'its requests fail with status 500'],
    ['clients give up', all('200 /'), all('499 /'), 20, 'fails-all', 'its requests are given up by their clients'],
    ['every other client gives up', all('200 /', '200 /'), all('499 /', '200 /'), 20, 'fails-some', 'about 50 %'],
    ['a third fails', all('200 /'), every(3, '502 /', '200 /'), 35, 'fails-some', 'fail with status 502'],
    ['ids differ', (s) => [`200 /orders/${s}?t=${s}`], (s) => [`500 /orders/${s}?t=${s}`], 20, 'fails-all', '500'],
    ['names differ', (s) => [`200 /posts/${wordOf(s)}/edit`], (s) => [`500 /posts/${wordOf(s)}/edit`], 20, 'fails-all', '500'],
    ['only its health check passes', all('200 /', '200 /healthz'), all('500 /', '200 /healthz'), 20, 'fails-all', '500'],
    ['a scanner is louder', all('200 /'), both(all('500 /'), times(20, '404 /.env')), 20, 'fails-all', '500'],
    ['the traffic is low', every(20, '200 /'), every(20, '503 /'), 65, 'fails-all', '503'],
    [
      'one rare path fails',
      both(times(10, '200 /'), every(4, '200 /pay')),
      both(times(10, '200 /'), every(4, '500 /pay')),
      30,
      'fails-some',
      'the requests for one of its paths fail with status 500',
    ],
  ])('a failure is found if %s', (_, healthy, broken, withinSeconds, treatment, text) => {
    const found = play([60, healthy], [120, broken]).find(fails);
    expect(found?.evidence).toMatchObject({ treatment, since: 60_000, reason: { text: expect.stringContaining(text) } });
    expect(found!.second - 60).toBeLessThanOrEqual(withinSeconds);
  });

  const usual = all('200 /', '200 /items/7?page=2', '200 /api/events', '200 /search?q=a', '499 /search?q=b');
  test.each<[string, ...Phase[]]>([
    ['a scanner fails on paths that never worked', [300, (s) => [`500 /${wordOf(s)}.php`, '502 /admin', '500 /items/..%2f']]],
    ['a scanner fails with odd queries', [300, all("500 /items/7?page=1'--", '500 /?XDEBUG=1', '500 /search?q=%ff')]],
    ['one client fails where others succeed', [300, both(usual, (s) => [`500 /items/${s} bot`, `500 /items/${s} bot`])]],
    ['one request fails at low traffic', [1, all('500 /')], [200, all()], [1, all('200 /')], [400, all()], [1, all('500 /')]],
    ['a deploy takes 14 s', [14, times(40, '502 /')], [60, usual]],
    ['a deploy is repeated', [10, all('502 /')], [20, all('200 /')], [10, all('502 /')], [20, all('200 /')]],
    [
      'a deploy comes on top of rare errors',
      [60, both(times(40, '200 /'), all('500 /'))],
      [10, times(40, '502 /')],
      [60, both(times(40, '200 /'), all('500 /'))],
    ],
    ['long polls time out', [300, all('499 /api/events', '504 /api/events')]],
    ['a few long polls under another name time out', [600, every(10, '499 /items/7?page=2')]],
    ['a search field abandons its requests as always', [300, all('200 /search?q=a', '499 /search?q=b', '499 /search?q=c')]],
  ])('no failure is found if %s', (_, ...phases) => {
    expect(play([60, usual], ...phases).filter(fails)).toEqual([]);
  });
});

test('a failure stands while nobody asks or only other paths succeed, and ends when its own path does', () => {
  const readings = play(
    [60, all('200 /', '200 /logo.png')],
    [30, all('500 /')],
    [100, all()],
    [60, all('200 /logo.png')],
    [15, all('200 /')],
  );
  expect(readings.filter(({ second }) => second >= 80 && second <= 250).every(fails)).toBe(true);
  expect(readings.at(-1)?.evidence).toEqual({ source: 'access-log', treatment: 'serves', at: 264_000 });
});

test('the failure of a path that nobody asks for any more ends while other paths succeed', () => {
  const readings = play([60, all('200 /', '200 /old')], [30, all('500 /old', '200 /')], [310, all('200 /')]);
  expect([readings.at(-10), readings.at(-1)].map((each) => each?.evidence?.treatment)).toEqual(['fails-some', 'serves']);
});

test('it is not said to serve by health checks, redirects, or successes before the last failures', () => {
  expect(play([30, all('200 /health', '301 /', '404 /x')]).at(-1)?.evidence).toBeUndefined();
  expect(play([30, all('200 /')], [5, all('500 /')]).at(-1)?.evidence).toBeUndefined();
});

test('a new agent does not call it serving by the first successes after a past that ends with failures', () => {
  const history = new RequestHistory();
  history.learn([requestOf('200 /', 0), requestOf('500 /', 0)], 'access.log');
  const after = (from: number) => {
    history.add(Array.from({ length: 6 }, (_, second) => requestOf('200 /', from + 1000 * second)));
    return history.judge(from + 6000)?.treatment;
  };
  expect([after(0), after(6000)]).toEqual([undefined, 'serves']);
});

test('a flood of new paths is bounded, and does not push out a path that has often succeeded', () => {
  const routes = new Routes();
  for (const at of [1, 2, 3]) routes.noteSuccess(requestOf('200 /pay', at), '', at);
  for (let at = 4; at < 10_000; at++) routes.noteSuccess(requestOf(`200 /${wordOf(at)}/a/b`, at), '', at);
  expect(routes.size).toBeLessThanOrEqual(2000);
  expect(routes.find(requestOf('500 /pay', 0), '')?.successes).toBe(3);
});

describe('one look at the end of a log', () => {
  const look = (...phases: Phase[]) => {
    const seconds = requestsOf(...phases);
    const { evidence, fact } = lookAtRequests(seconds.flat(), 1000 * seconds.length);
    return [evidence?.treatment, fact?.text];
  };

  test('proves an outage if the same paths have succeeded before, however long ago', () => {
    expect(look([10, all('200 /')], [3600, all('502 /')])).toEqual(['fails-all', undefined]);
  });

  test('only tells of failures that have no healthy past, or have just begun', () => {
    const told = (count: number, total: number) =>
      `${count} of its last ${total} requests have failed, most with status 502, the last 1 s ago`;
    expect(look([60, all('502 /')])).toEqual([undefined, told(60, 60)]);
    expect(look([20, all('200 /')], [2, all('502 /')])).toEqual([undefined, told(2, 22)]);
  });

  test('shows that it serves after an outage, and nothing of an old log', () => {
    expect(look([20, all('200 /')], [60, all('502 /')], [8, all('200 /')])[0]).toBe('serves');
    expect(look([20, all('200 /')], [60, all('502 /')], [600, all()])).toEqual([undefined, undefined]);
  });
});
