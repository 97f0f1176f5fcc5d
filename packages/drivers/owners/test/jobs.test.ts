// The rules for a timer's job: its past runs, when it hangs, and when it will not be run.
import { describe, expect, it } from 'vitest';
import { type JobRun, runsIn } from '../src/job-runs.js';
import { troubleOf } from '../src/job-trouble.js';
import type { JournalEntry } from '../src/journal.js';
import type { JobTimer, JobUnderWay, ServiceEvent, ServiceState } from '../src/owner.js';
import { parseBlock } from '../src/systemctl.js';
import { timedJobOf } from '../src/timed-job.js';
import { longestGapIn, timerOf } from '../src/timers.js';

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
const ACTIVE: JobTimer = { name: 'backup.timer', state: 'active', repeats: true, activeSinceMs: 0 };

describe('a run', () => {
  const kindAfter = (forMs: number, run: Partial<JobUnderWay>): string | undefined => {
    const underWay = { sinceMs: 5000, isQueued: false, pastMs: [], periodMs: DAY, mayBeDaemon: false, ...run };
    return troubleOf({ timers: [ACTIVE], staysActive: false, underWay }, 5000 + forMs)?.kind;
  };
  const thrice = (ms: number): number[] => [ms, ms, ms];

  it.each<[string, Partial<JobUnderWay>, number]>([
    ['a nightly job of ten minutes', { pastMs: thrice(10 * MINUTE) }, HOUR],
    ['a nightly job that mostly has nothing to do', { pastMs: thrice(SECOND) }, HOUR],
    ['a nightly job with one long run on record', { pastMs: [...thrice(MINUTE), 2 * HOUR] }, 6 * HOUR],
    ['a quick job of every minute', { pastMs: thrice(SECOND), periodMs: MINUTE }, 3 * MINUTE],
    ['a quick job of every second', { pastMs: thrice(10), periodMs: SECOND }, MINUTE],
    ['a job that takes longer than its period', { pastMs: thrice(10 * MINUTE), periodMs: MINUTE }, 30 * MINUTE],
    ['a job whose timer does not repeat', { pastMs: thrice(SECOND), periodMs: undefined }, HOUR],
    ['a job with two trial runs', { pastMs: [10, 10], periodMs: MINUTE }, DAY],
    ['a job without a past', {}, DAY],
  ])('of %s hangs only after its limit', (_, run, limitMs) => {
    expect([kindAfter(limitMs, run), kindAfter(limitMs + 1, run)]).toEqual([undefined, 'hangs']);
  });

  it('of a service that has never ended may be that of a daemon', () => {
    expect(kindAfter(100 * DAY, { mayBeDaemon: true })).toBeUndefined();
  });

  it('may wait for other units until two further runs are due', () => {
    const queued = { isQueued: true, pastMs: thrice(SECOND), periodMs: HOUR };
    expect([kindAfter(2 * HOUR, queued), kindAfter(2 * HOUR + 1, queued)]).toEqual([undefined, 'queued']);
  });
});

it.each<[readonly Partial<JobTimer>[], boolean, string | undefined]>([
  [[{}], false, undefined],
  [[{ state: 'off' }], true, undefined],
  [[{}, { state: 'inactive' }], false, 'timer-inactive'],
  [[{ state: 'failed' }], false, 'timer-failed'],
  [[{ state: 'elapsed' }], false, 'timer-elapsed'],
  [[{ state: 'elapsed' }, {}], false, undefined],
  [[{}], true, 'stays-active'],
  [[{ repeats: false }], true, undefined],
])('an idle job with the timers %j (stays active: %s) has the trouble %s, however late it is', (timers, staysActive, kind) => {
  expect(troubleOf({ timers: timers.map((each) => ({ ...ACTIVE, ...each })), staysActive }, 1000 * DAY)?.kind).toBe(kind);
});

