// The part of an agent that runs on every platform: the journal, the engine with its health and replication, and the rollouts.
// `createAgent` of @reknit/host builds on it. So do the simulator, which also runs in a browser, and the tests of this package.

import { say } from '@reknit/base/codes';
import { Journal } from '@reknit/model';
import { changedByStart, RolloutExecutor, type RolloutOptions, reportingExits, reportingKills } from '@reknit/rollout';
import { Engine } from './engine.js';
import type { EngineOptions } from './options.js';
import { ENGINE_DEFAULTS } from './settings.js';
import type { StartConditions } from './shutdown.js';

interface AgentRolloutOptions extends Omit<RolloutOptions, 'runtime' | 'engine' | 'soakMs'> {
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
  /** Looks for every subject, and then resumes the rollout that an earlier agent has left. */
  start(conditions?: StartConditions): Promise<void>;
  /** Leaves the subjects running. Resolves once the store knows that this agent is gone, or cannot be told. */
  stop(): Promise<void>;
}

export function createAgentCore(options: AgentCoreOptions & { readonly rollouts: object }): AgentCore<RolloutExecutor>;
export function createAgentCore(options: AgentCoreOptions): AgentCore;
export function createAgentCore({ rollouts: rolloutOptions, ...options }: AgentCoreOptions): AgentCore {
  const { runtime, health, settings } = options;
  const driver = reportingKills(options.driver, (subject, pid) => {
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
    driver: reportingExits(driver, (subject, exit) => rollouts?.noteExit(subject, exit)),
    stopGuard: { coverOf: (stop) => rollouts!.coverOf(stop), stopOf: (subject) => rollouts!.stopOf(subject) },
    ...(health && { health: { ...health, isDrained: (subject) => rollouts?.leftDrained(subject) === true } }),
  };
  const engine: Engine = new Engine({ ...options, driver, ...linkToRollouts, journal });
  const { soakMs } = settings?.verification ?? ENGINE_DEFAULTS.verification;
  const complete = rolloutOptions && { runtime, engine, soakMs, ...rolloutOptions };
  const rollouts: RolloutExecutor | undefined = complete && new RolloutExecutor(complete.adapt?.(complete) ?? complete);
  return {
    engine,
    journal,
    rollouts,
    start: async (conditions) => {
      const changed = rolloutOptions && changedByStart(rolloutOptions.rules, rolloutOptions.journal.record);
      await engine.start({ ...conditions, changed });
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
