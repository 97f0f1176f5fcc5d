// What an operator asks of the controller, and what the controller asks of each host. All of it travels on the authenticated
// sessions between agents, and none of it through the store.
import type { Millis } from '@reknit/base';
import type { SubjectStatus } from '@reknit/health';
import type { Declaration, InstanceDrift, Share } from '../components.js';
import type { ApplyAnswer, ApplyRequest, Input, Progress } from '../contract.js';
import type { MachineStanding } from '../machine.js';
import type { Change, FleetRecord, Stamp, Step } from '../record.js';
import type { Restraints } from '../restraint.js';

export type WantedShare<Declared extends Declaration = Declaration> = Declared & Pick<Share, 'host' | 'isPartial'>;

export interface FleetApply extends Omit<ApplyRequest, 'declaration'> {
  readonly kind: 'apply';
  readonly shares: readonly WantedShare[];
  /** Each host records where its own links point. A rollback keeps the targets that it names. */
  readonly readsLinks: boolean;
}

export type FleetRequest = FleetApply | Extract<Input, { readonly kind: 'restart' | 'cancel' }> | { readonly kind: 'read' };

export interface FleetAnswer extends Omit<ApplyAnswer, 'newPorts'> {
  /** The hosts that have answered. */
  readonly hosts: readonly Pick<HostSurvey, 'host' | 'dataDir' | 'revision' | 'changes' | 'returns'>[];
  /** The hosts that do not answer, or cannot take the revision. */
  readonly behind: readonly { readonly host: string; readonly reason: string }[];
  /** What each host is to run, as far as that is known. After `apply` it is what was asked for. */
  readonly shares: readonly WantedShare[];
  /** Each instance as the host that has it sees it. */
  readonly subjects: readonly SubjectStatus[];
}

export type HostOrder =
  /** With `check` the host also finds out whether it could run the share. */
  | {
      readonly kind: 'survey';
      readonly stamp: Stamp;
      readonly share?: Share | undefined;
      readonly check?: Pick<FleetApply, 'scope' | 'readsLinks'> | undefined;
    }
  /** With `catchesUp` the rollout has ended, and the host makes up for the steps that it has missed. */
  | { readonly kind: 'follow'; readonly record: FleetRecord; readonly catchesUp: boolean; readonly backAgoMs: Ages }
  /** Begins the current step, unless that has happened. */
  | { readonly kind: 'attempt'; readonly stamp: Stamp; readonly backAgoMs: Ages }
  /** Asks whether one of its instances serves, by a fresh probe. Any host may send this. */
  | { readonly kind: 'probe'; readonly subject: string }
  /** Answers as soon as the sequence differs from `after`, or else after a few seconds. */
  | { readonly kind: 'watch'; readonly after: number }
  | { readonly kind: 'progress'; readonly stamp: Stamp; readonly progress: Progress };

/** For how long each instance has been back from its last step. Ages need no common clock. */
export type Ages = Readonly<Record<string, Millis>>;

export interface HostAnswers {
  readonly survey: HostSurvey;
  readonly follow: { readonly refusal?: string };
  readonly attempt: object;
  readonly probe: { readonly passes: boolean };
  readonly watch: { readonly sequence: number; readonly isAttempting: boolean; readonly progress: Progress };
  readonly progress: object;
}

export interface WithdrawnRelease {
  readonly component: string;
  readonly name: string;
  readonly path: string;
  /** The release that the host runs now. */
  readonly from: { readonly name: string; readonly path: string; readonly by: string } | undefined;
  readonly withdrawn: { readonly by?: string | undefined; readonly at: number };
}

export interface HostSurvey extends Omit<MachineStanding, 'hasEnded'> {
  readonly host: string;
  readonly dataDir: string;
  /** Its own revision, which is above the fleet's after a change of this host alone. */
  readonly revision: number;
  readonly stamp: Stamp;
  /** Its copy of the fleet's record, if that is newer than the controller's. */
  readonly newer?: FleetRecord | undefined;
  /** Its latest rollout is the fleet's. */
  readonly isFollowing: boolean;
  /** The kind of a rollout of its own that is under way. */
  readonly busyWith?: 'change' | 'catch-up' | undefined;
  /** The declaration that a failure would lead back to. */
  readonly verified: Declaration;
  /** What it would declare for the share. `drift`, `changes` and `refusal` are about this. */
  readonly target: Declaration;
  readonly drift: readonly InstanceDrift[];
  readonly changes: readonly Change[];
  readonly refusal?: string | undefined;
  /** The releases in `target` that this host has withdrawn. */
  readonly returns?: readonly WithdrawnRelease[] | undefined;
  readonly subjects: readonly SubjectStatus[];
  readonly restraints: Restraints;
  readonly drained: readonly string[];
  /** The current steps of the restarts that it takes part in. */
  readonly restarting?: readonly Step[] | undefined;
  /** A controller of 0.7.0 skips the closing steps of a host without this. */
  readonly takesClosingSteps: true;
}
