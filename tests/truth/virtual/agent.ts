// One process of an agent: the production engine, drivers, gossip and backup duty, wired as `runAgent` wires them.
import { createEtcdStoreClient } from '@reknit/drivers';
import { Engine, Journal, type PageChannel } from '@reknit/recovery';
import type { Logger, Runtime } from '@reknit/runtime';
import { createAgentDriver, otherUrlsOf } from '../../../packages/host/src/agent/agent-driver.js';
import { BackupDuty } from '../../../packages/host/src/agent/backup/duty.js';
import type { Status, StoreKind } from '../world.js';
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
  readonly store: ModelStore;
  readonly backups: Backups;
  readonly channel: PageChannel;
  readonly log: Logger;
}

export interface Agent {
  readonly engine: Engine;
  status(): Status;
  /** As `reknit down`. */
  stop(): Promise<void>;
}

/** Boots the host, unless it runs. Resolves once the agent takes commands. */
export async function startAgent({ host, storeKind, store, backups, channel, log }: AgentSurroundings): Promise<Agent> {
  const ended = new AbortController();
  const booted = host.machine.boot({ log, onEnd: () => ended.abort() });
  const runtime: Runtime = { ...booted, processes: host.tracking(booted.processes) };
  const { clock } = runtime;
  const config = configOf(host.name, storeKind);
  const machine = platformsOf(host, store, runtime);
  const client = createEtcdStoreClient(store.endpoints, { transport: machine.nodes.transport! });
  const running: { engine?: Engine } = {};
  const runsHere = (subject: string): boolean => running.engine?.runsHere(subject) ?? false;
  const journal = Journal.open(runtime, '/data/agent');
  const drivers = await createAgentDriver(config, { runtime, secret: SECRET, tls: undefined, runsHere, machine });
  const observer = config.observer!;
  const engine = new Engine({
    runtime,
    driver: drivers.driver,
    store: client,
    journal,
    observer,
    otherEndpoints: otherUrlsOf(config),
    host: host.name,
    fencingWatchdog: host.fencingWatchdog(clock),
    settings: { probeEveryMs: PROBE_EVERY_MS },
    pages: [channel],
    onEvent: ({ text }) => log.log('info', text),
  });
  running.engine = engine;
  await engine.start();
  const launch = backups.launchAt({
    name: host.name,
    endpoints: store.endpoints,
    dial: store.dialFrom(host.name),
    ended: ended.signal,
  });
  const duty = new BackupDuty(
    { clock, log, store: client, engine, launch, agentId: observer, hasOtherAgents: true },
    backups.settings,
  );
  return {
    engine,
    status: () => {
      const { subjects, open } = engine.status();
      const isHealthy = open.length === 0 && subjects.every(({ state }) => state === 'living' || state === 'elsewhere');
      return { health: isHealthy ? 'healthy' : 'degraded', exitCode: isHealthy ? 0 : 1, backup: duty.report() ?? null };
    },
    stop: async () => {
      await engine.stopAll('operator');
      const told = engine.stop();
      drivers.end();
      journal.close();
      await Promise.all([told, duty.end()]);
      client.close();
      host.machine.kill();
    },
  };
}
