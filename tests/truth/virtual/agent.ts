// Reknit on one virtual host: the production agent, and the production operations that an operator types there. The small files of
// its data directory are real. The journal, the sockets and the processes are simulated.
import { readFileSync, writeFileSync } from 'node:fs';
import type { ChannelSpec } from '@reknit/config';
import type { Engine } from '@reknit/engine';
import type { PageChannel } from '@reknit/health';
import { type AgentPlatform, agentConfigPath, createAgent, parseAgentConfig, unmarkStopping } from '@reknit/host/agent';
import { askAgent, namedStartDeclaration, planUp, readLayout, readSettingsFile } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { routeOf } from '@reknit/operations/fleet';
import { runOn } from '@reknit/operations/platform';
import { stopFleet } from '@reknit/operations/stop-fleet';
import { ReplicationDrivers } from '@reknit/programs';
import type { Logger, Runtime } from '@reknit/runtime';
import { channelOf } from '../../../packages/host/src/agent/pages.js';
// The operations import this when they first read a file, which would take virtual time.
import '@reknit/host/components';
import { writeAgentConfig } from '../../../packages/operations/src/cluster/layout/agent-config.js';
import { secretPath, writeLayout } from '../../../packages/operations/src/cluster/layout/layout.js';
import type { Backups } from './backups.js';
import type { Databases } from './databases.js';
import type { HostMachine } from './machine.js';
import { platformsOf } from './platforms.js';
import type { Proxies } from './proxies.js';
import { SECRET } from './solo-member.js';
import type { Store } from './store.js';

/** The default of 250 ms would make a run a fifth dearer. */
const PROBE_EVERY_MS = 1000;

export interface InstallationOptions {
  readonly host: HostMachine;
  readonly dataDir: string;
  readonly store: Store;
  readonly databases: Databases | undefined;
  readonly proxies: Proxies;
  readonly backups: Backups;
  /** It takes the place of the declared channel's delivery. */
  readonly channel: (spec: ChannelSpec) => PageChannel;
  readonly log: Logger;
  readonly onFatal: (reason: string, cause: unknown) => void;
}

export class Installation {
  readonly #options: InstallationOptions;
  #exited: Promise<void> | undefined;
  #engine: Engine | undefined;

  constructor(options: InstallationOptions) {
    this.#options = options;
  }

  get hasAgent(): boolean {
    return this.#options.host.machine.state !== 'ended';
  }

  /** It is undefined unless an agent takes commands. */
  get engine(): Engine | undefined {
    return this.hasAgent ? this.#engine : undefined;
  }

  /** As `reknit up -f FILE`, without its checks of the real machine. It boots the host, and resolves once the agent takes commands. */
  async up(file: string): Promise<void> {
    const { host, dataDir } = this.#options;
    const read = await readSettingsFile(file);
    const plan = planUp(read, { data: dataDir, ...(read.fleet && { host: host.name }) });
    const declare = () => namedStartDeclaration(file, read, plan);
    // Outside a simulated process that question would go to the real network.
    const asksHosts = read.fleet !== undefined && read.components.some(({ replication, proxy }) => replication ?? proxy);
    if (asksHosts) host.powerOn();
    const declaration = await (asksHosts ? this.run(declare) : declare());
    if (readLayout(dataDir) === undefined) writeLayout(dataDir, plan.layout);
    writeAgentConfig(dataDir, plan.layout, { ...read, ...plan, ...declaration });
    // A single host has its secret in its data directory.
    writeFileSync(secretPath(dataDir), SECRET, { mode: 0o600 });
    unmarkStopping(dataDir);
    await this.startAgent();
  }

  /** Starts an agent with the stored configuration, as the watchdog does. It resumes an unfinished rollout. */
  async startAgent(): Promise<void> {
    const { host, dataDir, store, databases, proxies, backups, channel, log, onFatal } = this.#options;
    const ended = new AbortController();
    this.#engine = undefined;
    const booted = host.machine.boot({ log, onFatal, onEnd: () => ended.abort() });
    const runtime: Runtime = { ...booted, processes: host.tracking(booted.processes) };
    const configFile = agentConfigPath(dataDir);
    const site = { name: host.name, endpoints: store.endpoints, dial: store.dialFrom(host.name), ended: ended.signal };
    const platform: AgentPlatform = {
      ...platformsOf(host, store, runtime),
      runtime,
      hostName: host.name,
      secret: SECRET,
      configFile,
      createFencingWatchdog: ({ name }) => host.fencingWatchdog(runtime.clock, name),
      openDatabases: (processes) => databases?.open(runtime.clock, host.name, processes) ?? new ReplicationDrivers(processes),
      openRoutes: proxies.routesOf(host.name, runtime.clock, ended.signal),
      launchBackup: backups.launchAt(site),
      channelOf: (spec) => ({ ...channelOf(spec), ...channel(spec) }),
      callHeartbeat: async () => undefined,
    };
    const agent = await createAgent(
      { ...parseAgentConfig(readFileSync(configFile, 'utf8')), probeEveryMs: PROBE_EVERY_MS },
      platform,
    );
    this.#engine = agent.engine;
    this.#exited = agent.ended.then(() => host.machine.kill());
  }

  /** Sends the request of `reknit down`, and waits for the agent to exit. */
  async down(by: string): Promise<void> {
    await this.run(() => askAgent(undefined, undefined, (agent) => agent.stopAll(by)));
    await this.#exited;
  }

  /** As `reknit down --fleet`. It waits for all agents to exit. */
  async downFleet(all: Readonly<Record<string, Installation>>, by: string): Promise<void> {
    const { dataDir } = this.#options;
    const stops = await this.run(async () =>
      stopFleet({ dataDir, route: (await routeOf(dataDir, { fleet: true }))!, by, dryRun: false, tell: () => undefined }),
    );
    if (stops.some(({ outcome }) => outcome !== 'stopped')) throw new Error(`down --fleet has failed: ${JSON.stringify(stops)}`);
    await Promise.all(Object.values(all).map((each) => each.#exited));
  }

  /** Runs any operation in a process of its own on this host. Rejects with OperationError if the host is lost meanwhile. */
  async run<Result>(operation: () => Promise<Result>): Promise<Result> {
    const { host, dataDir, store } = this.#options;
    const { runtime, process } = await host.startCommand();
    const lost = new Promise<never>((_, reject) =>
      process.onEnd(() => reject(new OperationError(`host ${host.name} is lost`, 'start it again', 'unreachable'))),
    );
    const platform = {
      ...runtime,
      processes: host.tracking(runtime.processes),
      nodes: platformsOf(host, store, runtime).nodes,
      environment: { REKNIT_DATA: dataDir },
    };
    try {
      return await runOn(platform, () => Promise.race([lost, (async () => operation())()]));
    } finally {
      process.end({ code: 0, signal: undefined }, 'ended');
    }
  }
}
