// Runs one rollout with the production machine, engine and driver in virtual time. The agent can be killed after any effect.
import { assert, type Millis } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import { type AgentCore, createAgentCore } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import { NO_STORE, RequestRefused } from '@reknit/model';
import { changedFields } from '@reknit/programs';
import {
  type ApplyRequest,
  componentsInEffect,
  isUnderWay,
  leavingSubjects,
  type RolloutExecutor,
  type RolloutOptions,
  type RolloutRecord,
} from '@reknit/rollout';
import { createWorld } from '@reknit/runtime/simulated';
import { brokenPromises, type RolloutHistory } from './checkers.js';
import { Programs } from './programs.js';

export interface RolloutRun extends Pick<RolloutHistory, 'before' | 'after' | 'meanwhile'> {
  /** The agent is killed after its effect with this number, counted from 1. The next agent starts after `downMs`. */
  readonly kill?: { readonly afterEffect: number; readonly downMs: Millis };
  /** Changes what each agent's executor is given, to watch it or to break it. */
  readonly adapt?: (options: RolloutOptions) => RolloutOptions;
}

const RULES: RolloutOptions['rules'] = { changedFields, subjectsOf, isProgramField: (name) => name === 'command' };
/** The engine looks every two seconds whether an instance that waits for a job may start. */
const WARM_UP_MS: Millis = 3000;
const LIMIT_MS: Millis = 60_000;
/** The run goes on for this long after the rollout, so that a late restart is seen. */
const AFTERMATH_MS: Millis = 1000;
/** A request is taken up within this time. */
const LOOK_MS: Millis = 100;
const PROMISE_TURNS = 32;
/** This is thrown through the executor, so that the remaining effects of a step do not happen. */
const KILLED = new Error('the agent is killed');

export interface RolloutResult extends Pick<RolloutHistory, 'started'> {
  readonly effects: number;
  readonly violations: readonly string[];
  readonly record: RolloutRecord;
}

const applying = (components: readonly ProcessComponent[]): ApplyRequest => ({
  declaration: { components, pages: [] },
  by: 'ada',
  scope: 'everything',
  dryRun: false,
});

export async function runRollout(run: RolloutRun): Promise<RolloutResult> {
  const { before, after, meanwhile, kill, adapt = (options) => options } = run;
  const world = createWorld({ seed: 1 });
  const machine = world.machine('host');
  const programs = new Programs(world, machine);
  const moments: RolloutHistory['moments'][number][] = [];
  const writes: RolloutHistory['writes'][number][] = [];
  const stored = (): RolloutRecord => writes.at(-1)?.record ?? { declaration: { components: before, pages: [] }, revision: 1 };
  let effects = 0;
  let isDying = false;
  /** The executor of the agent that takes requests, and whether the operator has a request to make. */
  const operator: { executor?: RolloutExecutor | undefined; isWaiting: boolean } = { isWaiting: false };

  /** A request that an agent did not answer is made again to the next. */
  const interfere = (): void => {
    const { executor, isWaiting } = operator;
    if (executor === undefined || !isWaiting || meanwhile === undefined) return;
    operator.isWaiting = false;
    const { request } = meanwhile;
    void (request === 'cancel' ? executor.cancel('bob') : executor.apply(applying(request))).catch((error) => {
      if (error !== KILLED && !(error instanceof RequestRefused)) throw error;
      operator.isWaiting = executor !== operator.executor;
    });
  };

  const startAgent = (): RolloutExecutor => {
    const runtime = machine.boot();
    const record = stored();
    const components = componentsInEffect(RULES, record) as readonly ProcessComponent[];
    const driver = programs.driver(runtime, components, leavingSubjects(record.rollout));
    const write = (next: RolloutRecord): void => {
      const living = programs.living.map(({ subject }) => subject);
      writes.push({ record: JSON.parse(JSON.stringify(next)), serving: programs.serving, living });
    };
    const { rollouts: executor, start }: AgentCore<RolloutExecutor> = createAgentCore({
      runtime,
      driver,
      store: NO_STORE,
      journal: '/agent',
      observer: 'agent',
      health: {},
      rollouts: {
        journal: { path: undefined, record, write, publish: () => undefined },
        rules: RULES,
        adapt: (options) => adapt({ ...options, soakMs: 0 }),
        driver: () => driver,
        onEffect: () => {
          if (++effects !== kill?.afterEffect) return;
          isDying = true;
          operator.executor = undefined;
          executor.end();
          throw KILLED;
        },
      },
    });
    void start().then(() => {
      operator.executor = executor;
    });
    return executor;
  };

  const advance = async (forMs: Millis, isOver: () => boolean = () => false): Promise<void> => {
    for (const end = world.now + forMs; world.now < end && !isOver(); world.step()) {
      for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
      moments.push(programs.serving);
      interfere();
      if (!isDying) continue;
      isDying = false;
      machine.kill();
      world.after(kill?.downMs ?? 0, startAgent);
    }
  };

  const first = startAgent();
  await advance(WARM_UP_MS);
  for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
  assert(
    programs.serving.size === before.filter(({ policy }) => policy.oneShot !== true).flatMap(subjectsOf).length,
    'every instance serves before the rollout',
  );
  const earlier = programs.launched.length;
  moments.length = 0;
  await first.apply(applying(after)).catch((error) => {
    if (error !== KILLED) throw error;
  });
  world.after(meanwhile?.afterMs ?? 0, () => {
    operator.isWaiting = true;
  });
  if (meanwhile !== undefined) await advance(meanwhile.afterMs + LOOK_MS);
  await advance(LIMIT_MS, () => !isUnderWay(stored().rollout));
  await advance(AFTERMATH_MS + (kill?.downMs ?? 0));
  const started = programs.launched.slice(earlier);
  return {
    effects,
    started,
    record: stored(),
    violations: brokenPromises({ before, after, meanwhile, moments, writes, started }),
  };
}
