// The configuration changes that clients have requested from this member. After a read barrier, each becomes a compare-and-set on
// the applied configuration. It is recomputed if another change came first, and answered when it is in force.
import type { Millis } from '@reknit/base';
import type { Failure } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import { Operation } from '../group/envelope.js';
import type { Group } from '../group/group.js';
import { type Change, type ClusterView, cancelledFailure, concerns, decide, type Request } from './changes.js';
import { type Configuration, encodeEntry } from './record.js';

/** Changes are rare, so a request that is overtaken this often is refused. */
const TRIES_MAX = 8;
/** Nobody makes so many changes at once by hand. */
const WAITING_MAX = 64;
/** A learner reports its progress ten times a second, so a promotion waits this long for a report that shows it in sync. */
const PROMOTION_WAIT: Millis = 500;

/** Exactly one of the two is called, once. */
export interface ChangeWaiter {
  /** @param configuration as of the change */
  done(configuration: Configuration): void;
  failed(failure: Failure): void;
}

export interface ChangeRequestsHost extends ClusterView {
  system(): Group | undefined;
  /** Returns the configuration at the last applied entry. */
  applied(): Configuration | undefined;
  now(): Millis;
}

interface Waiting {
  readonly id: string;
  readonly askedAt: Millis;
  readonly deadline: Millis;
  readonly waiter: ChangeWaiter;
}

export class ChangeRequests {
  readonly #host: ChangeRequestsHost;
  /** These requests wait for their plan to be carried out. */
  #waiting: Waiting[] = [];
  /** These promotions wait for their learner's next report. */
  readonly #promotions: { readonly request: Request; readonly waiting: Waiting }[] = [];

  constructor(host: ChangeRequestsHost) {
    this.#host = host;
  }

  request(request: Request, within: Millis, waiter: ChangeWaiter): void {
    const system = this.#host.system();
    if (system === undefined) return waiter.failed(EtcdErrors.noLeader);
    if (this.#waiting.length + this.#promotions.length >= WAITING_MAX) return waiter.failed(EtcdErrors.tooManyRequests);
    const askedAt = this.#host.now();
    system.read(
      {
        ready: () => this.#decide(request, { id: request.id, askedAt, deadline: askedAt + within, waiter }, TRIES_MAX),
        failed: (failure) => waiter.failed(failure),
      },
      within,
    );
  }

  /** @param change returns undefined if nothing is left to do */
  propose(change: (now: Configuration) => Configuration | undefined, done: (failure: Failure | undefined) => void): void {
    const now = this.#host.applied();
    const next = now && change(now);
    if (now === undefined || next === undefined) return done(undefined);
    this.#write(now, next, (taken, failure) => done(taken ? undefined : (failure ?? EtcdErrors.leaderChanged)));
  }

  /** The configuration has changed. */
  onChange(): void {
    const now = this.#host.applied();
    if (now === undefined || this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) {
      if (concerns(now.plan, each.id)) this.#waiting.push(each);
      else if (now.requests.includes(each.id)) each.waiter.done(now);
      // A member that was away so long that both lists have forgotten the request cannot tell its outcome. If a cancellation came
      // too late, the plan is in force, and asking again says so.
      else each.waiter.failed(now.cancelled?.includes(each.id) ? cancelledFailure : EtcdErrors.timeout);
    }
  }

  expire(now: Millis): void {
    for (const { request, waiting } of this.#promotions.splice(0)) this.#decide(request, waiting, TRIES_MAX);
    if (!this.#waiting.some(({ deadline }) => deadline <= now)) return;
    const late = this.#waiting.filter(({ deadline }) => deadline <= now);
    this.#waiting = this.#waiting.filter(({ deadline }) => deadline > now);
    for (const { waiter } of late) waiter.failed(EtcdErrors.timeout);
  }

  close(): void {
    const waiting = [...this.#waiting.splice(0), ...this.#promotions.splice(0).map((each) => each.waiting)];
    for (const { waiter } of waiting) waiter.failed(EtcdErrors.stopped);
  }

  #decide(request: Request, waiting: Waiting, tries: number): void {
    const now = this.#host.applied();
    if (now === undefined) return waiting.waiter.failed(EtcdErrors.noLeader);
    const decision = decide(now, request, this.#host);
    if (decision.kind === 'refused') return this.#refuse(request, waiting, decision.failure);
    if (decision.kind === 'settled') return this.#settle(now, request.change, waiting);
    this.#write(now, decision.next, (taken, failure) => {
      if (failure !== undefined) waiting.waiter.failed(failure);
      else if (taken) this.#settle(decision.next, request.change, waiting);
      else if (tries > 1) this.#decide(request, waiting, tries - 1);
      else waiting.waiter.failed(EtcdErrors.tooManyRequests);
    });
  }

  #refuse(request: Request, waiting: Waiting, failure: Failure): void {
    const isEarly = failure === EtcdErrors.learnerNotReady && this.#host.now() < waiting.askedAt + PROMOTION_WAIT;
    if (isEarly) this.#promotions.push({ request, waiting });
    else waiting.waiter.failed(failure);
  }

  #settle(now: Configuration, change: Change, waiting: Waiting): void {
    if (concerns(now.plan, waiting.id) && isAwaited(change)) this.#waiting.push(waiting);
    else waiting.waiter.done(now);
  }

  #write(now: Configuration, next: Configuration, done: (taken: boolean, failure: Failure | undefined) => void): void {
    const system = this.#host.system();
    if (system === undefined) return done(false, EtcdErrors.noLeader);
    system.write(Operation.configure, encodeEntry({ expected: now.version, next }), {
      applied: (result) => done(result.kind === 'configuration' && result.taken !== undefined, undefined),
      failed: (failure) => done(false, failure),
    });
  }
}

/** As in etcd, a change that needs a member which has yet to be started is answered once that member is announced. */
const isAwaited = ({ kind }: Change): boolean => kind !== 'add' && kind !== 'replace';
