import { COMMANDS } from '@reknit/host/commands';
import { OperationError } from '@reknit/operations/common';
import { describe, expect, test } from 'vitest';
import { describeCoverage } from '../truth/coverage.js';
import { SENT_FOR_DATABASE_BACKUPS } from '../truth/database-backup.js';
import { type Faults, faultsAfter, mendsOf, NO_FAULTS } from '../truth/faults.js';
import { judge } from '../truth/judge.js';
import { Operator } from '../truth/operator.js';
import { drawPlan, planOf } from '../truth/plan.js';
import { OPERATIONS } from '../truth/rounds.js';
import { drawWalk } from '../truth/walk.js';
import {
  type Component,
  fleetOn,
  type History,
  type Host,
  isCommand,
  type ReceivedPage,
  type Restored,
  type State,
  type Status,
  type Step,
  UNMIGRATED,
  type World,
} from '../truth/world.js';

// The histories are written in seconds. The write with number N is acknowledged at second N.
type Seconds = readonly [from: number, to: number];
const ALL: readonly Host[] = ['a', 'b', 'c'];
const HOMES: Readonly<Record<string, Host>> = { 'orders-1': 'a', 'web-1': 'a', 'web-2': 'b', 'web-3': 'c' };
const IDS = ['store', 'backup', 'host/a', 'host/b', 'host/c', 'component/orders', 'component/web'];
const HEALTHY: Status = { exitCode: 0, health: 'healthy' };
const FAILS: Restored = { ok: false, error: 'no backup is there' };

interface Story {
  readonly store?: History['store'];
  readonly steps?: Readonly<Record<number, Step>>;
  /** By instance, or `store`. */
  readonly down?: Readonly<Record<string, Seconds>>;
  readonly statuses?: Readonly<Record<number, Status>>;
  readonly restores?: Readonly<Record<number, Restored>>;
  readonly pages?: readonly ReceivedPage[];
  /** The hosts that were lost before a command had ended there. Each command takes 5 s and succeeds. */
  readonly unfinished?: readonly Host[];
  /** An instance that was down comes back as a new process, unless it was only slow. */
  readonly processes?: 'new' | 'same';
  readonly versionsAt?: (second: number) => Readonly<Record<string, string>>;
}

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const until = (second: number): Restored => ({ ok: true, writes: range(second + 1), foreign: false });

function kindsOf({
  store = 'external',
  steps = {},
  down = {},
  statuses = {},
  restores = {},
  pages = [],
  unfinished = [],
  processes,
  versionsAt,
}: Story): string[] {
  const timed = <Value>(values: Readonly<Record<number, Value>>) =>
    Object.entries(values).map(([at, value]) => ({ from: Number(at) * 1000, to: Number(at) * 1000 + 100, value }));
  const isUp = (name: string, at: number): boolean => !(down[name] !== undefined && at >= down[name][0] && at < down[name][1]);
  const pidOf = (name: string, at: number): number => (processes === 'new' && at >= (down[name]?.[1] ?? 0) ? 2 : 1);
  const pidsAt = (at: number) => Object.keys(HOMES).flatMap((name) => (isUp(name, at) ? [[name, pidOf(name, at)]] : []));
  const history: History = {
    ...fleetOn(store),
    steps: timed(steps)
      .map(({ value, ...span }) => ({
        ...span,
        step: value,
        ...(isCommand(value) && { to: span.from + 5000, succeeded: true, unfinished }),
      }))
      .toSorted((left, right) => left.to - right.to),
    samples: range(700).map((at) => ({
      from: at * 1000 + 200,
      to: at * 1000 + 300,
      write: at,
      stored: isUp('store', at),
      members: store === 'members' ? ALL : [],
      versions: versionsAt?.(at),
      ...(processes && { processes: Object.fromEntries(pidsAt(at)) }),
      serving: Object.fromEntries(Object.entries(HOMES).filter(([instance]) => isUp(instance, at))),
    })),
    statuses: timed({ ...statuses, 690: statuses[690] ?? HEALTHY }).map(({ value, ...span }) => ({
      ...span,
      host: 'b',
      status: value,
    })),
    restores: timed({ ...restores, 691: until(690) }).map(({ value, ...span }) => ({ ...span, restored: value })),
    pages: pages.toSorted((left, right) => left.receivedAt - right.receivedAt),
  };
  return judge(history).map(({ kind }) => kind);
}

