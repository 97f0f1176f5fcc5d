// Keeps requests away from the instance of one step, as its `rollout:` declares: it waits for the instance that was out last, drains
// this one before it stops, undrains it once it passes its probes, and asks the proxy whether the service still answers.
//
// Nothing here is durable. Every step that starts an instance undrains it, so both commands may run more than once.
import type { Millis } from '@reknit/base';
import { routesRequests } from '@reknit/fleet';
import { componentOf } from '@reknit/model';
import type { Component, RolloutSettings } from './components.js';
import type { Command, RolloutView } from './contract.js';
import { isRemoval, type Rollout, type RolloutRecord, type Step } from './record.js';

/**
 * By default nginx avoids an upstream for 10 s after a failed request, and it counts in whole seconds. If the next instance
 * stopped within that time, nginx would have none left.
 */
const PROXY_PAUSE_MS: Millis = 12_000;
/** A proxy that was just reloaded may fail a request. It does not fail this many rounds in a row. */
const BAD_ROUNDS_MAX = 3;

/** The least time from the return of one instance to the stop of the next. A proxy that is told of each change needs none. */
export function pauseOf({ rollout, policy, proxy, upstreams = [] }: Component, port: number | undefined): Millis {
  const isTold = proxy !== undefined || upstreams.some(routesRequests);
  return rollout?.pauseMs ?? (port !== undefined && policy.soakMs === undefined && !isTold ? PROXY_PAUSE_MS : 0);
}

export interface TrafficContext extends RolloutRecord {
  readonly rollout: Rollout;
  /** The time at which each instance came back from its last step, also in earlier rollouts of this agent. */
  readonly backAt: Map<string, Millis>;
}

export class Traffic {
  readonly settings: RolloutSettings;
  readonly #step: Step;
  readonly #backAt: ReadonlyMap<string, Millis>;
  readonly #siblings: readonly string[];
  /** A later step stops another instance of the component. */
  readonly #isFollowed: boolean;
  readonly #pauseMs: Millis;
  #state: 'serving' | 'drained' | 'undrained' = 'serving';
  /** The probe through the proxy, as it was before the instance was touched. */
  #before: 'unasked' | 'good' | 'bad' = 'unasked';
  #badRounds = 0;

  constructor(step: Step, { declaration, previous, rollout, backAt }: TrafficContext, view: RolloutView) {
    const { subject, isRestoring } = step;
    // The way back uses the commands of the declaration that it undoes, because those have drained the instance.
    const all = (isRestoring ? [previous, declaration] : [declaration, previous]).flatMap((each) => each?.components ?? []);
    const name = all.find((each) => view.rules.subjectsOf(each).includes(subject))?.name;
    const own: readonly Component[] = all.filter((each) => each.name === name);
    const port = view
      .instances()
      .drift(own.slice(0, 1))
      .find((each) => each.subject === subject);
    this.settings = own[0]?.rollout ?? {};
    this.#step = step;
    this.#backAt = backAt;
    // A host declares only its own instance of a database, but the steps of a fleet name the others.
    const planned = (rollout.steps ?? []).map((each) => each.subject).filter((each) => componentOf(each) === name);
    this.#siblings = [...new Set([...own.flatMap((each) => view.rules.subjectsOf(each)), ...planned])].filter(
      (each) => each !== subject,
    );
    this.#isFollowed = (rollout.steps ?? []).some(
      (each) =>
        each.outcome === undefined && ['restart', 'remove'].includes(each.action) && this.#siblings.includes(each.subject),
    );
    // Only the files of the declaration in force are kept, also on the way back.
    const { proxy, upstreams } = declaration.components.find((each) => each.name === name) ?? own[0] ?? {};
    this.#pauseMs = own[0] === undefined ? 0 : pauseOf({ ...own[0], proxy, upstreams }, port?.port ?? port?.nextPort);
  }

  /** The instance must serve for this long, so that the proxy uses it again before another one stops, or before the proxy is judged. */
  get soakMsMin(): Millis {
    const wasOut = this.#step.action === 'start' || this.#step.action === 'restart';
    return wasOut && (this.#isFollowed || this.#probesProxy) ? this.#pauseMs : 0;
  }

  get isDrained(): boolean {
    return this.#state === 'drained';
  }

  /** Returns the instance that came back too recently for this one to stop. */
  awaitedSibling(now: Millis): string | undefined {
    if (this.#step.action === 'make-room') return undefined;
    return this.#siblings.find((each) => now < (this.#backAt.get(each) ?? Number.NEGATIVE_INFINITY) + this.#pauseMs);
  }

  /** Returns the probe that has to be asked before the instance is touched, if any. */
  baseline(): Command | undefined {
    return this.#before === 'unasked' && this.#isFollowed ? this.probe() : undefined;
  }

  drain(): Command | undefined {
    return this.settings.drain === undefined || this.isDrained ? undefined : this.#command('drain');
  }

  undrain(): Command | undefined {
    const mayBeDrained = this.isDrained || (this.#state === 'serving' && ['start', 'restart'].includes(this.#step.action));
    return this.settings.undrain === undefined || !mayBeDrained ? undefined : this.#command('undrain');
  }

  /** If the service failed before, this change may be its cure. Then only the last instance is judged by it. */
  probe(): Command | undefined {
    if (!this.#probesProxy || this.#before === 'bad') return undefined;
    // A proxy takes turns among the instances, so a round has two requests for each.
    return { kind: 'probe-proxy', subject: this.#step.subject, settings: this.settings, times: 2 * (this.#siblings.length + 1) };
  }

  /** A drain that fails may have done half of its work, so it counts too. */
  ran(command: 'drain' | 'undrain'): void {
    this.#state = command === 'drain' ? 'drained' : 'undrained';
  }

  probedBefore(isGood: boolean): void {
    this.#before = isGood ? 'good' : 'bad';
  }

  /** @returns whether the step has failed */
  probedAfter(isGood: boolean): boolean {
    this.#badRounds = isGood ? 0 : this.#badRounds + 1;
    return this.#badRounds >= BAD_ROUNDS_MAX;
  }

  /** A new instance is not probed: the proxy may start after it. */
  get #probesProxy(): boolean {
    const step = this.#step;
    return this.settings.probe !== undefined && step.isRestoring !== true && step.action !== 'start' && !isRemoval(step);
  }

  #command(kind: 'drain' | 'undrain'): Command {
    return { kind, subject: this.#step.subject, settings: this.settings };
  }
}
