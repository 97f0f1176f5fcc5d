// Compares what a database server says of itself with what its probe declares.
import { type Message, say } from '@reknit/base/codes';
import type { Login } from '@reknit/diagnosis';
import { describeSpan } from '@reknit/diagnosis/causes';
import type { ServerState } from './contract.js';

type Expected = Pick<Login, 'role' | 'replicas' | 'maxLagMs' | 'user'>;

/** Returns what is wrong, the gravest first. A restart cures none of it. */
export function troublesOf(state: ServerState, expected: Expected): readonly Message[] {
  const { isReplica, interruption, lagMs = 0, replicas, missingGrant, missingRules } = state;
  const { role, maxLagMs = Number.POSITIVE_INFINITY, user } = expected;
  // A server that was promoted keeps the settings of its stopped replication.
  const isInterrupted = interruption !== undefined && !(role === 'primary' && interruption.isOnRequest);
  const lacksReplicas = replicas !== undefined && replicas < (expected.replicas ?? 0);
  return [
    refusalIn(state, expected),
    role === 'replica' && isReplica === false && say('login.no-replica'),
    isInterrupted && say('login.replication-broken', { reason: interruption.reason }),
    !isInterrupted && lagMs > maxLagMs && say('login.lag', { lag: describeSpan(lagMs), limit: describeSpan(maxLagMs) }),
    lacksReplicas && say('login.few-replicas', { count: replicas, expected: expected.replicas }),
    missingGrant !== undefined && say('login.no-privilege', { user, statement: missingGrant }),
    missingRules !== undefined && say('login.no-rules', { user, rules: missingRules }),
  ].filter((each) => each !== undefined && each !== false);
}

function refusalIn({ isReplica, isReadOnly, refusal }: ServerState, { role }: Expected): Message | undefined {
  const takesWrites = role === 'primary' || (role === undefined && isReplica === false);
  const isExcused = isReadOnly && !takesWrites;
  return refusal === undefined || isExcused ? undefined : say('login.refuses-writes', { reason: refusal });
}