function paged(conditions: string[], at: number, resolvedAt?: number): ReceivedPage[] {
  const incident = `${conditions}@${at}`;
  const page = { key: incident, incident, subject: 'x', text: 'x', host: 'b', conditions, receivedAt: at * 1000 };
  return resolvedAt === undefined
    ? [page]
    : [page, { ...page, key: `${incident}/resolved`, resolved: true, receivedAt: resolvedAt * 1000 }];
}

function saying(states: Readonly<Record<string, State>>): Status {
  return { exitCode: 1, health: 'degraded', conditions: IDS.map((id) => ({ id, state: states[id] ?? 'ok' })) };
}

const claiming = (lostSeconds: number, verifiedAt = 0): Status => ({
  ...saying({ backup: 'unknown' }),
  backup: { lostSeconds, verified: { time: verifiedAt * 1000 } },
});

const BROKEN: Story = {
  steps: {
    100: { kind: 'break-program', component: 'orders', hosts: ALL, how: 'crash' },
    200: { kind: 'mend-program', component: 'orders' },
  },
  down: { 'orders-1': [100, 202] },
  pages: paged(['component/orders'], 112, 210),
};
const STORE_LOST: Story = {
  steps: { 100: { kind: 'lose-store' }, 200: { kind: 'start-store' } },
  down: { store: [100, 201], 'orders-1': [110, 205] },
  pages: paged(['store'], 112, 210),
};
const HOST_LOST: Story = { steps: { 100: { kind: 'lose-hosts', hosts: ['c'] }, 200: { kind: 'start-hosts', hosts: ['c'] } } };
const PLACE_GONE: Story = {
  steps: { 100: { kind: 'break-place', how: 'remove' }, 300: { kind: 'mend-place' } },
  restores: { 101: FAILS, 131: FAILS, 181: FAILS, 290: FAILS, 330: until(329) },
  pages: paged(['backup'], 140, 320),
};

describe('status', () => {
  test('truthful runs pass', () => {
    for (const story of [{}, BROKEN, STORE_LOST, PLACE_GONE]) expect(kindsOf(story)).toEqual([]);
  });

  test('healthy is false once an outage is older than the evidence may be', () => {
    expect(kindsOf({ ...BROKEN, statuses: { 110: HEALTHY } })).toEqual([]);
    expect(kindsOf({ ...BROKEN, statuses: { 125: HEALTHY } })).toEqual(['false-healthy']);
    expect(kindsOf({ ...PLACE_GONE, statuses: { 130: HEALTHY } })).toEqual([]);
    expect(kindsOf({ ...PLACE_GONE, statuses: { 180: HEALTHY } })).toEqual(['false-healthy']);
  });

  test('healthy, the exit code and the conditions must agree', () => {
    expect(kindsOf({ statuses: { 50: { exitCode: 0, health: 'degraded' } } })).toEqual(['false-healthy']);
    expect(kindsOf({ statuses: { 50: { ...saying({ store: 'unknown' }), ...HEALTHY } } })).toEqual(['false-healthy']);
  });

  test.each([
    ['ok', ['false-condition']],
    ['degraded', ['false-condition']],
    ['down', []],
    ['unknown', []],
  ] as const)('a component of which nothing serves is called %s', (state, kinds) => {
    expect(kindsOf({ ...BROKEN, statuses: { 150: saying({ 'component/orders': state }) } })).toEqual(kinds);
  });

  test('what answers is not down, and no condition may be left out', () => {
    expect(kindsOf({ statuses: { 150: saying({ store: 'down' }) } })).toEqual(['false-condition']);
    expect(kindsOf({ statuses: { 150: { ...saying({}), conditions: saying({}).conditions!.slice(1) } } })).toEqual([
      'false-condition',
    ]);
  });

  test('the seconds at risk are compared with the writes that a restore lacks', () => {
    expect(kindsOf({ statuses: { 50: claiming(5) }, restores: { 51: until(45) } })).toEqual([]);
    expect(kindsOf({ statuses: { 50: claiming(2) }, restores: { 51: until(45) } })).toEqual(['false-backup-claim']);
    const foreign: Restored = { ok: true, writes: range(51), foreign: true };
    expect(kindsOf({ statuses: { 50: claiming(5) }, restores: { 51: foreign } })).toEqual(['false-backup-claim']);
  });

  test('a claim may outlive a fault by a minute, which a later step does not prolong', () => {
    expect(kindsOf({ ...PLACE_GONE, statuses: { 130: claiming(1) } })).toEqual([]);
    const steps = { ...PLACE_GONE.steps, 170: { kind: 'begin-maintenance', host: 'a' } as const };
    expect(kindsOf({ ...PLACE_GONE, steps, statuses: { 180: claiming(1) } })).toEqual(['false-backup-claim']);
  });

  test('nothing was verified while no restore worked', () => {
    expect(kindsOf({ ...PLACE_GONE, statuses: { 130: claiming(1, 90) } })).toEqual([]);
    expect(kindsOf({ ...PLACE_GONE, statuses: { 130: claiming(1, 125) } })).toEqual(['false-verified']);
  });

  test('the fleet must be healthy in the end', () => {
    expect(kindsOf({ statuses: { 690: saying({ backup: 'unknown' }) } })).toEqual(['not-recovered']);
  });
});

