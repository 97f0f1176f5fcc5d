// The decisions of a takeover, for every stage and for all that the machine can see after a fault.

import { valuesOf } from '@reknit/config/read';
import type { SubjectStatus } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { Steadiness } from '@reknit/rollout';
import { describe, expect, test } from 'vitest';
import { GROWTH_RECORD, type GrowthRecord, whyUnfinished } from '../src/cluster/deployment/growth-record.js';
import { mergeDraft } from '../src/grow/draft.js';
import { outdatedIn } from '../src/grow/give-back.js';
import { undeclaredIn } from '../src/grow/losses.js';
import { type FleetView, MAJORITY_WITHIN_MS, nextStep, PATIENCE_MS, type Seen, type Step } from '../src/grow/next-step.js';

const STAGES = GROWTH_RECORD.entries.stage.options;
const LAUNCH = { words: [], env: {}, umask: '022' };
const BOTH = [false, true];

function combinations<Value>(choices: { readonly [Key in keyof Value]: readonly Value[Key][] }): readonly Value[] {
  const extend = (all: readonly object[], [key, values]: [string, unknown]): readonly object[] =>
    all.flatMap((each) => (values as readonly unknown[]).map((value) => ({ ...each, [key]: value })));
  return Object.entries(choices).reduce(extend, [{}]) as readonly Value[];
}

const FLEETS = combinations<FleetView>({
  ...{ hasComponents: BOTH, isChanging: BOTH, hasProcesses: BOTH, hasMajority: BOTH, absentHosts: [[], ['b']] },
  unsteady: [[], ...BOTH.map((hasFailed) => [{ subject: 'web-1', hasFailed }])],
});
type Case = Seen & Pick<GrowthRecord, 'stage' | 'launch'>;
const CASES = combinations<Case>({
  ...{ stage: STAGES, launch: [undefined, LAUNCH], isRetired: BOTH, isStopped: BOTH },
  ...{ fleet: [undefined, ...FLEETS], failure: [undefined, 'a job has failed'], waitedMs: [0, MAJORITY_WITHIN_MS, PATIENCE_MS] },
});

const nameOf = (step: Step): string => (step.kind === 'record' ? step.change.stage : step.kind);

describe('in every situation', () => {
  const isIdle = ({ fleet }: Case): boolean => fleet !== undefined && !fleet.hasComponents && !fleet.isChanging;
  const serves = ({ fleet, isRetired }: Case): boolean =>
    isRetired && fleet?.hasComponents === true && fleet.hasMajority && fleet.unsteady.length === 0;
  test.each<[string, string, (each: Case) => boolean]>([
    [
      'a serving machine stops only for a whole fleet',
      'retire',
      (it) => isIdle(it) && (it.isRetired || it.fleet!.absentHosts.length === 0),
    ],
    ['the fleet starts only after the machine has stopped', 'deploy', (it) => it.isRetired && it.isStopped && isIdle(it)],
    ['it never goes back while the fleet serves with a majority', 'going-back', (it) => !serves(it)],
    ['it never goes back from a fleet that it cannot see', 'going-back', (it) => !it.isRetired || it.fleet !== undefined],
    [
      'it interrupts a rollout only once the majority has stayed away',
      'going-back',
      (it) => !(it.isRetired && it.fleet?.isChanging) || (!it.fleet.hasMajority && it.waitedMs > 0),
    ],
    [
      'a machine that can go back does not wait long for a majority',
      'wait',
      (it) => it.stage !== 'taking-over' || !it.isRetired || !it.launch || it.fleet?.hasMajority !== false || it.waitedMs === 0,
    ],
    ['it stops no fleet that it cannot replace', 'going-back', (it) => !(it.isRetired && it.fleet?.hasComponents) || !!it.launch],
    [
      'the loss of a host gets its time',
      'going-back',
      (it) => !(it.isRetired && it.fleet?.hasComponents && it.fleet.absentHosts.length > 0) || it.waitedMs > 0,
    ],
    ['the fleet is emptied only on the recorded way back', 'empty', (it) => it.stage === 'going-back' && it.isRetired],
    ['the file returns only beside a fleet that runs nothing', 'reinstate', (it) => isIdle(it) && !it.fleet!.hasProcesses],
    ['the machine starts only with its file', 'start', (it) => it.stage === 'going-back' && !it.isRetired],
    [
      'the takeover counts only once the fleet has the components and a majority',
      'copying',
      (it) => it.isRetired && it.fleet?.hasComponents === true && it.fleet.hasMajority,
    ],
  ])('%s', (_, step, isAllowed) => {
    const cases = CASES.filter((each) => nameOf(nextStep(each, each)) === step);
    expect(cases.length).toBeGreaterThan(0);
    expect(cases.filter((each) => !isAllowed(each)).slice(0, 1)).toEqual([]);
  });

  test('a repeated run does nothing once the takeover has ended', () => {
    const ended = CASES.filter(({ stage }) => stage !== 'taking-over' && stage !== 'going-back');
    expect(new Set(ended.map((each) => nameOf(nextStep(each, each))))).toEqual(new Set(['end']));
  });
});

