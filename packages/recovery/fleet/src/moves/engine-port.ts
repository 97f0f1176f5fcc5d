// What a move asks of the engine. `HostContext` and `Supervisor` document the members.
import type { Millis } from '@reknit/base';
import type { Notice } from '@reknit/health';
import type { CompleteDriver, Journal, Policy, StateName, StoreClient, SubjectMemory } from '@reknit/model';
import type { HostView, Restraints } from '@reknit/repair';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import type { PlacementControl } from '../placement/placement-control.js';
import type { StopGuard } from '../stop-guard.js';
import type { Upstreams } from '../upstreams/upstreams.js';

export interface SupervisorView {
  readonly state: { readonly kind: StateName };
  readonly process: ProcessIdentity | undefined;
  readonly restarts: number;
  readonly refusal: string | undefined;
  readonly hasEnded: boolean;
}

export interface MoveContext {
  readonly runtime: Runtime;
  readonly driver: CompleteDriver;
  readonly store: StoreClient;
  readonly journal: Journal;
  readonly settings: {
    readonly probeTimeoutMs: Millis;
    readonly readyTimeoutMs: Millis;
    readonly verification: { readonly soakMs: Millis };
  };
  readonly supervisors: ReadonlyMap<string, SupervisorView>;
  readonly restraints: Restraints;
  readonly places: PlacementControl;
  readonly stopGuard: StopGuard;
  readonly upstreams: Upstreams | undefined;
  readonly hasEnded: boolean;
  stamp(): number;
  recall(subject: string): SubjectMemory;
  policy(subject: string): Policy;
  role(subject: string): { readonly servesStore: boolean };
  isPlannedDown(subject: string): boolean;
}

export interface EnginePort {
  readonly context: MoveContext;
  readonly reporter: {
    tell(subject: string | undefined, text: string): void;
    notify(notice: Notice): void;
  };
  /** Tells the supervisor to stop its instance in order, and to leave it to another host. */
  readonly leave: (subject: string, reason: string) => void;
  /** The restraints of the whole agent, as `whyNot` takes them. */
  readonly agentView: () => HostView;
  readonly missingDependencies: (subject: string) => readonly string[];
}