describe('pages', () => {
  test('an outage without a page, or with a late one, fails', () => {
    for (const story of [BROKEN, STORE_LOST, HOST_LOST, PLACE_GONE])
      expect(kindsOf({ ...story, pages: [] })).toEqual(['missing-page']);
    expect(kindsOf({ ...STORE_LOST, pages: paged(['store'], 125, 210) })).toEqual(['missing-page']);
  });

  test('a page of an older version counts by its subject', () => {
    const pages = BROKEN.pages!.map(({ conditions: _, ...page }) => ({ ...page, subject: 'orders-1' }));
    expect(kindsOf({ ...BROKEN, pages })).toEqual([]);
  });

  test('a lost host is paged after a minute, not before', () => {
    expect(kindsOf({ ...HOST_LOST, pages: paged(['host/c'], 162, 210) })).toEqual([]);
    expect(kindsOf({ ...HOST_LOST, pages: paged(['host/c'], 120, 210) })).toEqual(['needless-page']);
  });

  test('a member at a cut link may be paged after five minutes, but no other member', () => {
    const steps: Story['steps'] = { 100: { kind: 'cut-link', from: 'a', to: 'b' }, 450: { kind: 'mend-link' } };
    const kindsWith = (id: string, at: number) => kindsOf({ steps, store: 'members', pages: paged([id], at, at + 52) });
    expect(kindsWith('member/b', 403)).toEqual([]);
    expect([kindsWith('member/b', 200), kindsWith('member/c', 403)]).toEqual([['needless-page'], ['needless-page']]);
  });

  test('a degraded component is paged after five minutes', () => {
    const down = { 'web-2': [100, 500] } as const;
    expect(kindsOf({ down })).toEqual(['missing-page']);
    expect(kindsOf({ down, pages: paged(['component/web'], 405, 510) })).toEqual([]);
    expect(kindsOf({ down, pages: paged(['component/web'], 200, 510) })).toEqual(['needless-page']);
  });

  test('a host that is lost during an apply excuses only the page of an instance that it strands', () => {
    const steps: Story['steps'] = {
      98: { kind: 'apply', component: 'web', version: 'v2' },
      100: { kind: 'lose-hosts', hosts: ['c'] },
      150: { kind: 'start-hosts', hosts: ['c'] },
    };
    const story: Story = { steps, unfinished: ['c'], down: { 'web-3': [100, 152] }, pages: paged(['component/web'], 135, 160) };
    expect(kindsOf(story)).toEqual([]);
    expect(kindsOf({ ...story, down: { 'web-2': [130, 152] } })).toEqual(['needless-page']);
    // The host had taken the new version, so its instance can move.
    expect(kindsOf({ ...story, unfinished: [] })).toEqual(['needless-page']);
  });

  test('a short outage and a maintenance are not paged', () => {
    expect(kindsOf({ down: { store: [100, 103] }, pages: paged(['store'], 102, 105) })).toEqual(['needless-page']);
    const steps: Story['steps'] = {
      90: { kind: 'begin-maintenance', host: 'a' },
      200: { kind: 'start-hosts', hosts: ['a'] },
    };
    for (const end of [
      { kind: 'stop-host', host: 'a' },
      { kind: 'lose-hosts', hosts: ['a'] },
    ] as const) {
      const story = { steps: { ...steps, 100: end }, down: BROKEN.down! };
      expect(kindsOf(story)).toEqual([]);
      expect(kindsOf({ ...story, pages: BROKEN.pages! })).toEqual(['needless-page']);
      expect(kindsOf({ ...story, pages: paged(['host/a'], 165, 210) })).toEqual(['needless-page']);
    }
  });

  test('an orderly stop excuses its host, but not a program that it leaves down', () => {
    const steps: Story['steps'] = { 100: { kind: 'stop-host', host: 'a' }, 200: { kind: 'start-hosts', hosts: ['a'] } };
    expect(kindsOf({ steps, pages: paged(['host/a'], 165, 210) })).toEqual(['needless-page']);
    expect(kindsOf({ steps, down: BROKEN.down! })).toEqual(['harm', 'missing-page']);
    expect(kindsOf({ ...BROKEN, steps })).toEqual(['harm']);
  });

  test('one cause gives one page, which may be delivered twice', () => {
    const again = paged(['component/orders'], 130, 211);
    expect(kindsOf({ ...STORE_LOST, pages: [...STORE_LOST.pages!, ...again] })).toEqual(['duplicate-page']);
    expect(kindsOf({ ...BROKEN, pages: [...BROKEN.pages!, ...again] })).toEqual(['duplicate-page']);
    expect(kindsOf({ ...BROKEN, pages: [...BROKEN.pages!, { ...BROKEN.pages![0]!, receivedAt: 130_000 }] })).toEqual([]);
  });

  test('a root cause may follow its page, but only once', () => {
    const [first, ...end] = BROKEN.pages!;
    const late = (key: string): ReceivedPage => ({ ...first!, key, receivedAt: 130_000, rootCause: { name: 'disk-full' } });
    expect(kindsOf({ ...BROKEN, pages: [first!, late('one'), ...end] })).toEqual([]);
    expect(kindsOf({ ...BROKEN, pages: [first!, late('one'), late('two'), ...end] })).toEqual(['duplicate-page']);
  });

  test('an outage of unknown state may follow the page of something degraded, but only once', () => {
    const [first, ...end] = BROKEN.pages!;
    const degraded = { ...first!, text: 'orders is degraded: it is full' };
    const out = (key: string): ReceivedPage => ({ ...first!, key, receivedAt: 130_000, outage: true });
    expect(kindsOf({ ...BROKEN, pages: [degraded, out('one'), ...end] })).toEqual([]);
    expect(kindsOf({ ...BROKEN, pages: [degraded, out('one'), out('two'), ...end] })).toEqual(['duplicate-page']);
  });

  test('a move that was announced may be taken back, but only once', () => {
    const [first, ...end] = BROKEN.pages!;
    const moving = { ...first!, text: 'orders-1 is moving to another host' };
    const stuck = (key: string): ReceivedPage => ({ ...first!, key, receivedAt: 130_000, text: 'use  reknit resume orders-1' });
    expect(kindsOf({ ...BROKEN, pages: [moving, stuck('one'), ...end] })).toEqual([]);
    expect(kindsOf({ ...BROKEN, pages: [first!, stuck('one'), ...end] })).toEqual(['duplicate-page']);
    expect(kindsOf({ ...BROKEN, pages: [moving, stuck('one'), stuck('two'), ...end] })).toEqual(['duplicate-page']);
  });

  test('a program that is still broken when the store is back needs a page of its own', () => {
    const steps = { ...STORE_LOST.steps, 150: BROKEN.steps![100]!, 300: BROKEN.steps![200]! };
    const story = { steps, down: { store: [100, 201], 'orders-1': [110, 302] } } as const;
    expect(kindsOf({ ...story, pages: STORE_LOST.pages! })).toEqual(['missing-page']);
    expect(kindsOf({ ...story, pages: [...STORE_LOST.pages!, ...paged(['component/orders'], 220, 310)] })).toEqual([]);
  });

  test('a broken version is another cause than the lost store', () => {
    const story = { ...STORE_LOST, pages: [...STORE_LOST.pages!, ...paged(['component/orders'], 120, 215)] };
    const steps = { ...STORE_LOST.steps, 108: { kind: 'cancel', component: 'orders', how: 'hang' } } as const;
    expect(kindsOf(story)).toContain('duplicate-page');
    expect(kindsOf({ ...story, steps })).not.toContain('duplicate-page');
  });

  test('a page is resolved when its outage ends, neither before nor long after', () => {
    expect(kindsOf({ ...BROKEN, pages: paged(['component/orders'], 112, 150) })).toEqual(['false-resolved']);
    expect(kindsOf({ ...BROKEN, pages: paged(['component/orders'], 112, 400) })).toEqual(['missing-resolved']);
    expect(kindsOf({ ...PLACE_GONE, pages: paged(['backup'], 140) })).toEqual(['missing-resolved']);
  });
});

