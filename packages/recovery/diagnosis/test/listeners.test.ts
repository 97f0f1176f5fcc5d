// A service and its clients, written out as the kernel would show them every five seconds.
import type { ClientEvidence } from '@reknit/model';
import { describe, expect, test } from 'vitest';
import { provenStall } from '../src/detect/listeners/accept-queue.js';
import { ListenerHistory } from '../src/detect/listeners/listener-history.js';
import type { Connection, ListenerLook } from '../src/detect/listeners/listener-look.js';

const START = 1_000_000;
const NEVER = Number.POSITIVE_INFINITY;

/** One request on a connection of its own. The times are seconds, and all but `at` count from there. */
interface Request {
  readonly at: number;
  readonly accepted?: number;
  readonly answered?: number;
  readonly closed: number;
  /** Its client had left before the answer, or has reset the connection without acknowledging it. */
  readonly isUnacked?: boolean;
  readonly port?: number;
  readonly isCheck?: boolean;
}

const every = (from: number, to: number, step: number, request: Omit<Request, 'at'>): readonly Request[] =>
  Array.from({ length: Math.ceil((to - from) / step) }, (_, index) => ({ ...request, at: from + 0.1 + index * step }));

const QUICK = { answered: 0.01, closed: 0.02 };
const NOT_ACCEPTED = { accepted: NEVER, closed: NEVER };
/** A request comes every second, and takes eight. */
const OVERLOAD = every(60, 300, 1, QUICK).map(({ at }, index) => ({
  at,
  accepted: 7 * index,
  answered: 7 * index + 8,
  closed: 7 * index + 8.01,
}));
const HEALTHY = every(0, 60, 1, QUICK);

function connectionOf(request: Request, id: number, second: number): readonly Connection[] {
  const { at, accepted = 0, answered = NEVER, closed, isCheck } = request;
  if (second < at || second - 5 >= at + closed) return [];
  const age = Math.min(second - at, closed);
  const state = age === closed ? 'closed' : age < accepted ? 'queued' : 'open';
  const packetsOut = Number(age >= answered);
  const [receivedAgoMs, sentAgoMs] = [1000 * age, 1000 * (packetsOut ? age - answered : age)];
  const [unread, ackedBytes] = [state === 'queued' ? 80 : 0, request.isUnacked ? 0 : 100 * packetsOut];
  return [{ id, state, unread, packetsIn: 1, packetsOut, receivedAgoMs, sentAgoMs, ackedBytes, isCheck }];
}

function lookAt(requests: readonly Request[], second: number, name = 80): ListenerLook {
  const connections = requests.flatMap((each, id) => ((each.port ?? 80) === name ? connectionOf(each, id, second) : []));
  const queued = connections.filter(({ state }) => state === 'queued').length;
  return { at: START + 1000 * second, name, identity: name, queued, connections, isComplete: true };
}

type Looks = (second: number) => readonly ListenerLook[];

/** Returns the first failure with its second, and the last evidence. */
function follow(traffic: readonly Request[] | Looks, seconds = 300, isCallerServing?: () => boolean) {
  const looks: Looks =
    typeof traffic === 'function' ? traffic : (second) => [80, 81].map((port) => lookAt(traffic, second, port));
  const history = new ListenerHistory();
  let failure: (ClientEvidence & { second: number }) | undefined;
  for (let second = 0; second <= seconds; second += 5) {
    history.review(looks(second), START + 1000 * second, isCallerServing);
    const [evidence] = history.evidence;
    if (evidence !== undefined && evidence.treatment !== 'serves') failure ??= { ...evidence, second };
  }
  return { failure, last: history.evidence[0] };
}

describe('a failure that begins after a minute is found within 40 s', () => {
  test.each<[string, readonly Request[], string]>([
    ['connections pile up in the queue', every(60, 300, 1, NOT_ACCEPTED), 'clients.not-accepted'],
    ['the only client waits in the queue', every(60, 61, 1, NOT_ACCEPTED), 'clients.not-accepted'],
    ['clients give up after 2 s', every(60, 300, 1, { closed: 2 }), 'clients.gave-up'],
    ['one client gives up after 10 s, and tries again', every(60, 300, 10.5, { closed: 10 }), 'clients.gave-up'],
    [
      'clients give up after 3 s, and are answered then',
      every(60, 300, 1, { answered: 3, closed: 3.001, isUnacked: true }),
      'clients.gave-up',
    ],
    [
      'clients give up after 10 s, and are answered then',
      every(60, 300, 1, { answered: 10, closed: 10.001, isUnacked: true }),
      'clients.gave-up',
    ],
    ['clients wait for a minute', every(60, 300, 1, { closed: 60 }), 'clients.unanswered'],
    ['connections are closed at once', every(60, 300, 1, { closed: 0.001 }), 'clients.turned-away'],
    [
      'only its probe is answered',
      [...every(60, 300, 1, { closed: 2 }), ...every(0, 300, 1, { ...QUICK, isCheck: true })],
      'clients.gave-up',
    ],
    [
      'it has five long polls too',
      [...every(60, 300, 1, { closed: 2 }), ...Array(5).fill({ at: 1, closed: NEVER })],
      'clients.gave-up',
    ],
  ])('if %s', (_, requests, code) => {
    const { failure } = follow([...HEALTHY, ...requests]);
    expect(failure).toMatchObject({ treatment: 'fails-all', reason: { code } });
    expect(failure!.second).toBeLessThanOrEqual(100);
  });
});

