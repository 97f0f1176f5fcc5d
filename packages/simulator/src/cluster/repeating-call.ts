// This file imitates a unary call of etcd's Go client. It tells the server how much time is left, and sends the request again
// after any answer that it takes to mean "nothing was done". If a member gives such an answer wrongly, a write is applied twice.
import type { Millis } from '@reknit/base';
import { type Failure, Status } from '@reknit/grpc';
import type { Prng, World } from '@reknit/runtime/simulated';
import type { SimulatedMember } from './simulated-member.js';

const BACKOFF_MS: Millis = 25;
const NEVER_SENT: ReadonlySet<string> = new Set(['there is no address available', 'there is no connection available']);
const LEARNERS_REFUSAL = 'etcdserver: rpc not supported for learner';

/** Whether etcd's Go client (3.6) sends a write again after this answer, while its own time is not up. */
export function etcdRepeatsWrite(
  { code, message }: { readonly code: number; readonly message: string },
  endpoints: number,
): boolean {
  if (code === Status.deadlineExceeded || code === Status.canceled) return true;
  return (code === Status.unavailable && NEVER_SENT.has(message)) || (message === LEARNERS_REFUSAL && endpoints > 1);
}

export interface Caller {
  readonly world: World;
  readonly prng: Prng;
  /** A repeated request may go to any of these members. */
  readonly members: readonly SimulatedMember[];
  readonly keyspace: string;
}

export interface RepeatedRequest {
  /** This member gets the first attempt. */
  readonly member: SimulatedMember;
  readonly path: string;
  readonly message: Uint8Array;
  /** The timeout covers all attempts together. */
  readonly timeout: Millis;
}

export type CallResult = Uint8Array | Failure | 'connection refused' | 'connection reset' | 'no answer in time';

/** Calls back once, and returns a function that cancels the call. A cancelled call does not call back. */
export function repeatingCall(caller: Caller, request: RepeatedRequest, done: (result: CallResult) => void): () => void {
  const { world, prng, members, keyspace } = caller;
  const deadline = world.now + request.timeout;
  let open = true;
  let cancelAttempt: (() => void) | undefined;
  const travel = (arrive: () => void): void => world.after(0.05 + prng.tail(0.1), arrive);
  const cancel = (): void => {
    if (open) travel(() => cancelAttempt?.());
    open = false;
  };
  const receive = (result: CallResult): void => {
    if (!open) return;
    if (isFailure(result) && etcdRepeatsWrite(result, members.length)) {
      return world.after(BACKOFF_MS, () => open && attempt(members[prng.below(members.length)]!));
    }
    open = false;
    done(result);
  };
  const answer = (result: CallResult): void => travel(() => receive(result));
  const attempt = (member: SimulatedMember): void => {
    const left = deadline - world.now;
    travel(() => {
      cancelAttempt = member.call(request.path, request.message, keyspace, answer, () => answer('connection reset'), left);
      if (cancelAttempt === undefined) answer('connection refused');
    });
  };
  world.after(request.timeout, () => {
    if (!open) return;
    cancel();
    done('no answer in time');
  });
  attempt(request.member);
  return cancel;
}

const isFailure = (result: CallResult): result is Failure => typeof result === 'object' && !(result instanceof Uint8Array);
