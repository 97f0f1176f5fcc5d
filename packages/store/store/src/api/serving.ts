// Answers are built from the state in slices, so that a large one does not block the member, and never from a closed or damaged
// state.

import type { CallContext, Failure, UnaryReply } from '@reknit/grpc';
import { CorruptRecordError, type Job, type Outcome } from '@reknit/mvcc';
import { EtcdErrors, mvccFailure } from '../errors.js';
import { type ApiMember, boundGroup } from './context.js';

/** @param abandon frees what `serve` would have used up */
export function serving(member: ApiMember, reply: Pick<UnaryReply, 'fail'>, serve: () => void, abandon?: () => void): void {
  if (member.closed) {
    abandon?.();
    return reply.fail(EtcdErrors.stopped);
  }
  try {
    serve();
  } catch (error) {
    if (!(error instanceof CorruptRecordError)) throw error;
    abandon?.();
    (boundGroup(reply)?.damage ?? member.scrubber).note(error.message);
    member.runtime.log.log('error', 'a stored record is damaged; its readers are sent to another member', {
      cause: error.message,
    });
    reply.fail(EtcdErrors.damagedHere);
  }
}

/** The result of a piece of long work. */
export type Served =
  /** `more` follows `response` in the same message. */
  | { readonly ok: true; readonly response: Uint8Array; readonly more?: readonly Uint8Array[] }
  | { readonly ok: false; readonly failure: Failure };

/** A job that comes to 'later' gets no more slices, until it is served again. */
export function servingInSlices(member: ApiMember, job: Job<Served | 'later'>, context: CallContext, reply: UnaryReply): void {
  let state: 'more' | 'done' = 'more';
  const slice = (): void => {
    const served = context.open ? job.step() : undefined;
    if (!context.open) job.cancel();
    else if (served === undefined) return;
    else if (served === 'later') state = 'done';
    else if (served.ok) reply.ok(served.response, served.more);
    else reply.fail(served.failure);
    state = 'done';
  };
  const abandon = (): void => {
    job.cancel();
    state = 'done';
  };
  member.slices.add({
    step: () => {
      serving(member, reply, slice, abandon);
      return state;
    },
  });
}

/** A job of the state machine with its result encoded. */
export class EncodedJob<T> implements Job<Served> {
  readonly #job: Job<Outcome<T>>;
  readonly #encode: (value: T) => Uint8Array;

  constructor(job: Job<Outcome<T>>, encode: (value: T) => Uint8Array) {
    this.#job = job;
    this.#encode = encode;
  }

  step(): Served | undefined {
    const outcome = this.#job.step();
    if (outcome === undefined) return undefined;
    return outcome.ok ? { ok: true, response: this.#encode(outcome.value) } : { ok: false, failure: mvccFailure(outcome.error) };
  }

  cancel(): void {
    this.#job.cancel();
  }
}
