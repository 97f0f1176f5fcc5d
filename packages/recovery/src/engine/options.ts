import type { Runtime } from '@reknit/runtime';
import type { Driver } from '../driver.js';
import type { Journal } from '../journal/journal.js';
import type { Leash } from '../placement/leash.js';
import type { KillSwitchReader } from '../recover/kill-switch.js';
import type { PageChannel } from '../recover/page.js';
import type { StoreClient } from '../store-client.js';
import type { EngineEvent } from './events.js';
import type { EngineSettings } from './settings.js';
import type { Effect, Input, State } from './supervisor/contract.js';

/** One step of one supervisor. The shapes of its input and effects are internal, and may change in any release. */
export interface StepTrace {
  readonly subject: string;
  readonly input: Input;
  readonly effects: readonly Effect[];
  /** The state after the step. */
  readonly state: State['kind'];
}

export interface EngineOptions {
  readonly runtime: Runtime;
  readonly driver: Driver;
  readonly store: StoreClient;
  readonly journal: Journal;
  /** This observer's name in incidents, e.g. `agent of host-a`. */
  readonly observer: string;
  /** Default: the observer's name. Names this agent in the store, the same over its lives. */
  readonly agentId?: string;
  /** The name of this machine among those on which components may run; absent: nothing moves to or from it. */
  readonly host?: string;
  /** The name of this machine in pages, where `host` is absent. Default: the observer's name. */
  readonly hostName?: string;
  /** Ends what must not run twice, should this agent be unable to. */
  readonly leash?: Leash;
  /** Where the cluster's members in the care of other agents serve. */
  readonly otherEndpoints?: readonly string[];
  readonly killSwitch?: KillSwitchReader;
  /** How humans are told; absent: they look themselves. */
  readonly pages?: readonly PageChannel[];
  readonly settings?: Partial<EngineSettings>;
  readonly onEvent?: (event: EngineEvent) => void;
  /** For transcripts and debugging. It is called before the effects are carried out. */
  readonly onStep?: (trace: StepTrace) => void;
}