/** Takes the steps on a model of the machine. The run is killed before step `killedAt`, and forgets what it has seen. */
function takeOver(flaw: 'none' | 'rollout' | 'crash', killedAt: number, silentLooks: number) {
  let record: Pick<GrowthRecord, 'stage' | 'launch'> = { stage: 'taking-over', launch: LAUNCH };
  const machine = { isRetired: false, runs: true, hasComponents: false };
  let run: Pick<Seen, 'isStopped' | 'failure'> = { isStopped: false, failure: undefined };
  for (let at = 0; at < 30; at++) {
    if (at === killedAt) run = { isStopped: false, failure: undefined };
    const { hasComponents, isRetired } = machine;
    const unsteady = hasComponents && flaw === 'crash' ? [{ subject: 'web-1', hasFailed: true }] : [];
    const fleet = { hasComponents, hasProcesses: hasComponents, isChanging: false, hasMajority: true, absentHosts: [], unsteady };
    const isSilent = at >= killedAt && at < killedAt + silentLooks;
    const step = nextStep(record, { ...run, isRetired, fleet: isSilent ? undefined : fleet, waitedMs: 0 });
    if (step.kind === 'record') record = { ...record, ...step.change };
    if (step.kind === 'retire') [machine.isRetired, machine.runs, run] = [true, false, { ...run, isStopped: true }];
    if (step.kind === 'deploy' && flaw === 'rollout') run = { ...run, failure: 'a job has failed' };
    else if (step.kind === 'deploy' || step.kind === 'empty') machine.hasComponents = step.kind === 'deploy';
    if (step.kind === 'reinstate') machine.isRetired = false;
    if (step.kind === 'start') [machine.runs, record] = [true, { stage: 'given-back' }];
    expect(machine.runs && machine.hasComponents, 'both run').toBe(false);
  }
  return { stage: record.stage, servedBy: machine.runs ? 'machine' : machine.hasComponents && 'fleet' };
}

test.each([
  ['none', { stage: 'copying', servedBy: 'fleet' }],
  ['rollout', { stage: 'given-back', servedBy: 'machine' }],
  ['crash', { stage: 'given-back', servedBy: 'machine' }],
] as const)('with the flaw %s, a kill of the run or the agent at any step leads to the same end', (flaw, end) => {
  for (let killedAt = 0; killedAt < 9; killedAt++)
    for (const silentLooks of [0, 3]) expect(takeOver(flaw, killedAt, silentLooks), `killed at ${killedAt}`).toEqual(end);
});

test('each unfinished stage advises the command that has begun it', () => {
  const command = 'reknit grow a:/srv/shop/reknit.yaml';
  const curesOf = (failure?: string) => STAGES.map((stage) => whyUnfinished({ stage, command, failure } as GrowthRecord)?.[1]);
  const [again, undo] = [expect.stringMatching(/yaml( ,|$)/), expect.stringMatching(/^finish.* --undo$/)];
  expect(curesOf()).toEqual([again, again, undefined, undo, undo]);
  expect(curesOf('a job has failed')).toEqual([again, again, undefined, again, again]);
});

describe('a component', () => {
  const WEB = [{ name: 'web', instances: 2, policy: {} }] as unknown as ProcessComponent[];
  /** Each look has the pids of the instances, one second after the last. */
  function after(...looks: readonly (readonly (number | undefined)[])[]) {
    const steadiness = new Steadiness(2000);
    const statusOf = (pid: number | undefined, at: number) =>
      ({ subject: `web-${at + 1}`, state: pid ? 'living' : 'waiting', process: pid && { pid } }) as SubjectStatus;
    return looks.map((pids, at) => steadiness.look(WEB, pids.map(statusOf), at * 1000)).at(-1);
  }

  test('serves once one instance has kept its process for the soak', () => {
    expect(after([1, 2], [1, undefined], [1, undefined])).toEqual([]);
    expect(after([1], [1], [2])).toEqual([{ subject: 'web-1', hasFailed: false }]);
  });

  test('has failed only when each instance has exited twice', () => {
    expect(after([1], [undefined], [2], [undefined])).toEqual([{ subject: 'web-1', hasFailed: true }]);
    expect(after([1, undefined], [undefined, undefined], [2, undefined], [undefined, 3])).toMatchObject([{ hasFailed: false }]);
  });
});

test('the draft gets the later changes of the machine and keeps its edits, unless both have changed one field', () => {
  const before = 'components: { web: { command: serve, env: { RELEASE: "1" } }, old: { command: old }, job: { command: a } }';
  const after =
    'components:\n  web: { command: serve, env: { RELEASE: "2" } }\n  job: { command: b }\n  worker:\n    command: work';
  const draft = before.replace('serve', 'serve --all').replace('"1"', '"1", OWN: x').replace('command: a', 'command: c');
  const { text, overwritten } = mergeDraft({ before, after, draft });
  expect(valuesOf(text)).toEqual({
    components: {
      web: { command: 'serve --all', env: { RELEASE: '2', OWN: 'x' } },
      job: { command: 'b' },
      worker: { command: 'work' },
    },
  });
  expect(overwritten).toEqual(['components.job.command']);
  expect(mergeDraft({ before, after, draft: text }).changed).toEqual([]);
});

test('the way back names what the fleet has changed or removed, until the old file is edited too', () => {
  const originThen = 'components: { web: { command: v1 }, db: { driver: redis }, job: { command: a } }';
  const grown = originThen.replace('redis', 'redis, hosts: [a, b]');
  const deployed = 'components: { web: { command: v2 }, db: { driver: redis, hosts: [a] } }';
  expect(outdatedIn({ grown, deployed, originThen, originNow: originThen })).toEqual(['web', 'job']);
  expect(outdatedIn({ grown, deployed, originThen, originNow: originThen.replace('v1', 'v2') })).toEqual(['job']);
});

test('a variable of the shell counts as lost unless a session has set it, or the fleet declares it', () => {
  const inherited = ['SSH_CLIENT', 'PATH', 'NODE_ENV', 'SECRET_KEY', 'TZ', 'TOKEN'];
  expect(undeclaredIn(inherited, ['web: { env: { TZ: UTC } } # NODE_ENV: test', 'export TOKEN=x'])).toEqual([
    'NODE_ENV',
    'SECRET_KEY',
  ]);
});