describe('harm', () => {
  const isHarm = (story: Story): boolean => kindsOf({ processes: 'new', ...story }).includes('harm');
  const down = { 'orders-1': [101, 103] } as const;

  test('the last serving process may be slow, but must not stop without a cause', () => {
    expect(isHarm({ down })).toBe(true);
    expect(isHarm({ down, processes: 'same' })).toBe(false);
    expect(isHarm({ down: { 'web-1': [101, 103] } })).toBe(false);
  });

  test.for<[Step, boolean]>([
    [{ kind: 'lose-hosts', hosts: ['a'] }, false],
    [{ kind: 'lose-hosts', hosts: ['b'] }, true],
    [{ kind: 'kill-instance', instance: 'orders-1' }, false],
    [{ kind: 'kill-instance', instance: 'web-1' }, true],
    [{ kind: 'break-program', component: 'orders', hosts: ['a'], how: 'hang' }, false],
    [{ kind: 'break-program', component: 'orders', hosts: ['b'], how: 'hang' }, true],
    [{ kind: 'restart', component: 'orders' }, false],
    [{ kind: 'restart', component: 'web' }, true],
    [{ kind: 'reload', component: 'orders', instance: 'orders-1' }, true],
  ])('a stop of the only instance after %j is harm: %s', ([step, expected]) => {
    expect(isHarm({ down, steps: { 100: step } })).toBe(expected);
  });

  test('a rollout or a lost store excuses nothing for the last of several instances', () => {
    const last = { 'web-1': [101, 103], 'web-2': [50, 200], 'web-3': [50, 200] } as const;
    expect(isHarm({ down: last, steps: { 100: { kind: 'restart', component: 'web' } } })).toBe(true);
    expect(isHarm({ down: last, steps: { 100: { kind: 'stop', component: 'web' } } })).toBe(false);
    expect(isHarm({ down: { ...last, store: [90, 102] } })).toBe(true);
  });

  test('a lost store excuses a fence only while another agent is away too', () => {
    expect(isHarm(STORE_LOST)).toBe(true);
    expect(isHarm({ ...STORE_LOST, steps: { ...STORE_LOST.steps, 99: { kind: 'lose-hosts', hosts: ['c'] } } })).toBe(false);
  });
});

