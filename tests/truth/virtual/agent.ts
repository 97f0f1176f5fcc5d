// One process of an agent: the production engine, rollouts, drivers, gossip and backup duty, wired as `runAgent` wires them.
import { createEtcdStoreClient } from '@reknit/drivers';
import { ENGINE_DEFAULTS, Engine, healthOf, Journal, type PageChannel } from '@reknit/recovery';
import { RolloutExecutor, reportingExits } from '@reknit/recovery/rollout';
import type { Logger, Runtime } from '@reknit/runtime';
import { createAgentDriver, otherUrlsOf } from '../../../packages/host/src/agent/agent-driver.js';
import { BackupDuty } from '../../../packages/host/src/agent/backup/duty.js';
import { COMPONENT_RULES } from '../../../packages/host/src/agent/desired/rollout.js';
import { Specification } from '../../../packages/host/src/agent/desired/specification.js';
import { healthOptionsOf } from '../../../packages/host/src/agent/health-evidence.js';
import type { Status, StoreKind, Versions } from '../world.js';
import type { Backups } from './backups.js';
import { configOf } from './config.js';
import type { HostMachine } from './machine.js';
import { platformsOf } from './platforms.js';
import { SECRET } from './solo-member.js';
import type { ModelStore } from './store.js';

/** The default of 250 ms would make a run a fifth dearer. */
const PROBE_EVERY_MS = 1000;

export interface AgentSurroundings {
  readonly host: HostMachine;
  readonly storeKind: StoreKind;
  readonly versions: Versions;
  readonly store: ModelStore;
  readonly backups: Backups;
  readonly channel: PageChannel;
  readonly log: Logger;
  readonly onFatal: (reason: string, cause: unknown) => void;
}

export interface Agent {
  readonly engine: Engine;
  readonly rollouts: RolloutExecutor;
  readonly specification: Specification;
  /** As `reknit status`, but without its own questions to the members. */
  status(): Promise<Status>;
  /** As `reknit down`. */
  stop(): Promise<void>;
}

/** Boots the host, unless it runs. Resolves once the agent takes commands. */
export async function startAgent(surroundings: AgentSurroundings): Promise<Agent> {
  const { host, storeKind, versions, store, backups, channel, log, onFatal } = surroundings;
  const ended = new AbortController();
  const booted = host.machine.boot({ log, onFatal, onEnd: () => ended.abort() });
  const runtime: Runtime = { ...booted, processes: host.tracking(booted.processes) };
  const { clock } = runtime;
  const config = configOf(host.name, storeKind, versions);
  const machine = platformsOf(host, store, runtime);
  const client = createEtcdStoreClient(store.endpoints, { transport: machine.nodes.transport! });
  const running: { engine?: Engine; rollouts?: RolloutExecutor; duty?: BackupDuty } = {};
  const runsHere = (subject: string): boolean => running.engine?.runsHere(subject) ?? false;
  const report = () => running.engine?.hostReport();
  const journal = Journal.open(runtime, '/data/agent');
  const drivers = await createAgentDriver(config, { runtime, secret: SECRET, tls: undefined, runsHere, report, machine });
  const observer = config.observer!;
  const engine = new Engine({
    runtime,
    driver: reportingExits(drivers.driver, (subject, exit) => running.rollouts?.noteExit(subject, exit)),
    store: client,
    journal,
    observer,
    otherEndpoints: otherUrlsOf(config),
    host: host.name,
    fencingWatchdog: host.fencingWatchdog(clock),
    settings: { probeEveryMs: PROBE_EVERY_MS },
    pages: [channel],
    health: healthOptionsOf(config, { clock, fleet: drivers.gossip, backup: () => running.duty?.report() }),
    onEvent: ({ text }) => log.log('info', text),
  });
  const specification = new Specification(config, undefined);
  const { soakMs } = ENGINE_DEFAULTS.verification;
  const rollouts = new RolloutExecutor({
    runtime,
    engine,
    journal: specification,
    rules: COMPONENT_RULES,
    driver: drivers.processDriver,
    soakMs,
  });
  running.engine = engine;
  running.rollouts = rollouts;
  await engine.start();
  const launch = backups.launchAt({
    name: host.name,
    endpoints: store.endpoints,
    dial: store.dialFrom(host.name),
    ended: ended.signal,
  });
  const duty = new BackupDuty(
    { clock, log, store: client, engine, launch, agentId: observer, hasOtherAgents: true },
    storeKind === 'members' ? backups.settings : undefined,
  );
  running.duty = duty;
  return {
    engine,
    rollouts,
    specification,
    status: async () => {
      await engine.freshEvidence();
      const conditions = engine.conditions();
      const health = healthOf(conditions);
      return { health, exitCode: health === 'healthy' ? 0 : 1, conditions, backup: duty.report() ?? null };
    },
    stop: async () => {
      await engine.stopAll('operator');
      rollouts.end();
      const told = engine.stop();
      drivers.end();
      journal.close();
      await Promise.all([told, duty.end()]);
      client.close();
      host.machine.kill();
    },
  };
}
