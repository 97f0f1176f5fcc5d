// The one guard of every voluntary stop: the steps of a rollout, moves, ordered restarts, and repairs of an instance that still serves.
// It takes the instance out of its proxies, and then has the last word: its consent and the stop happen in the same turn.
//
//  1. The instance stays `living` until then, so an objection leaves nothing to undo but its place in the proxies.
//  2. It is marked as leaving before any other is asked, so two instances cannot each rely on the other.
//  3. Fencing, `down`, an operator's `stop` and a forced restart do not come here, and an only instance has nobody to wait for.
import { say } from '@reknit/base/codes';
import type { CompleteDriver, StateName } from '@reknit/model';
import { RequestRefused } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Cover, PlannedStop } from './serving.js';
import type { Upstreams } from './upstreams/upstreams.js';

export interface StopGuardOptions {
  /** Asks the instances of all hosts, by the rules of serving.ts. */
  coverOf(stop: PlannedStop): Promise<Cover>;
  /** Describes the stop of an instance under the declaration in force. */
  stopOf(subject: string): PlannedStop;
}

interface GuardContext {
  readonly supervisors: ReadonlyMap<
    string,
    { readonly state: { readonly kind: StateName }; readonly process: ProcessIdentity | undefined }
  >;
  readonly driver: Pick<CompleteDriver, 'state'>;
  readonly upstreams: Pick<Upstreams, 'isListed' | 'withdraw' | 'readmit' | 'whyNotWithdrawn'> | undefined;
}

export interface GuardedStop extends PlannedStop {
  /** A proxy that cannot follow forbids it too. A repair and a removal are worth the requests that this costs. */
  readonly heedsProxies?: boolean | undefined;
}

/** One of the `awaited` instances has to serve first, or a proxy would go on sending requests. */
export type Objection = { readonly awaited: readonly string[] } | { readonly stuckProxy: string };

/** The guard's objection to an order. */
export class StopRefused extends RequestRefused {
  readonly objection: Objection;

  constructor(subject: string, objection: Objection) {
    super(
      'awaited' in objection
        ? say('command.last-serving', { subject, other: objection.awaited[0]! })
        : say('command.proxy-stuck', { subject, reason: objection.stuckProxy }),
    );
    this.objection = objection;
  }
}

const NO_NEED: Cover = { awaited: [], isCovered: false };

export class StopGuard {
  readonly #context: GuardContext;
  readonly #options: StopGuardOptions | undefined;
  /** The number of stops that are being prepared, by subject. */
  readonly #leaving: Map<string, number> = new Map();

  /** @param options without them no instance is known to have others */
  constructor(context: GuardContext, options: StopGuardOptions | undefined) {
    this.#context = context;
    this.#options = options;
  }

  stopOf(subject: string): PlannedStop {
    return this.#options?.stopOf(subject) ?? { subject, others: [] };
  }

  /** Nothing may rely on such an instance, although it still serves. */
  isLeaving(subject: string): boolean {
    return this.#leaving.has(subject);
  }

  /** Tells what `pass` would find now. It permits nothing, but lets a caller order its steps, and spare a drain command. */
  async foresee(stop: PlannedStop): Promise<Cover> {
    const isListed = stop.isListed ?? this.#context.upstreams?.isListed(stop.subject);
    return (await this.#options?.coverOf({ ...stop, isListed })) ?? NO_NEED;
  }

  /** Calls `begin`, which must begin the stop before it returns, or resolves with the objection. */
  async pass(stop: GuardedStop, begin: () => void): Promise<Objection | undefined> {
    const { subject } = stop;
    const process = this.#livingProcess(subject);
    if (process === undefined) return void begin();
    this.#count(subject, 1);
    try {
      const objection = await this.#prepare({ ...stop, isListed: this.#context.upstreams?.isListed(subject) }, process);
      if (objection === undefined) begin();
      return objection;
    } finally {
      this.#count(subject, -1);
      if (!this.isLeaving(subject) && this.#livingProcess(subject) !== undefined) this.#context.upstreams?.readmit(subject);
    }
  }

  /** The last instance is not even taken out of the proxies. Taking one out may last 20 s, in which the others may fail. */
  async #prepare(stop: GuardedStop, process: ProcessIdentity): Promise<Objection | undefined> {
    const { upstreams, driver } = this.#context;
    const isGone = (): boolean => driver.state(process) === 'gone';
    const early = await this.#objectionTo(stop);
    const withdrawal = early === undefined ? upstreams?.withdraw(stop.subject, process, isGone) : undefined;
    if (withdrawal === undefined) return early;
    await withdrawal;
    return isGone() ? undefined : await this.#objectionTo(stop);
  }

  async #objectionTo(stop: GuardedStop): Promise<Objection | undefined> {
    const stuckProxy = stop.heedsProxies === true ? this.#context.upstreams?.whyNotWithdrawn(stop.subject) : undefined;
    if (stuckProxy !== undefined) return { stuckProxy };
    const { awaited } = await this.foresee(stop);
    return awaited.length === 0 ? undefined : { awaited };
  }

  #livingProcess(subject: string): ProcessIdentity | undefined {
    const supervisor = this.#context.supervisors.get(subject);
    return supervisor?.state.kind === 'living' ? supervisor.process : undefined;
  }

  #count(subject: string, change: 1 | -1): void {
    const count = (this.#leaving.get(subject) ?? 0) + change;
    if (count === 0) this.#leaving.delete(subject);
    else this.#leaving.set(subject, count);
  }
}
