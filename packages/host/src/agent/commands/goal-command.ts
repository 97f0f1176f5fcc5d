// The command by which an agent judges a goal. It answers as soon as the goal or one of its parts changes its state, and otherwise
// after a few seconds.
import { attempt, type Millis } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import type { EngineStatus } from '@reknit/health';
import { readLastLine } from '@reknit/members';
import { advanceGoal, type Goal, type GoalFacts, outdatedIn } from '@reknit/rollout';
import { sleep } from '@reknit/runtime';
import * as v from 'valibot';
import { type AgentParts, query } from './entry.js';
import { list, number, oneOf } from './fields.js';

const LOOK_EVERY_MS: Millis = 50;
const ANSWER_WITHIN_MS: Millis = 2000;

/** Only a holder of the secret sends one, and it has got it from an agent or from `newGoal`. */
const GOAL = v.looseObject({
  aim: v.looseObject({ kind: oneOf(['up', 'start', 'rejoin', 'order']) }),
  spentMs: number(),
  idleMs: number(),
  parts: list(v.looseObject({})),
}) as unknown as v.GenericSchema<Goal>;

export const GOAL_COMMAND = query({
  input: v.object({ goal: GOAL }),
  result: GOAL,
  callers: ['socket', 'action', 'peer'],
  handle: ({ goal }, parts) => watchGoal(goal, parts),
});

const statesOf = ({ state, parts }: Goal): string => [state, ...parts.map((part) => part.state)].join();

async function watchGoal(given: Goal, parts: AgentParts): Promise<Goal> {
  const { clock } = parts.runtime;
  const store = new StoreWatch(parts);
  const beganAt = clock.now();
  let [goal, judgedAt] = [given, beganAt];
  let known = given.parts.length > 0 ? statesOf(given) : undefined;
  for (;;) {
    const now = clock.now();
    goal = advanceGoal(goal, factsOf(parts, store, goal), now - judgedAt);
    judgedAt = now;
    known ??= statesOf(goal);
    const isNews = statesOf(goal) !== known;
    if (goal.state !== 'pending' || isNews || now - beganAt >= ANSWER_WITHIN_MS || parts.hasStopped()) return goal;
    if (goal.awaitsStore === true) void store.ask();
    await sleep(clock, LOOK_EVERY_MS);
  }
}

/** Only a read that was sent for this goal counts, because an earlier one may be seconds old. */
class StoreWatch {
  readonly #parts: AgentParts;
  /** The boots of the members at the last look, and at the last read that all of them have answered. */
  #boots = '';
  #served: string | undefined;
  #isAsking = false;

  constructor(parts: AgentParts) {
    this.#parts = parts;
  }

  isServing({ subjects }: EngineStatus): boolean {
    const { nodes } = this.#parts.config;
    this.#boots = nodes.map(({ name }) => subjects.find(({ subject }) => subject === name)?.bootId).join();
    return this.#boots === this.#served;
  }

  async ask(): Promise<void> {
    if (this.#isAsking) return;
    const boots = this.#boots;
    this.#isAsking = true;
    if (await this.#parts.engine.doMembersServe()) this.#served = boots;
    this.#isAsking = false;
  }
}

function factsOf({ engine, config, specification, runtime, found }: AgentParts, store: StoreWatch, { aim }: Goal): GoalFacts {
  const refusalOf = (member: string): string | undefined => {
    const { logFile = '' } = config.nodes.find(({ name }) => name === member) ?? {};
    return /^reknit node: (.*)/s.exec(attempt(() => readLastLine(runtime.disk, logFile)) ?? '')?.[1];
  };
  const status = engine.status();
  // A start has not failed because of what the watch has found.
  const leftOut = new Set(aim.kind === 'up' ? found().flatMap(subjectsOf) : []);
  return {
    status: { ...status, subjects: status.subjects.filter(({ subject }) => !leftOut.has(subject)) },
    components: [...specification.declaration.components, ...found()],
    members: config.nodes.map(({ name }) => name),
    isInFleet: config.gossip !== undefined,
    outdated: outdatedIn(specification.report),
    isStoreServing: store.isServing(status),
    refusalOf,
    incident: (id) => engine.incident(id) ?? engine.relayed(id)?.incident,
    latestIncidentOf: (subject) => engine.incidents().findLast((each) => each.subject === subject),
    isAbandoned: (id) => engine.relayed(id)?.isAbandoned === true,
  };
}
