// One step's dealings with the guard in fleet/stop-guard.ts. The step asks ahead, so that it can wait, or let another go first,
// before it drains anything. The command that stops the instance then passes the guard itself, which may still object.
import type { Millis } from '@reknit/base';
import type { Cover, PlannedStop } from '@reknit/fleet';
import type { SubjectStatus } from '@reknit/health';
import type { RolloutView } from './contract.js';
import { standInsFor } from './last-serving.js';
import type { Step } from './record.js';
import type { Traffic, TrafficContext } from './traffic.js';

export interface Held {
  readonly awaited: readonly string[];
  readonly waitedMs: Millis;
}

export class StepGuard {
  readonly #step: Step;
  readonly #context: TrafficContext;
  readonly #traffic: Traffic;
  #mayStop = false;
  #isCovered = false;
  #awaited: readonly string[] = [];
  #objection: readonly string[] | undefined;
  #heldSince: Millis | undefined;

  constructor(step: Step, context: TrafficContext, traffic: Traffic) {
    this.#step = step;
    this.#context = context;
    this.#traffic = traffic;
  }

  /** An answer counts until the step waits. */
  expire(): void {
    this.#mayStop = false;
  }

  /** Returns what has to be asked ahead, if anything. */
  question(view: RolloutView, own: SubjectStatus | undefined): PlannedStop | undefined {
    return this.#mayStop || this.#traffic.isDrained ? undefined : this.stop(view, own);
  }

  /** Returns undefined if nothing has to serve in the place of the instance. */
  stop(view: RolloutView, own: SubjectStatus | undefined): PlannedStop | undefined {
    const { declaration, rollout, fleet } = this.#context;
    const { subject, action, isRestoring } = this.#step;
    const { isDrained, settings } = this.#traffic;
    if (own?.state !== 'living') return undefined;
    // Without `undrain`, only its restart brings a drained instance back.
    if (isDrained && settings.undrain === undefined) return { subject, others: [] };
    const others = standInsFor(this.#step, rollout.isOfFleet ? fleet!.declaration : declaration, view.rules);
    // If a database has no primary, a replica may be all that serves.
    const isReplica = action === 'restart' && !own.isPrimary && view.instances().policy(subject).replication !== undefined;
    if (others.length === 0 && !isReplica) return undefined;
    // Without a quorum no instance of a lost host comes back, and an operator must still be able to change this host.
    const ignoresUnheard = !rollout.isOfFleet && !rollout.isCatchUp && view.status().controller === undefined;
    return {
      subject,
      others,
      ignoresUnheard,
      ...(isReplica && { isReplica, isRestoring }),
      ...(isDrained && this.#isCovered && { isDrained }),
    };
  }

  /** Returns undefined if the step may go on. @param since the time from which the step counts its age */
  answered({ awaited, isCovered }: Cover, now: Millis, since: Millis): Held | undefined {
    this.#mayStop = awaited.length === 0;
    this.#isCovered = isCovered;
    // The instance that it has waited for gets its pause too.
    if (this.#mayStop) for (const subject of this.#awaited) this.#context.backAt.set(subject, now);
    this.#awaited = awaited;
    if (this.#mayStop) return undefined;
    this.#heldSince = Math.max(this.#heldSince ?? now, since);
    return { awaited, waitedMs: now - this.#heldSince };
  }

  /** The guard has objected to the stop itself. The step has to undrain the instance before it waits. */
  objected(awaited: readonly string[]): void {
    this.#objection = awaited;
  }

  takeObjection(now: Millis, since: Millis): Held | undefined {
    const awaited = this.#objection;
    this.#objection = undefined;
    return awaited && this.answered({ awaited, isCovered: false }, now, since);
  }
}
