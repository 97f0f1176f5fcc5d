// One Lock or Campaign call. It puts its key, waits for the keys before it, and is answered when its turn has come. If the call
// ends earlier, its key is deleted, so nobody waits behind a client that has gone.
//
// Calls of one session share a key, perhaps on several members, and a call that gives up must not delete the key of one that has
// won. So every call writes the key on arrival, and the last writer owns it. Only the owner can win or delete the key. A call
// that is not the owner when its turn comes writes the key again. If all calls give up, shared-keys.ts removes what they leave.
//
// The answer is true as of a log entry at which the key exists and none precedes it. After that the lease decides. The client
// should pass the key's create revision along as a fencing token.

import { assert } from '@reknit/base';
import { encodeLeaseGrantRequest } from '@reknit/etcd-api';
import type { CallContext, Failure, UnaryReply } from '@reknit/grpc';
import type { Caller } from '../../auth/caller.js';
import { Operation } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import type { ApiMember } from '../context.js';
import { freeId } from '../lease/lease-service.js';
import { type Finding, newestBefore, type SearchCallbacks, search } from './candidate-search.js';
import {
  candidateKey,
  changeIfCreatedAt,
  confirmed,
  deleteIfWrittenAt,
  get,
  putting,
  touching,
  unknown,
  write,
} from './inner-calls.js';
import type { OpenCalls } from './open-calls.js';
import { Predecessors } from './predecessors.js';
import type { QueuePosition, SessionWaiter } from './session-waiters.js';
import type { KeyUse, SharedKey } from './shared-keys.js';

/** etcd's TTL in seconds for a client that brings no lease. */
const SESSION_TTL = 60;

/** Exactly one of the two is called, once, unless the call is cancelled. */
export interface ContenderCallbacks {
  won(position: QueuePosition): void;
  failed(failure: Failure): void;
}

export interface ContenderOptions {
  readonly caller: Caller;
  readonly name: Uint8Array;
  /** With 0, a new lease is granted. */
  readonly lease: bigint;
  readonly value: Uint8Array;
  /** The error text for a key that is gone at the end of the wait. */
  readonly expired: string;
}

type State =
  | { readonly kind: 'entering' }
  | { readonly kind: 'searching'; readonly own: QueuePosition }
  | { readonly kind: 'waiting'; readonly own: QueuePosition; readonly predecessors: Predecessors }
  | { readonly kind: 'over' };

export class Contender implements SessionWaiter {
  readonly group: Group;
  readonly #member: ApiMember;
  readonly #open: OpenCalls;
  readonly #options: ContenderOptions;
  readonly #callbacks: ContenderCallbacks;
  #state: State = { kind: 'entering' };
  #use: KeyUse | undefined;

  constructor(member: ApiMember, group: Group, open: OpenCalls, options: ContenderOptions, callbacks: ContenderCallbacks) {
    this.group = group;
    this.#member = member;
    this.#open = open;
    this.#options = options;
    this.#callbacks = callbacks;
  }