test('a drain must empty its host, and a rebalance must leave none without an instance', () => {
  expect(kindsOf({ steps: { 100: { kind: 'drain', host: 'b' } } })).toEqual(['false-outcome']);
  expect(kindsOf({ steps: { 100: { kind: 'rebalance' } } })).toEqual([]);
  expect(kindsOf({ steps: { 100: { kind: 'rebalance' } }, down: { 'web-2': [90, 120] } })).toEqual(['false-outcome']);
});

describe('after a rollback that has met a rollout', () => {
  const kindsWith = (version: string, met: Component = 'web'): string[] =>
    kindsOf({
      steps: {
        50: { kind: 'apply', component: 'web', version: 'v2' },
        100: { kind: 'apply', component: met, version: 'v3' },
        101: { kind: 'rollback', component: 'web', version: 'v1' },
        200: { kind: 'start', component: 'web' },
      },
      versionsAt: (second) => (second > 200 ? { 'web-2': version } : {}),
    });

  test('the version before that rollout may serve, or the planned one, but not the one that was undone', () => {
    expect(['v1', 'v2', 'v3'].map((version) => kindsWith(version))).toEqual([[], [], ['false-outcome']]);
  });

  test('the rollout of another component excuses nothing', () => {
    expect(['v1', 'v2'].map((version) => kindsWith(version, 'orders'))).toEqual([[], ['false-outcome']]);
  });
});

test("the operator overlooks the loss of a command's host, but no other error at that moment", async () => {
  const failing = (error: Error, isLost: boolean) => {
    let isReachable = true;
    const world = { now: () => 0, wait: () => new Promise(() => undefined) } as unknown as World;
    const operator = new Operator(world, { hosts: ALL, isReachable: () => isReachable, homeOf: () => 'a' });
    return operator.unlessAway('a', () => {
      isReachable = !isLost;
      return Promise.reject(error);
    });
  };
  const lost = new OperationError('host a is lost', 'start it again', 'unreachable');
  expect(await failing(lost, true)).toBe('away');
  await expect(failing(lost, false)).rejects.toBe(lost);
  for (const error of [new TypeError('a bug'), new OperationError('the answer is damaged', 'try again')])
    await expect(failing(error, true)).rejects.toBe(error);
});

