// A restored cluster places its keyspaces moments after its first election. Until then "no keyspace" would be a wrong answer.
import type { Millis } from '@reknit/base';
import { type CallContext, type Failure, Status } from '@reknit/grpc';
import type { ApiMember } from '../context.js';

const WAIT_MAX: Millis = 5000;
const LOOK_EVERY: Millis = 25;

const RESTORING: Failure = {
  code: Status.unavailable,
  message: 'reknit: the restored keyspaces are not placed yet; that needs all members and agents running, with this version',
};

/** Calls `then` once the keyspaces are in the table, or with a failure if that takes too long. */
export function awaitRestore(member: ApiMember, context: CallContext, then: (failure: Failure | undefined) => void): void {
  const look = (left: Millis): void => {
    if (!context.open) return;
    if (!member.shards.isRestoring) then(undefined);
    else if (left <= 0 || member.closed) then(RESTORING);
    else member.runtime.clock.after(LOOK_EVERY, () => look(left - LOOK_EVERY));
  };
  look(WAIT_MAX);
}