  begin(context: CallContext, reply: UnaryReply): void {
    if (!this.#open.begin(reply)) return;
    context.onCancel(() => this.#leave());
    if (this.#options.lease === 0n) this.#grant();
    else this.#enter(this.#options.lease, 'first');
  }

  inherit({ createRevision, modRevision }: QueuePosition): boolean {
    const state = this.#state;
    if (state.kind !== 'waiting' || state.own.createRevision !== createRevision) return false;
    if (state.own.modRevision < modRevision) this.#state = { ...state, own: { ...state.own, modRevision } };
    return true;
  }

  #grant(): void {
    const id = freeId(this.group, this.#member.runtime.random);
    const request = encodeLeaseGrantRequest({ ID: id, TTL: SESSION_TTL });
    write(this.group, this.#options.caller, Operation.leaseGrant, request, {
      done: () => this.#state.kind === 'entering' && this.#enter(id, 'first'),
      failed: (failure) => this.#fail(failure),
    });
  }

  /** @param time 'once-more' keeps the value, which another call may have proclaimed meanwhile */
  #enter(lease: bigint, time: 'first' | 'once-more'): void {
    const key = candidateKey(this.#options.name, lease);
    const put = putting(key, this.#options.value, lease);
    this.#use ??= this.#useKey(key);
    const entry = this.#useKey(key);
    const outcome = {
      done: () => {
        this.#entered(key, lease, entry.shared);
        entry.end();
      },
      failed: (failure: Failure) => {
        this.#fail(failure);
        entry.end();
      },
    };
    changeIfCreatedAt(this.group, this.#options.caller, key, 0, put, outcome, time === 'first' ? put : touching(key, lease));
  }

  #useKey(key: Uint8Array): KeyUse {
    return this.#open.keys.use(this.group, key, () => this.#mayWrite);
  }

  get #mayWrite(): boolean {
    return !this.#member.closed && !this.group.closed;
  }

  #entered(key: Uint8Array, lease: bigint, shared: SharedKey): void {
    const kv = get(this.group, key);
    assert(kv !== undefined, 'a candidate stands once its entry is applied');
    shared.written(kv);
    const { createRevision, modRevision } = kv;
    const own = { key, lease, createRevision, modRevision, revision: this.group.space.revision };
    if (this.#state.kind !== 'over') this.#state = { kind: 'searching', own };
    else if (isNew(own)) return this.#withdraw(own);
    let isLate = false;
    const callbacks: SearchCallbacks = {
      wanted: () => this.#state.kind !== 'over' || !isNew(own),
      found: (predecessor) => this.#placed(own, predecessor, isLate),
      failed: (failure) => this.#fail(failure),
    };
    // A call that has given up only wants to withdraw, which it cannot once a retry owns the key.
    const isMoot = (): boolean => this.#state.kind === 'over' && get(this.group, key)?.modRevision !== modRevision;
    // At a later state the call might no longer own the key, and its owner could delete it after the win.
    search(this.#member, this.group, newestBefore(this.#options.name, createRevision), callbacks, { now: true, isMoot });
    isLate = true;
  }

  /** @param isLate the search has outlasted the turn of the call's entry, so the key may have gone without this member knowing */
  #placed(own: QueuePosition, predecessor: Finding, isLate: boolean): void {
    const isFirst = predecessor.kv === undefined;
    // If the key already existed at the head of the queue, another call of the session may have won with it.
    if (this.#state.kind === 'over') return isFirst ? undefined : this.#withdraw(own);
    if (!isFirst) return this.#wait(own, predecessor);
    if (!isLate) return this.#win(own);
    const check = (): void => {
      if (this.#state.kind === 'over') return;
      if (get(this.group, own.key)?.createRevision === own.createRevision) this.#win(own);
      else this.#enterAgain(own);
    };
    confirmed(this.group, check, (failure) => this.#fail(failure));
  }

  #wait(own: QueuePosition, predecessor: Finding): void {
    const predecessors = new Predecessors(this.#member, this.group, newestBefore(this.#options.name, own.createRevision), {
      gone: () => this.#confirm(),
      failed: (failure) => this.#fail(failure),
    });
    this.#state = { kind: 'waiting', own, predecessors };
    this.#open.waiters.add(own.key, this);
    predecessors.begin(predecessor);
  }

  /** The lease may have ended while it waited, and this member may not know it yet. */
  #confirm(): void {
    const check = (): void => {
      const state = this.#state;
      if (state.kind !== 'waiting') return;
      const { own } = state;
      const { space } = this.group;
      if (get(this.group, own.key)?.modRevision === own.modRevision) return this.#win({ ...own, revision: space.revision });
      this.#enterAgain(own);
    };
    confirmed(this.group, check, (failure) => this.#fail(failure));
  }

  #enterAgain(own: QueuePosition): void {
    if (!this.group.space.leases.has(own.lease)) return this.#fail(unknown(this.#options.expired));
    if (this.#state.kind === 'waiting') this.#open.waiters.delete(own.key, this);
    this.#state = { kind: 'entering' };
    this.#enter(own.lease, 'once-more');
  }

  #win(own: QueuePosition): void {
    this.#use?.shared.won(own.createRevision);
    this.#end();
    this.#callbacks.won(own);
  }

  #fail(failure: Failure): void {
    if (this.#state.kind === 'over') return;
    this.#leave();
    this.#callbacks.failed(failure);
  }

  #leave(): void {
    const state = this.#state;
    if (state.kind === 'over') return;
    this.#end();
    if (state.kind === 'waiting') state.predecessors.cancel();
    if (state.kind === 'waiting' || (state.kind === 'searching' && isNew(state.own))) this.#withdraw(state.own);
  }

  #end(): void {
    if (this.#state.kind === 'waiting') this.#open.waiters.delete(this.#state.own.key, this);
    this.#state = { kind: 'over' };
    this.#open.end();
    this.#use?.end();
  }

  /** If this deletion fails too, the key goes when its lease expires. */
  #withdraw(own: QueuePosition): void {
    if (this.#mayWrite && !this.#open.waiters.passOn(own, this.group)) deleteIfWrittenAt(this.group, own);
  }
}

/** This call has created the key, so no other call of its session has won with it. */
const isNew = ({ createRevision, modRevision }: QueuePosition): boolean => createRevision === modRevision;
