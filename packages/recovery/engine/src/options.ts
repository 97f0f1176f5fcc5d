import type { ClockReading } from '@reknit/diagnosis';
import type { MoveOptions, StopGuardOptions, UpstreamsOptions } from '@reknit/fleet';
import type { PageChannel } from '@reknit/health';
import type { DeployedRelease, Driver, FencingWatchdog, Journal, StoreClient } from '@reknit/model';
import type { Asker, KillSwitchReader } from '@reknit/repair';
import type { Rollout, SchedulerPorts, VersionOfJob } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import type { EngineEvent } from './events.js';
import type { ReplicationOptions } from './roles/options.js';
import type { EngineSettings } from './settings.js';
import type { Effect, Input, State } from './supervisor/contract.js';
import type { HealthOptions } from './watch/options.js';

/** One step of one supervisor. The shapes of its input and effects are internal, and may change in any release. */
export interface StepTrace {
  readonly subject: string;
  readonly input: Input;
  readonly effects: readonly Effect[];
  /** The state after the step. */
  readonly state: State['kind'];
}

interface ScheduleOptions extends Pick<SchedulerPorts, 'directory' | 'book' | 'driver' | 'watchdogOf' | 'onRemoved'> {
  /** The clocks of the other hosts. */
  readonly clocks: () => readonly ClockReading[];
}

export interface EngineOptions {
  readonly runtime: Runtime;
  readonly driver: Driver;
  readonly store: StoreClient;
  readonly journal: Journal;
  /** This observer's name in incidents, e.g. `agent of host-a`. */
  readonly observer: string;
  /** Names this agent in the store and must stay the same across its restarts. The default is the observer's name. */
  readonly agentId?: string;
  /** The name of this machine among those on which components may run. Without it nothing moves to or from this machine. */
  readonly host?: string;
  /** The name of this machine in pages, where `host` is absent. Default: the observer's name. */
  readonly hostName?: string;
  /** Ends what must not run twice, should this agent be unable to. */
  readonly fencingWatchdog?: FencingWatchdog;
  /** The digests of declarations that this host's own supersede. It takes an instance whose last host had one of them. */
  readonly supersededDigests?: () => readonly string[];
  /** The latest rollout, whose changes the diagnosis suspects. */
  readonly rollout?: () => Rollout | undefined;
  /** Whether a rolling restart has yet to finish with this instance's component. */
  readonly isRestarting?: (subject: string) => boolean;
  /** Without this the engine cannot tell the versions of a job apart, and runs whichever is declared. */
  readonly versionOfJob?: VersionOfJob;
  /** A job is about to start. */
  readonly onJobStart?: (subject: string, asker: Asker) => void;
  /** Names the release of a subject's last start, or of its next, in its incidents. */
  readonly releaseOf?: (subject: string, start: 'last' | 'next') => DeployedRelease | undefined;
  /** With this, `host` and `health`, instances also move for a drain, a rebalance and a stop of the host. */
  readonly moves?: MoveOptions;
  /** The endpoints of the members that other agents supervise. */
  readonly otherEndpoints?: readonly string[];
  readonly killSwitch?: KillSwitchReader;
  /** The channels for paging humans. Without any, nobody is notified. */
  readonly pages?: readonly PageChannel[];
  /** With this the engine derives conditions, and opens incidents and pages for them. Without it, it knows its own subjects only. */
  readonly health?: HealthOptions;
  /** Without this no subject whose policy has `replication` is started. */
  readonly replication?: ReplicationOptions;
  /** Without this no job runs on a schedule. */
  readonly schedules?: ScheduleOptions;
  /** Without this no upstream file is written. */
  readonly upstreams?: UpstreamsOptions;
  /** Without this no stop waits for another instance. `createAgentCore` provides it. */
  readonly stopGuard?: StopGuardOptions;
  readonly settings?: Partial<EngineSettings>;
  /** It is called when the agent learns of a higher level of the cluster. */
  readonly onLevel?: (level: number) => void;
  /** With this, an error in the handling of one subject stays with that subject. Without it the error is thrown, as simulations want. */
  readonly onDefect?: (subject: string, error: unknown) => void;
  readonly onEvent?: (event: EngineEvent) => void;
  /** A hook for transcripts and debugging. It is called before the effects are carried out. */
  readonly onStep?: (trace: StepTrace) => void;
}
