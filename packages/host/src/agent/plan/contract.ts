// What is asked of the planner, and what it answers. Both travel to the command and to the dashboard, so a plan holds no declaration.
import type { Said } from '@reknit/base/codes';
import type { ProcessComponent } from '@reknit/kinds';
import type { Change, FleetAnswer, Rollout, Step } from '@reknit/rollout';
import type { Withdrawal } from '../desired/releases.js';
import type { ChangedSetting } from './settings.js';
import type { Share } from './shares.js';

export type WantedChange =
  /** `declared` has the components of all hosts. With `mayMoveData` the caller answers for the instances that leave a host. */
  | {
      readonly kind: 'apply';
      readonly shares: readonly Share[];
      readonly declared: readonly ProcessComponent[];
      readonly mayMoveData: boolean;
    }
  /** Changes the settings of a watch, and touches no instance. */
  | { readonly kind: 'configure'; readonly shares: readonly Share[]; readonly basedOn: number }
  | { readonly kind: 'scale'; readonly name: string; readonly instances: number }
  /** Without a revision it goes to the last one that differs. */
  | { readonly kind: 'rollback'; readonly revision?: number | undefined };

export interface PlanRequest {
  readonly change: WantedChange;
  readonly by: string;
  /** Changes all hosts in one revision. */
  readonly fleet?: boolean | undefined;
  /** The databases that may be removed, or give up what does not replicate. If no component stays, it has to name all. */
  readonly confirm?: readonly string[] | undefined;
  /** A file may return to a release that somebody has rolled back. */
  readonly yes?: boolean | undefined;
  /** That of the plan which somebody has confirmed. Any other plan is refused. */
  readonly fingerprint?: string | undefined;
}

export interface PlanRefusal extends Said {
  /** A flag lifts an `unconfirmed` refusal. One that is `not-now` lies in the state of the hosts, such as a pause. */
  readonly kind: 'invalid' | 'impossible' | 'unconfirmed' | 'not-now';
}

/** What a check has found. It is a warning unless it has a kind. */
export type Finding = Said | PlanRefusal;

export const refusal = (kind: PlanRefusal['kind'], reason: Said): PlanRefusal => ({ ...reason, kind });
export const isRefusal = (finding: object): finding is PlanRefusal => 'kind' in finding;

export interface PlannedRelease {
  readonly component: string;
  readonly name: string;
  readonly path: string;
  /** The release that runs now, which may be the same. It is absent for a new component. */
  readonly from?: { readonly name: string; readonly path: string; readonly by: string } | undefined;
  readonly withdrawn?: Withdrawal | undefined;
}

export interface ChangePlan extends Pick<FleetAnswer, 'revision' | 'hosts' | 'behind'> {
  /** It is absent unless the change has begun. */
  readonly rollout?: Rollout | undefined;
  /** The revision that a rollback returns to. */
  readonly returnsTo?: number | undefined;
  readonly changes: readonly Change[];
  readonly settings: readonly ChangedSetting[];
  /** The releases of the components that change. */
  readonly releases: readonly PlannedRelease[];
  /** They are unknown while an agent of 0.7.0 orders them. */
  readonly steps?: readonly Step[] | undefined;
  readonly warnings: readonly Said[];
  /** With any of these, nothing is changed. */
  readonly refusals: readonly PlanRefusal[];
  readonly fingerprint: string;
}

/** The declaration that a change leads to. */
export interface Target {
  readonly shares: readonly Share[];
  /** The components of all hosts, unless the change can remove none. */
  readonly declared?: readonly ProcessComponent[];
  /** The revision that a rollback returns to. */
  readonly earlier?: number;
  readonly findings?: readonly Finding[];
}
