// The declaration of a component that runs as processes. Its fields come from the schema of reknit.yaml.
import type { ComponentFields } from '@reknit/config';
import type { Action } from '@reknit/model';

export interface ProcessComponent extends Readonly<ComponentFields> {
  /** What its kind adds. It is absent if the kind has neither fields nor actions. */
  readonly kind?: { readonly settings: Readonly<Record<string, unknown>>; readonly actions: readonly Action[] };
  /** The number of its first instance on this host, if each host has instances of its own. */
  readonly firstInstance?: number;
  /** The `proxy.hold` of the program whose proxy this is. It travels with the list, so that a change costs no restart. */
  readonly holdMs?: number;
  /** The directory to which a link in `cwd` led when this was declared. */
  readonly release?: string;
  /** A process that somebody else started. It is observed and never signalled. */
  readonly observe?: { readonly pid: number };
  /** False forbids a roll-back to an earlier program of this name, because somebody has typed what to run. */
  readonly rollBack?: false;
  /** The agent has gone back to this program, because the one that was declared has failed. No file can say this. */
  readonly fallBack?: {
    /** The fields in which the failed one differed. */
    readonly fields: readonly string[];
    /** Its working directory. */
    readonly release: string;
  };
}

/** False for a unit, a container, and a process that is observed by its pid. Reknit neither starts, stops nor deploys those. */
export const isStartedByAgent = ({ observe, unit, container }: ProcessComponent): boolean =>
  (observe ?? unit ?? container) === undefined;

/** Each of these is absent unless it is declared, so that a declaration without them equals that of an older version. */
export type ProcessOptions = Pick<
  ComponentFields,
  'user' | 'group' | 'envFiles' | 'expandEnv' | 'limits' | 'hooks' | 'reload' | 'runs'
>;

export type ProcessRollout = NonNullable<ComponentFields['rollout']>;

/** A scheduled job declares no instance. This gives it the one in which its runs take place, and leaves other components as they are. */
export const asRunnable = (component: ProcessComponent): ProcessComponent =>
  component.schedule === undefined
    ? component
    : { ...component, instances: 1, firstInstance: 0, policy: { ...component.policy, oneShot: true } };
