// All that a rollout knows of components, whatever their kind. Declarations pass through a rollout unchanged, so whoever
// implements these interfaces may narrow them to its own type of component.
import type { Millis } from '@reknit/base';
import type { UpstreamFile } from '@reknit/fleet';
import type { CompleteDriver, HookOutcome, Policy, ReplicationSettings } from '@reknit/model';

export interface Component {
  readonly name: string;
  readonly instances: number;
  /** The number of its first instance, if each host has instances of its own. */
  readonly firstInstance?: number;
  /** In the declaration of a whole fleet, the numbers of such instances. A host that has left leaves a gap. */
  readonly numbers?: readonly number[];
  readonly cwd?: string;
  /** The directory to which a link in `cwd` led when this was declared. */
  readonly release?: string;
  readonly policy: Policy;
  /** A scheduled job has no instances, so its changes need no steps. */
  readonly schedule?: unknown;
  /** This is present if it can read changed files without a restart. */
  readonly reload?: unknown;
  readonly rollout?: RolloutSettings | undefined;
  readonly upstreams?: readonly UpstreamFile[] | undefined;
  /** This is present if Reknit's own proxy leads to its instances. */
  readonly proxy?: unknown;
  readonly replication?: Pick<ReplicationSettings, 'peers' | 'neverPromote'> | undefined;
}

/** Only the driver knows the form of the commands and of the probe. */
export interface RolloutSettings {
  /** How long a new process may fail its probes before its step fails. */
  readonly failAfterMs?: Millis | undefined;
  /** The least time from the return of one instance to the stop of the next. */
  readonly pauseMs?: Millis | undefined;
  /** Takes an instance out of its proxy. */
  readonly drain?: unknown;
  /** Puts an instance into its proxy. */
  readonly undrain?: unknown;
  /** Asks the service through its proxy. */
  readonly probe?: unknown;
}

/** A rollout only compares `pages`, `backup` and `watch`. */
export interface Declaration {
  readonly components: readonly Component[];
  readonly pages: readonly unknown[];
  readonly backup?: object | undefined;
  readonly watch?: object | undefined;
  /** Only the declaration of a whole fleet has these. Its other fields then serve only for planning. */
  readonly shares?: readonly Share[];
}

/** Leaves out whatever else the value has, such as a revision or the shares. */
export const bare = ({ components, pages, backup, watch }: Declaration): Declaration => ({
  components,
  pages,
  ...(backup && { backup }),
  ...(watch && { watch }),
});

/** What one host of a fleet is to declare. */
export interface Share extends Declaration {
  readonly host: string;
  /** A host takes each share once. */
  readonly id: string;
  /** Nobody knew what else the host declares, so these components only replace those of the same names. */
  readonly isPartial?: true;
}

export interface ChangedField {
  /** The name as in reknit.yaml, for example `command` or `env.NODE_ENV`. It never holds a value, since values may be secrets. */
  readonly name: string;
  /**
   * A field costs a `restart` if the process got it at its start, a `reload` if a running database can take it up, and a `refresh`
   * if only the agent reads it.
   */
  readonly cost: 'restart' | 'reload' | 'refresh';
}

/** Pure functions of declarations. */
export interface ComponentRules {
  changedFields(before: Component, after: Component): readonly ChangedField[];
  subjectsOf(component: Component): readonly string[];
  /** Whether the engine's roll-back undoes a change of this field. */
  isProgramField(name: string): boolean;
}

/**
 * How the instances of a database take up changed fields.
 * - `restart`: the replicas restart, and then the primary, after a switchover.
 * - `restart-primary-first`: the primary restarts and stays the primary, because no replica can have the change before it.
 */
export type DatabaseUpdate = 'reload' | 'restart' | 'restart-primary-first';

/** The difference between one instance and a declaration. */
export interface InstanceDrift {
  readonly subject: string;
  readonly component: string;
  /** `added`: only the declaration has it. `surplus`: only the driver has it. */
  readonly presence: 'added' | 'kept' | 'surplus';
  /** The fields that it takes up only by a restart, unless `update` says otherwise. */
  readonly outdatedFields: readonly string[];
  readonly update?: DatabaseUpdate | undefined;
  /** The `config` files that have changed since it has read them. */
  readonly outdatedFiles: readonly string[];
  /** The env files that have changed since its start. No reload takes them up. */
  readonly outdatedEnvFiles: readonly string[];
  /** The port of its current or last incarnation. */
  readonly port: number | undefined;
  /** The port of its next start. */
  readonly nextPort: number | undefined;
  /** The engine has undone the declared command, and an earlier one runs in its place. */
  readonly isRolledBack: boolean;
  /**
   * It has to leave its host for another. With `placed` its placement record keeps the new host waiting for the old one. Otherwise
   * the new host starts it as soon as it declares it.
   */
  readonly move?: 'placed' | 'start-first' | 'stop-first';
}

/** These calls answer at once and change nothing. */
export interface InstanceFacts {
  /** Covers every instance that the driver holds or that these components declare. */
  drift(components: readonly Component[]): readonly InstanceDrift[];
  policy(subject: string): Policy;
  lastLines(subject: string): readonly string[];
  /** @param component by default, the declaration that its next start will run */
  whyNotStartable(subject: string, component?: Component): string | undefined;
  /** Its process is not ready, but it accepts requests, and answers them with an error or not at all. */
  isAnsweringBadly(subject: string): boolean;
}

/** A rollout starts and stops nothing through the driver: it asks the engine. */
export interface RolloutDriver
  extends InstanceFacts,
    Pick<CompleteDriver, 'subjects' | 'identify' | 'whyNotReady' | 'whyUnchecked' | 'verify'> {
  /** A running instance keeps its declaration until its next start. One that is declared no more stays until `forget`. */
  declare(components: readonly Component[]): void;
  forget(subjects: readonly string[]): void;
  /** These components have been verified as they are declared, so their last change explains no later failure. */
  noteVerified?(components: readonly string[]): void;
  hook(subject: string, hook: 'check', incident: undefined): Promise<HookOutcome>;
  /** Runs one of the commands of these settings for the instance, or asks their probe once. */
  runForRollout(subject: string, part: 'drain' | 'undrain' | 'probe', settings: RolloutSettings): Promise<HookOutcome>;
}