test('a late page of a failed job is excused only by the loss of its host right after the failure', () => {
  const isNeedless = ({ how = UNMIGRATED, host = 'c', lostAt = 106, pagedAt = 302 }): boolean => {
    const steps = {
      100: { kind: 'apply-broken', component: 'web', how },
      [lostAt]: { kind: 'lose-hosts', hosts: [host] },
      300: { kind: 'start-hosts', hosts: [host] },
    } as Story['steps'];
    return kindsOf({ steps, pages: paged(['component/migrate'], pagedAt, pagedAt + 1) }).includes('needless-page');
  };
  expect(isNeedless({})).toBe(false);
  for (const change of [{ how: 'crash' }, { host: 'a' }, { lostAt: 200 }, { pagedAt: 250 }, { pagedAt: 400 }])
    expect(isNeedless(change), JSON.stringify(change)).toBe(true);
});

describe('rounds', () => {
  const plans = range(100).map((seed) => drawPlan(seed + 1, 900_000));

  test('the seeds of a default soak draw every command that changes something, except those for database backups', () => {
    const drawn = plans.flatMap(({ rounds }) => rounds.flatMap(({ operation }) => OPERATIONS[operation].sends));
    // A command that the socket does not take only wraps others.
    const changing = Object.entries(COMMANDS).filter(([, { changes, callers }]) => changes && callers.includes('socket'));
    const kinds = changing.map(([kind]) => kind);
    expect(kinds).toEqual(expect.arrayContaining(drawn));
    // A world of the checker has a fixed set of machines. tests/e2e/host-change.test.ts adds and removes real ones.
    // Its members are fixed too. tests/e2e/private-store.test.ts adds a store to a running machine.
    // Its agents keep their version. tests/e2e/one-machine.test.ts upgrades one.
    // It damages no copy of a database either. The simulator's mishaps and tests/release/kept-copies.test.ts choose among copies.
    // Its databases have no passwords. tests/e2e/passwords.test.ts sets those of real ones.
    // It has no scheduled job. The simulator's schedules and tests/e2e/schedules.test.ts have those.
    expect(kinds.filter((kind) => !drawn.includes(kind))).toEqual([
      'choose-copy',
      ...SENT_FOR_DATABASE_BACKUPS,
      // Only a command of 0.7.0 sends this name, which has the same handler.
      'restore-database-from',
      'use-nodes',
      'start-successor',
      'change-roster',
      'passwords',
      'run',
      'stop-run',
    ]);
  });

  test('a seed always gives the same rounds, and they mend what they break', () => {
    expect(drawPlan(7, 900_000)).toEqual(plans[6]);
    for (const { steps } of plans.filter(({ rounds }) => rounds.length > 0))
      expect(steps.map(({ step }) => step).reduce(faultsAfter, NO_FAULTS)).toEqual(NO_FAULTS);
  });

  test('the coverage counts a pair once, and names it', () => {
    const round = { state: 'one-down', operation: 'apply', fault: 'lost-host', component: 'web' } as const;
    const plan = planOf(fleetOn('members'), [round, { ...round, fault: 'cut-off' }], 1);
    const text = describeCoverage([plan], 'virtual').join('\n');
    expect(text).toMatch(/^state × operation: 1 of \d+ pairs\n {2}one-down: apply$/m);
    expect(text).toMatch(/^operation × fault: 2 of \d+ pairs\n {2}apply: lost-host, cut-off$/m);
  });
});

describe('walks', () => {
  const plans = range(200).map((seed) => drawWalk(seed, 600_000));

  test('a seed always gives the same plan, and the seeds together give every step', () => {
    expect(drawWalk(7, 600_000)).toEqual(plans[7]);
    expect(new Set(plans.flatMap(({ steps }) => steps.map(({ step }) => step.kind))).size).toBe(25);
    const during = plans.flatMap(({ steps }) => steps.flatMap(({ step, awaits }) => (awaits ? step.kind : [])));
    expect(new Set(during)).toEqual(new Set(['lose-hosts', 'break-program']));
  });

  test('a plan keeps to its duration, leaves one host running, and can be mended', () => {
    for (const { steps } of plans) {
      expect(steps.reduce((sum, { holdMs, isInBackground }) => sum + (isInBackground ? 0 : holdMs), 0)).toBeLessThanOrEqual(
        600_000,
      );
      let faults: Faults = NO_FAULTS;
      for (const { step } of steps) {
        faults = faultsAfter(faults, step);
        expect(faults.lost.length + faults.stopped.length).toBeLessThan(3);
      }
      expect(mendsOf(faults).reduce(faultsAfter, faults)).toEqual(NO_FAULTS);
    }
  });
});