it.each([
  ['ActiveState=inactive', 'inactive'],
  ['ActiveState=inactive\nJob=12', 'active'],
  ['ActiveState=inactive\nConditionResult=no\nConditionTimestampMonotonic=0', 'inactive'],
  ['ActiveState=inactive\nConditionResult=no\nConditionTimestampMonotonic=7', 'off'],
  ['ActiveState=inactive\nLoadState=masked', 'off'],
  ['ActiveState=active\nSubState=elapsed\nTimersCalendar={ OnCalendar=2020-01-01 00:00:00 ; next_elapse=(null) }', 'active'],
  ['ActiveState=active\nSubState=elapsed\nTimersMonotonic={ OnBootUSec=1min ; next_elapse=0 }', 'active'],
  ['ActiveState=active\nSubState=elapsed\nTimersMonotonic={ OnUnitActiveUSec=1min ; next_elapse=0 }', 'elapsed'],
])('an enabled timer with %j counts as %s', (properties, state) => {
  const around = { enabled: new Map([['a.timer', ['timers.target']]]), isActive: () => true };
  expect(timerOf(parseBlock(`Id=a.timer\n${properties}`), around).state).toBe(state);
});

it.each(['Iter. #', 'Iteration #'])('takes the longest gap of a calendar whose lines begin with %s', (label) => {
  const text = `Normalized form: Mon..Fri *-*-* 03:00:00
    Next elapse: Thu 2027-01-14 03:00:00 UTC
       From now: 3 days left
   ${label}2: Fri 2027-01-15 03:00:00 UTC
   ${label}3: Mon 2027-01-18 03:00:00 UTC`;
  expect(longestGapIn(text)).toBe(3 * DAY);
});

describe('the past', () => {
  const said = (invocation: string, second: number, event: Partial<ServiceEvent>, at = second * 1000): JournalEntry => ({
    unit: 'backup.service',
    line: { at, text: '', isFromOwner: true, cursor: '' },
    monotonicUs: second * 1e6,
    invocation,
    event: { kind: 'change', at, ...event },
  });
  const good = (id: string, from: number, to: number, endedAt?: number): JournalEntry[] => [
    said(id, from, { kind: 'start' }),
    said(id, to, { isSuccess: true }, endedAt),
    said(id, to, { kind: 'start' }, endedAt),
  ];
  const bad = (id: string, from: number, to: number): JournalEntry[] => [
    said(id, from, { kind: 'start' }),
    said(id, to, { kind: 'exit', exit: { code: 3 } }),
    said(id, to, { kind: 'failure' }),
    said(id, to, { kind: 'failure' }),
  ];

  it('has one entry for each run, timed across a change of the clock and a reboot', () => {
    const runs = runsIn([
      ...good('a', 100, 700, 400 * DAY),
      ...bad('b', 900, 905),
      ...good('c', 10, 12),
      said('d', 50, { kind: 'start' }),
    ]);
    expect(runs).toMatchObject([
      { hasFailed: false, tookMs: 600_000 },
      { hasFailed: true, exit: { code: 3 } },
      { hasFailed: false, tookMs: 2000 },
    ]);
  });

  it('leaves out a run that a shutdown has stopped', () => {
    expect(runsIn([...good('a', 1, 2), ...bad('b', 5, 6), said('b', 6, { kind: 'stop' })])).toMatchObject([{ hasFailed: false }]);
  });

  const failureAfter = async (state: Partial<ServiceState>, isOnRecord: boolean): Promise<unknown> => {
    const runs = async (): Promise<readonly JobRun[]> => runsIn(bad('b', 5, 6));
    const sources = { unit: new Map(), timers: [ACTIVE], timerUnits: [], isOnRecord, runs, periodMs: async () => DAY };
    return (await timedJobOf({ name: 'backup', phase: 'down', restarts: 0, ...state }, sources)).failure?.end.exit;
  };

  it('keeps a failure through a reboot and through the next run, but not after reset-failed', async () => {
    expect(await failureAfter({}, false)).toEqual({ code: 3 });
    expect(await failureAfter({ phase: 'starting', invocation: 'c' }, false)).toEqual({ code: 3 });
    expect(await failureAfter({ invocation: 'b', end: { reason: 'failure', isOutOfMemory: false } }, true)).toBeUndefined();
  });
});