describe('nothing fails', () => {
  const fivePollers = (from: number, request: Omit<Request, 'at'>) =>
    [0, 4, 8, 12, 16].flatMap((delay) => every(from + delay, 300, request.closed, request));
  test.each<[string, readonly Request[]]>([
    ['when the clients go away', []],
    ['in a pause of 15 s', [...every(60, 75, 1, { accepted: 15, answered: 15, closed: 15.1 }), ...every(75, 300, 1, QUICK)]],
    ['when every answer takes 3 s', every(60, 300, 1, { answered: 3, closed: 3.001 })],
    ['when clients reset the connection after a quick answer', every(60, 300, 1, { ...QUICK, isUnacked: true })],
    ['while a long queue moves', OVERLOAD],
    ['while only its usual long polls go on, and their clients give up', fivePollers(0, { closed: 10 })],
    ['when long polls come for the first time', fivePollers(60, { answered: 55, closed: 55.1 })],
    ['when a whole pool blocks at once, and leaves at once', Array(50).fill({ at: 60, closed: 100 })],
    [
      'when a scanner holds connections beside real clients',
      [...every(60, 300, 0.5, { closed: 5 }), ...every(60, 300, 1, QUICK)],
    ],
    ['when a scanner probes an idle service', every(150, 300, 6, { closed: 5 })],
    [
      'when a scanner fills a port that never accepts',
      [...every(60, 300, 1, QUICK), ...every(60, 65, 1, { ...NOT_ACCEPTED, port: 81 })],
    ],
    ['when a port that never answers gets data', every(0, 300, 1, { closed: 1, port: 81 })],
  ])('%s', (_, requests) => expect(follow([...HEALTHY, ...requests]).failure).toBeUndefined());
});

test('a goodbye that reaches no client of an idle connection is no abandoned request', () => {
  const idle = (second: number): readonly Connection[] =>
    Array.from({ length: 40 }, (_, index) => ({ id: 1000 + index, endsAt: 65 + index })).flatMap(({ id, endsAt }) => {
      const [isClosed, ageMs] = [second >= endsAt, 1000 * Math.min(second, endsAt)];
      const sent = isClosed
        ? ({ state: 'closed', packetsOut: 2, sentAgoMs: 0 } as const)
        : ({ state: 'open', packetsOut: 1, sentAgoMs: ageMs } as const);
      return second - 5 >= endsAt ? [] : { id, unread: 0, packetsIn: 1, receivedAgoMs: ageMs, ackedBytes: 100, ...sent };
    });
  const looks: Looks = (second) =>
    [lookAt(HEALTHY, second)].map((look) => ({ ...look, connections: [...look.connections, ...idle(second)] }));
  expect(follow(looks).failure).toBeUndefined();
});

test('a service is serving only if it answers others than its probe', () => {
  expect(follow(HEALTHY, 60).last).toMatchObject({ treatment: 'serves', at: START + 60_000 });
  expect(follow(every(0, 60, 1, { ...QUICK, isCheck: true })).last).toBeUndefined();
});

test('without a past, a growing queue is a failure, and unanswered requests or one queued connection are not', () => {
  expect(follow(every(0, 300, 1, NOT_ACCEPTED)).failure).toMatchObject({ treatment: 'fails-all' });
  expect(follow(every(0, 300, 1, { closed: 2 })).failure).toBeUndefined();
  expect(follow(every(0, 1, 1, NOT_ACCEPTED)).failure).toBeUndefined();
});

test('one port that hangs fails some clients, and the answers of another port do not end that', () => {
  const other = every(0, 300, 1, { ...QUICK, port: 81 });
  const requests = [...HEALTHY, ...every(60, 120, 1, { closed: 2 }), ...other];
  expect(follow(requests).last).toMatchObject({ treatment: 'fails-some' });
  expect(follow([...requests, ...every(280, 281, 1, QUICK)]).last).toMatchObject({ treatment: 'serves' });
});

