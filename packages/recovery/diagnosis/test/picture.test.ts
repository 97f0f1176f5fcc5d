// Which looks count as healthy, what differs from them, and which errors are usual under the next agent.
import { describe, expect, test } from 'vitest';
import {
  baseFactsOf,
  type CauseFacts,
  ErrorHistory,
  errorBlocksIn,
  findRootCause,
  type Look,
  NewLines,
  Picture,
  type PictureFacts,
} from '../src/diagnose/causes/index.js';
import { FAILING, logged, NOW } from './support.js';

const MINUTE = 60_000;
type Part = Omit<Look, 'at'>;

function watch(picture: Picture, fromMinute: number, toMinute: number, part: (minute: number) => Part): void {
  for (let minute = fromMinute; minute < toMinute; minute += 2) picture.add({ at: minute * MINUTE, ...part(minute) });
}

const factsWith = (picture: Partial<PictureFacts>, line?: string): CauseFacts => ({
  ...FAILING,
  errors: line === undefined ? [] : logged(line),
  picture: { healthy: [], now: { at: NOW }, ...picture },
});

const told = (facts: CauseFacts): string[] =>
  baseFactsOf(facts).flatMap(({ kind, isCalm, text }) => (kind === 'difference' && !isCalm ? text : []));

const toldAt = (picture: Picture, minute: number, now: Part, more: Partial<PictureFacts> = {}): string[] =>
  told(factsWith({ healthy: picture.healthyBefore(minute * MINUTE), now: { at: minute * MINUTE, ...now }, ...more }));

const between = (usual: Part, now: Part, line?: string): CauseFacts =>
  factsWith({ healthy: [1, 2, 3].map((at) => ({ at, ...usual })), now: { at: NOW, ...now } }, line);

describe('the healthy time', () => {
  const [OLD, NEW] = [{ listeners: ['127.0.0.1:3000'] }, { listeners: ['127.0.0.1:3001'] }];
  const MOVED = ['it now listens on 127.0.0.1:3001 in place of 127.0.0.1:3000'];

  test.each([
    [10, MOVED],
    [40, []],
  ])('a change that was made %i minutes before a failure is told as %j', (minutes, expected) => {
    const picture = new Picture();
    watch(picture, 0, 600 + minutes, (minute) => (minute < 600 ? OLD : NEW));
    expect(toldAt(picture, 600 + minutes, NEW)).toEqual(expected);
  });

  test('a failure of two days is not learnt, and is still compared with the time before it', () => {
    const picture = new Picture();
    watch(picture, 0, 104, (minute) => (minute < 100 ? OLD : NEW));
    for (let minute = 104; minute < 3000; minute++) {
      picture.noteTrouble(103 * MINUTE, minute * MINUTE);
      picture.add({ at: minute * MINUTE + 1, ...NEW });
    }
    expect(toldAt(picture, 3000, NEW)).toEqual(MOVED);
    expect(toldAt(new Picture(picture.healthy), 3000, NEW)).toEqual(MOVED);
  });

  test('the calm after each restart of a lasting failure is not learnt', () => {
    const picture = new Picture();
    watch(picture, 0, 100, () => OLD);
    for (let minute = 100; minute < 200; minute += 2) {
      for (const second of [10, 40, 70]) picture.add({ at: minute * MINUTE + 1000 * second, ...NEW });
      picture.noteTrouble((minute + 1.5) * MINUTE, (minute + 1.6) * MINUTE);
    }
    expect(toldAt(picture, 200, NEW)).toEqual(MOVED);
  });

  test('a service that crashes every ten minutes still learns a deploy', () => {
    const picture = new Picture();
    watch(picture, 0, 100, () => OLD);
    for (let minute = 100; minute < 140; minute += 10) {
      watch(picture, minute, minute + 10, () => NEW);
      picture.noteTrouble((minute + 9) * MINUTE, (minute + 9) * MINUTE);
    }
    expect(toldAt(picture, 140, NEW)).toEqual([]);
  });

  test('the looks from before a week without an agent serve after the next start', () => {
    const picture = new Picture([{ at: 0, ...OLD }]);
    watch(picture, 10_000, 10_006, () => NEW);
    expect(toldAt(picture, 10_006, NEW)).toEqual(MOVED);
  });

  test('a month leaves few looks, and they show connections that have piled up for an hour', () => {
    const picture = new Picture();
    const end = 30 * 24 * 60;
    watch(picture, 0, end, (minute) => ({ callers: { '': Math.max(1, minute - end + 60) } }));
    const callers = [{ pid: 7, name: 'report.sh (psql)', count: 60, runs: 60, ageMs: 60 * MINUTE, origin: 'cron' }];
    expect(picture.all.length).toBeLessThanOrEqual(16);
    expect(toldAt(picture, end, { callers: { '': 60 } }, { callers })).toEqual([
      '60 of its connections are held by 60 runs of report.sh (psql), the oldest from 60 min ago, started by cron, usually up to 1',
    ]);
  });
});

