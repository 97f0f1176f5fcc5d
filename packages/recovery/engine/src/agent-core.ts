// The part of an agent that runs on every platform: the journal, the engine with its health and replication, and the rollouts.
// `createAgent` of @reknit/host builds on it. So do the simulator, which also runs in a browser, and the tests of this package.

import { say } from '@reknit/base/codes';
import { componentOf, isClosed, Journal, recall } from '@reknit/model';
import {
  changedByStart,
  type RestartOptions,
  Restarts,
  RolloutExecutor,
  type RolloutOptions,
  type RunCause,
  RunRecorder,
  reportingExits,
  reportingKills,
} from '@reknit/rollout';
import { Engine } from './engine.js';
import type { EngineOptions } from './options.js';
import { ENGINE_DEFAULTS } from './settings.js';
import type { StartConditions } from './shutdown.js';

interface AgentRolloutOptions extends Omit<RolloutOptions, 'runtime' | 'engine' | 'soakMs'> {
  /** Without this a restart is a revision, and no run of a job is recorded. */
  readonly orders?: RestartOptions;
  /** A hook for simulations, which changes what the executor is given. */
  readonly adapt?: (options: RolloutOptions) => RolloutOptions;
}

interface AgentCoreOptions extends Omit<EngineOptions, 'journal'> {
  /** The journal, or its directory. The agent closes it. */
  readonly journal: Journal | string;
  /** Without this the declaration never changes. */
  readonly rollouts?: AgentRolloutOptions;
}

export interface AgentCore<Rollouts = RolloutExecutor | undefined> {
  readonly engine: Engine;
  readonly journal: Journal;
  readonly rollouts: Rollouts;
  /** It is there with `rollouts.orders`. */
  readonly restarts: Restarts | undefined;
  /** Looks for every subject, and then resumes the rollout that an earlier agent has left. */
  start(conditions?: StartConditions): Promise<void>;
  /** Leaves the subjects running. Resolves once the store knows that this agent is gone, or cannot be told. */
  stop(): Promise<void>;
}

export function createAgentCore(options: AgentCoreOptions & { readonly rollouts: object }): AgentCore<RolloutExecutor>;
export function createAgentCore(options: AgentCoreOptions): AgentCore;
export function createAgentCore({ rollouts: rolloutOptions, ...options }: AgentCoreOptions): AgentCore {
  const { runtime, health, settings } = options;
  const orders = rolloutOptions?.orders;
  /** The jobs whose next start an operator has asked for. */
  const asked = new Set<string>();
  const recorder: RunRecorder | undefined =
    orders &&
    new RunRecorder({
      ...{ clock: runtime.clock, book: orders.runs, driver: options.driver },
      causeOf: (subject) => restarts?.causeOfRun(subject) ?? causeOfRun(journal, subject, asked.delete(subject)),
    });
  const driver = reportingKills(recorder?.driver ?? options.driver, (subject, pid) => {
    engine.tell(subject, say('incident.killed-after-grace', { subject, pid }));
    rollouts?.noteKill(subject);
  });
  const journal = typeof options.journal === 'string' ? Journal.open(runtime, options.journal) : options.journal;
  const linkToRollouts: Partial<EngineOptions> | undefined = rolloutOptions && {
    supersededDigests: () => {
      const { fleet, declaration } = rolloutOptions.journal.record;
      const ofFleet = fleet?.declaration.components.map(({ policy }) => policy.digest) ?? [];
      return declaration.components.every(({ policy }) => ofFleet.includes(policy.digest)) ? (fleet?.digests ?? []) : [];
    },
    rollout: () => rolloutOptions.journal.record.rollout,
    isRestarting: (subject) => restarts?.underWay().some(({ restartOf }) => restartOf === componentOf(subject)) === true,
    onJobStart: (subject, asker) => void asked[asker === 'engine' ? 'delete' : 'add'](subject),
    driver: reportingExits(driver, (subject, exit) => rollouts?.noteExit(subject, exit)),
    stopGuard: { coverOf: (stop) => rollouts!.coverOf(stop), stopOf: (subject) => rollouts!.stopOf(subject) },
    ...(health && { health: { ...health, isDrained: (subject) => rollouts?.leftDrained(subject) === true } }),
  };
  const engine: Engine = new Engine({ ...options, driver, ...linkToRollouts, journal });
  const { soakMs } = settings?.verification ?? ENGINE_DEFAULTS.verification;
  const complete = rolloutOptions && { runtime, engine, soakMs, ...rolloutOptions };
  const adapted = complete?.adapt?.(complete) ?? complete;
  const restarts: Restarts | undefined = adapted && orders && new Restarts(orders, adapted);
  const rollouts: RolloutExecutor | undefined = restarts?.deploys ?? (adapted && new RolloutExecutor(adapted));
  return {
    engine,
    journal,
    rollouts,
    restarts,
    start: async (conditions) => {
      const changed = rolloutOptions && changedByStart(rolloutOptions.rules, rolloutOptions.journal.record);
      await engine.start({ ...conditions, changed });
      for (const subject of driver.subjects)
        if (recall(journal.memory, subject).process === undefined) recorder?.noteGone(subject);
      if (conditions?.stoppingFor === undefined) rollouts?.resume();
      else rollouts?.interrupt();
    },
    stop: () => {
      rollouts?.end();
      const deregistered = engine.stop();
      journal.close();
      return deregistered;
    },
  };
}

/** An order for one instance is recorded in its incident, unless it continues the incident of a failure. */
function causeOfRun({ memory }: Journal, subject: string, isAsked: boolean): RunCause {
  const incident = [...memory.incidents.values()].findLast((each) => each.subject === subject && !isClosed(each));
  return isAsked ? { trigger: 'manual', by: incident?.request?.by } : { trigger: 'agent' };
}
