// Who waits for whom among the sessions of a database.
import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import { describeSpan } from './cause-entry.js';
import type { DatabaseActivity, DatabaseSession } from './facts.js';

/** Shorter waits for a lock are a database's ordinary work. */
export const BLOCKED_MS_MIN: Millis = 1000;

export const isBlocked = ({ blockedBy, awaitsLock }: Pick<DatabaseSession, 'blockedBy' | 'awaitsLock'>): boolean =>
  blockedBy.length > 0 || awaitsLock === true;

/** A transaction that has failed has given its locks up. */
export const isInTransaction = ({ state }: DatabaseSession): boolean => state === 'active' || state === 'idle in transaction';

/** Returns the sessions that others wait for, and that wait for nobody themselves. */
export function blockersAmong(sessions: readonly DatabaseSession[]): readonly DatabaseSession[] {
  const awaited = new Set(sessions.flatMap(({ blockedBy }) => blockedBy));
  return sessions.filter((each) => awaited.has(each.id) && !isBlocked(each));
}

/** Follows the queue to the session that waits for nobody. */
export function headOfQueue(waiter: DatabaseSession, sessions: readonly DatabaseSession[]): DatabaseSession | undefined {
  const queue = new Set([waiter]);
  for (const { blockedBy } of queue) for (const each of sessions) if (blockedBy.includes(each.id)) queue.add(each);
  return [...queue].find((each) => !isBlocked(each));
}

export function describeSession({ id, client, state, stateMs, statement }: DatabaseSession, of: DatabaseActivity): Message {
  const values = { session: id, client, state, duration: describeSpan(stateMs) };
  if (statement === '') return say(of.isFromTitles ? 'evidence.session.at-least' : 'evidence.session', values);
  return say('evidence.lock-holder', { ...values, statement });
}