describe('differences', () => {
  test.each<[Part, Part, string]>([
    [{ listeners: ['0.0.0.0:80'] }, { listeners: [] }, 'it no longer listens on 0.0.0.0:80'],
    [{ processes: { uwsgi: 8 } }, { processes: { uwsgi: 1 } }, 'the number of its uwsgi processes has fallen from 8 to 1'],
    [{ settings: { $A: '1', $B: '2' } }, { settings: { $B: '2' } }, 'its environment no longer has A'],
    [{ settings: { '/etc/a.conf': '1' } }, { settings: { '/etc/a.conf': '2' } }, 'the content of /etc/a.conf has changed'],
    [{ addresses: ['db:5432'] }, { addresses: ['db:5433'] }, 'its settings now name db:5433 in place of db:5432'],
    [
      { calls: { '10.0.0.1:6379': 2 } },
      { calls: { '10.0.0.9:6379': 2 } },
      'it is now connected to 10.0.0.9:6379 in place of 10.0.0.1:6379',
    ],
    [
      { programs: ['/bin/python3.11'] },
      { programs: ['/bin/python3.13'] },
      'it now runs /bin/python3.13 in place of /bin/python3.11',
    ],
    [{ mounts: ['/', '/data'] }, { mounts: ['/', '/boot'] }, 'nothing is mounted at /data any more'],
    [{ uid: 33 }, { uid: 0 }, 'it now runs as user 0 in place of 33'],
    [{ callers: { shop: 2 } }, { callers: { '10.1.1.1': 90 } }, '90 of its connections are held by 10.1.1.1, usually up to 0'],
  ])('%j against %j is told as "%s"', (usual, now, text) => {
    expect(told(between(usual, now))).toEqual([text]);
    expect(told(between(usual, usual))).toEqual([]);
  });

  test.each<[string, Part, Part]>([
    ['a part that could not be read', { listeners: ['0.0.0.0:80'], processes: { uwsgi: 8 }, settings: { $A: '1' } }, {}],
    [
      'the processes of clients that have left',
      { processes: { postgres: 16 }, callers: { shop: 10 } },
      { processes: { postgres: 6 }, callers: {} },
    ],
    ['the other port of a deploy', { port: 81, listeners: ['0.0.0.0:81'] }, { port: 82, listeners: ['0.0.0.0:82'] }],
    ['a random port beside its usual one', { listeners: ['[::]:80', '[::]:40001'] }, { listeners: ['[::]:80', '[::]:45678'] }],
    [
      'a name that has moved, without an error of the network',
      { names: { 'a.test': ['10.0.0.1'] } },
      { names: { 'a.test': ['10.0.0.2'] } },
    ],
  ])('%s is not told', (_, usual, now) => {
    expect(told(between(usual, now))).toEqual([]);
  });

  test('a listener that has moved comes before a variable, and that before an amount', () => {
    const usual = { listeners: ['0.0.0.0:80'], settings: { $HOST: '1' }, descriptors: 20 };
    const now = { listeners: ['[::1]:80'], settings: { $HOST: '2' }, descriptors: 900 };
    expect(told(between(usual, now)).join()).toMatch(/^it now listens.*HOST.*900 descriptors/);
  });

  test('a refused probe is explained by a listener that has moved to another address', () => {
    const facts = between({ listeners: ['127.0.0.1:80'] }, { listeners: ['127.0.0.2:80'] });
    const refused = { probe: { outcome: 'refused', detail: '' }, ports: { probed: 80, listening: [80], usual: [80] } } as const;
    expect(findRootCause({ ...facts, ...refused })?.summary).toBe(
      'it now listens on 127.0.0.2:80, but is probed at 127.0.0.1:80',
    );
  });

  test('a server that it waits for is told by the name in its settings', () => {
    const waiting = { servers: [{ address: '10.0.0.1:443', connections: 4 }], holders: [] };
    const facts = baseFactsOf({ ...between({}, { names: { 'pay.test': ['10.0.0.1'] } }), waiting });
    expect(facts.find(({ kind }) => kind === 'waiting')?.text).toContain('pay.test');
  });

  test.each([
    [[], [], []],
    [[], ['10.0.0.2'], ['pay.test now leads to 10.0.0.2, by a new entry in /etc/hosts']],
    [['10.0.0.1'], [], ['pay.test is no longer in /etc/hosts, where it led to 10.0.0.1']],
  ])('a name whose entries in /etc/hosts were %j and are %j is told as %j', (usual, now, expected) =>
    expect(told(between({ names: { 'pay.test': usual } }, { names: { 'pay.test': now } }))).toEqual(expected),
  );

  test.each([
    ['answers with errors', {}, [undefined]],
    ['hangs', { probe: { outcome: 'silent', detail: '' } }, [true]],
    ['has exited', { state: 'exited' }, []],
    ['has a log that was not read', { isLogUnread: true }, []],
  ] as const)('the regular line of a program that %s is missed only if that is news', (_, more, calm) => {
    const times = { firstAt: NOW - 90_000, lastAt: NOW - 40_000, count: 11, reads: 11, pauseMsMax: 5000 };
    const missedLine = { line: 'prices refreshed', ...times, isOfErrors: false };
    const found = baseFactsOf({ ...factsWith({ missedLine }), ...more }).filter(({ kind }) => kind === 'difference');
    expect(found.map(({ isCalm }) => isCalm)).toEqual(calm);
    for (const each of found)
      expect(each).toMatchObject({ text: 'a regular line of its log has not come for 40 s', quote: ['prices refreshed'] });
  });

  test('the clients that pile up in front of a program that waits for a server are no news', () => {
    const facts = between({ callers: { '10.0.0.9': 1 } }, { callers: { '10.0.0.9': 10 } });
    const waiting = { servers: [{ address: '127.0.0.1:3003', connections: 8, waitedMs: 9000, isUnread: true }], holders: [] };
    expect([told(facts), told({ ...facts, waiting })]).toEqual([[expect.stringContaining('held by 10.0.0.9')], []]);
  });

  test('a failure of TLS tells that the name leads to another machine', () => {
    const line = "Error [ERR_TLS_CERT_ALTNAME_INVALID]: Hostname/IP does not match certificate's altnames";
    const facts = between({ names: { 'pay.test': ['10.0.0.1'] } }, { names: { 'pay.test': ['10.0.0.2'] } }, line);
    const traffic = {
      machine: 'm',
      listens: [],
      isLoopbackOnly: false,
      declared: ['pay.test:443', 'mail.test:443'],
      resolved: {},
    };
    expect(findRootCause({ ...facts, traffic })?.summary).toBe(
      'TLS to pay.test fails, and that name now leads to another machine, 10.0.0.2: its certificate is for another host name',
    );
  });

  test('a web page in place of JSON is put down to a service only if the program has one', () => {
    const line = `SyntaxError: Unexpected token '<', "<!DOCTYPE "... is not valid JSON`;
    const causeWith = (seen: string[]) => findRootCause(factsWith({ outside: { seen, named: [] } }, line));
    expect(causeWith(['pay.test:443'])).toMatchObject({
      location: 'dependency',
      summary: expect.stringContaining('pay.test:443'),
    });
    expect(causeWith([])?.name).toBe('new-error');
  });
});

