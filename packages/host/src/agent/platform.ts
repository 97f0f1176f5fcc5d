// All that an agent needs of its machine, apart from the small files in its data directory. run-agent.ts implements it with Node.js,
// and the truth checker in virtual time.
import type { ClusterSecret } from '@reknit/base';
import type { ChannelSpec } from '@reknit/config';
import type { Instruments } from '@reknit/diagnosis';
import type { Engine } from '@reknit/engine';
import type { MachineChecks, MachineChecksOptions } from '@reknit/examine';
import type { PageChannel } from '@reknit/health';
import type { Inherit } from '@reknit/launch';
import type { NodePlatform } from '@reknit/members';
import type { Driver, FencingWatchdog, StoreClient } from '@reknit/model';
import type { Owners } from '@reknit/owners';
import type { ComponentDriver, ProcessPlatform, ReplicationDrivers } from '@reknit/programs';
import type { KillSwitchReader } from '@reknit/repair';
import type { Restarts } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import type { AgentTls } from './agent-tls.js';
import type { BackupReport } from './backup/duty.js';
import type { Launch } from './backup/term.js';
import type { Dispatch } from './commands/entry.js';
import type { DashboardListener } from './dashboard/listener.js';
import type { Specification } from './desired/specification.js';
import type { EventLog } from './event-log.js';
import type { FencingWatchdogOptions } from './fencing-watchdog.js';
import type { AgentGuards } from './guards/agent-guards.js';
import type { PrimaryRoutes } from './primary-route.js';
import type { FoundComponents } from './watch/found-components.js';

export interface AgentPlatform {
  readonly runtime: Runtime;
  readonly hostName: string;
  readonly secret: ClusterSecret;
  readonly tls?: AgentTls | undefined;
  /** It replaces the client of the configured store. The caller closes it. */
  readonly store?: StoreClient | undefined;
  /** The file in which the agent stores each new declaration. Without one it refuses to apply any. */
  readonly configFile?: string | undefined;
  /** A stop signal has reached all processes of the previous agent's service. */
  readonly afterGroupStop?: boolean;
  readonly killSwitch?: KillSwitchReader;
  readonly instruments: Instruments;
  /** Returns the variables that a program of the real machine gets. */
  readonly inherit?: Inherit;
  /** Probes a subject of any host from outside. The default is `instruments.ask`. */
  readonly askAsWitness?: Instruments['ask'];
  /** Its `transport`, if it has one, carries every call to a store. */
  readonly nodes: NodePlatform;
  /** The default is the real machine. */
  readonly processes?: ProcessPlatform;
  readonly createFencingWatchdog: (options: FencingWatchdogOptions) => FencingWatchdog;
  /** Without it the fencing watchdog counts as proven. */
  readonly guards?: AgentGuards;
  /** Without it nothing is known of the disks, the served certificates and kills for memory. */
  readonly openMachineChecks?: (options: MachineChecksOptions) => MachineChecks;
  readonly openDatabases: (processes: () => ComponentDriver) => DatabaseDrivers;
  readonly launchBackup: Launch;
  readonly channelOf: (spec: ChannelSpec) => PageChannel;
  /** The default calls the real URL. */
  readonly callHeartbeat?: () => Promise<void>;
  /** Returns what tells proxies where the primaries are. */
  readonly openRoutes?: (engine: Engine) => Pick<PrimaryRoutes, 'declare' | 'close'>;
  /** It is called once the engine has started, and before the agent takes commands. */
  readonly startServices?: (sources: ServiceSources) => Promise<AgentServices>;
}

export type DatabaseDrivers = Pick<ReplicationDrivers, 'driverOf' | 'checkDisk' | 'reload' | 'passwordsOf' | 'close'> &
  Partial<Pick<ReplicationDrivers, 'noteLevel'>>;

/** What the services may use of the agent. */
export interface ServiceSources {
  readonly engine: Engine;
  readonly driver: Driver;
  readonly store: StoreClient;
  readonly dispatch: Dispatch;
  readonly events: EventLog;
  readonly specification: Specification;
  readonly restarts: Restarts;
  readonly found: FoundComponents;
  readonly backup: () => BackupReport | undefined;
  /** Those that the driver uses. */
  readonly owners: () => Owners;
}

/** What runs beside the agent, and takes no part in its decisions. */
export interface AgentServices {
  readonly metricsUrl: string | undefined;
  readonly dashboard: DashboardListener | undefined;
  stop(): Promise<void>;
}