test('a second outage is found as soon as the first', () => {
  const requests = [
    ...HEALTHY,
    ...every(60, 200, 1, { closed: 30 }),
    ...every(200, 260, 1, QUICK),
    ...every(260, 300, 1, { closed: 2 }),
  ];
  expect(follow(requests, 285).last).toMatchObject({ treatment: 'fails-all', since: expect.closeTo(START + 260_000, -4) });
});

describe('one pooled connection, on which a request comes every second,', () => {
  const pooled =
    (answeredUntil: number): Looks =>
    (second) => {
      const answers = Math.min(second, answeredUntil);
      const counts = { unread: 30 * (second - answers), packetsIn: second, packetsOut: answers };
      const connection = {
        id: 1,
        state: 'open',
        ...counts,
        receivedAgoMs: 500,
        sentAgoMs: 499 + 1000 * (second - answers),
      } as const;
      return [{ ...lookAt([], second), connections: [connection] }];
    };
  test('is served', () => expect(follow(pooled(NEVER))).toMatchObject({ failure: undefined, last: { treatment: 'serves' } }));
  test('fails if its bytes lie unread', () =>
    expect(follow(pooled(60)).failure).toMatchObject({ second: 85, reason: { code: 'clients.unread' } }));
});

describe('a Unix socket', () => {
  const unix =
    (queuedAt: (second: number) => number, acceptedAt: (second: number) => number): Looks =>
    (second) => {
      const accepted = { state: 'open', unread: 0, packetsIn: 0, packetsOut: 0, receivedAgoMs: 0, sentAgoMs: 0 } as const;
      return [
        {
          ...lookAt([], second),
          name: '/run/app.sock',
          queued: queuedAt(second),
          connections: [{ id: acceptedAt(second), ...accepted }],
        },
      ];
    };
  test('fails while its queue stands still, and serves when that moves again', () => {
    const looks = unix(
      (second) => (second > 60 && second < 200 ? second - 60 : 0),
      () => 1,
    );
    expect(follow(looks)).toMatchObject({ failure: { second: 85 }, last: { treatment: 'serves', at: START + 200_000 } });
  });
  /** It hangs after a minute, and is restarted in second 120. */
  const restarted = (queuedAfter: (second: number) => number): Looks => {
    const looks = unix(
      (second) => (second < 120 ? Math.max(0, second - 60) : queuedAfter(second - 120)),
      () => 1,
    );
    return (second) => looks(second).map((look) => ({ ...look, identity: second < 120 ? 1 : 2 }));
  };
  test('serves 20 s after its restart if its queue is empty and its caller serves', () =>
    expect(
      follow(
        restarted(() => 0),
        200,
        () => true,
      ).last,
    ).toMatchObject({ treatment: 'serves', at: START + 140_000 }));
  test.each<[string, (second: number) => number, boolean]>([
    ['its caller has no clients', () => 0, false],
    ['its queue fills again, while its caller serves other paths', (second) => Math.max(0, second - 10), true],
  ])('does not serve after its restart if %s', (_, queuedAfter, isCallerServing) =>
    expect(follow(restarted(queuedAfter), 145, () => isCallerServing).last).toMatchObject({ treatment: 'fails-all' }),
  );
  test('does not fail while it accepts from a growing queue', () =>
    expect(
      follow(
        unix(
          (second) => second,
          (second) => second,
        ),
      ).failure,
    ).toBeUndefined());
});

test('two looks prove a stall only if clients have waited for long, have come lately, and none gets in', () => {
  const stallOf = (requests: readonly Request[]) => provenStall(lookAt(requests, 200), lookAt(requests, 203));
  expect(stallOf(every(170, 203, 1, NOT_ACCEPTED))).toMatchObject({ reason: { code: 'clients.not-accepted' } });
  expect(stallOf(every(195, 203, 1, NOT_ACCEPTED))).toBeUndefined();
  expect(stallOf(every(0, 4, 1, NOT_ACCEPTED))).toBeUndefined();
  expect(stallOf(every(100, 203, 1, { accepted: 40, answered: 41, closed: 41.1 }))).toBeUndefined();
});

test('the answers count each request of a connection that is kept alive, and a handshake as none', () => {
  const history = new ListenerHistory();
  const answersAfter = (second: number, packets: number): number => {
    const traffic = { packetsIn: packets, packetsOut: packets, receivedAgoMs: 100, sentAgoMs: 90 };
    const connections: Connection[] = packets === 0 ? [] : [{ id: 1, state: 'open', unread: 0, ...traffic }];
    history.review([{ ...lookAt([], second), connections }], START + 1000 * second);
    return history.answers.count;
  };
  expect([answersAfter(0, 0), answersAfter(5, 4), answersAfter(10, 54), answersAfter(15, 54)]).toEqual([0, 1, 50, 0]);
});