describe('the output under the next agent', () => {
  const [usual, other] = ['Error: cache miss 7', 'Error: no route'].map((line) => errorBlocksIn([line])[0]!);

  function learntIn(minutes: number, hasError: (minute: number) => boolean, history = new ErrorHistory()) {
    let learnt: ReturnType<ErrorHistory['learn']> = [];
    for (let minute = 0; minute <= minutes; minute++) {
      history.add(hasError(minute) ? [usual!] : [], minute * MINUTE);
      history.noteWell(0, minute * MINUTE);
      learnt = history.learn(0, minute * MINUTE);
    }
    const next = new ErrorHistory();
    next.recall(learnt);
    return next;
  }

  test('a usual error in the first reading is not new, until it comes much more often', () => {
    const next = learntIn(20, () => true);
    next.add([...Array(20).fill(usual), other], 30 * MINUTE);
    expect(next.newSince(29 * MINUTE).map(({ headline }) => headline)).toEqual([other!.headline]);
    for (const second of [5, 10, 15, 20]) next.add([usual!], 30 * MINUTE + 1000 * second);
    expect(next.newSince(29 * MINUTE)).toHaveLength(2);
  });

  test('an error that came hours ago is still evidence, and is told as known', () => {
    const next = learntIn(200, (minute) => minute === 20);
    next.add([usual!], 260 * MINUTE);
    const errors = next.newSince(259 * MINUTE);
    expect(baseFactsOf({ ...FAILING, at: 260 * MINUTE, errors })[0]?.text).toBe(
      '1 so far, but it also came 4 h ago, while it was healthy',
    );
  });

  test('the errors of a failure are not learnt', () => {
    const history = new ErrorHistory();
    for (let minute = 0; minute <= 10; minute++) history.add(minute > 5 ? [usual!] : [], minute * MINUTE);
    history.noteWell(0, 10 * MINUTE);
    expect(history.learn(0, 5 * MINUTE)).toEqual([]);
    history.noteFailing(5 * MINUTE, 10 * MINUTE);
    expect(history.learn(0, 10 * MINUTE)).toEqual([]);
  });

  test('a line of the healthy time is not new', () => {
    const [first, next] = [new NewLines(), new NewLines()];
    first.add(['cache warmed in 12 ms'], 1000);
    next.recall(first.learn(0, 2000));
    next.add(['cache warmed in 9 ms', 'switching to the spare'], 9000);
    expect(next.since(5000).map(({ line }) => line)).toEqual(['switching to the spare']);
  });
});
