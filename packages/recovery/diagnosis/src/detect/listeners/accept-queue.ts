// Finds a listener whose queue of connections stands still. The queue of a busy service may be long, but it moves.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { describeSpan } from '../../diagnose/causes/cause-entry.js';
import { type ListenerFailure, type ListenerLook, sayListener } from './listener-look.js';

/** Pauses for garbage, reloads and slow requests are over sooner. */
export const STALL_MS: Millis = 20_000;
/** Many programs listen first, and then load for a while before they accept. */
const FIRST_ACCEPT_MS: Millis = 30_000;
/** Some listeners only reserve a port, and collect what scanners leave. So without a past it takes several clients. */
const FEW = 3;
const MANY = 8;
const ARRIVED_MS: Millis = 60_000;

export interface ListenerPast {
  /** When this listener was first seen, if it has not answered since. */
  readonly untriedSince: number | undefined;
  /** It has answered clients before, in this process or an earlier one. */
  readonly hasAnswered: boolean;
  /** When it last sent anything to a client. */
  readonly sentAt: number;
}

/** Whether a connection that was waiting at the earlier look has been accepted. */
function hasQueueMoved(before: ListenerLook, look: ListenerLook): boolean {
  if (look.queued < before.queued) return true;
  const [earlier, present] = [before, look].map(({ connections }) => new Map(connections.map(({ id, state }) => [id, state])));
  // The queue of a Unix socket has no entries, so any new connection of the process must have come through it.
  if (typeof look.name === 'string') return look.connections.some(({ id }) => !earlier!.has(id));
  // One that its client has reset stays in the queue, but is no longer listed.
  const ofMissing = look.isComplete ? 'queued' : 'closed';
  return before.connections.some(({ id, state }) => state === 'queued' && (present!.get(id) ?? ofMissing) !== 'queued');
}

const waitsOf = ({ connections }: ListenerLook): readonly Millis[] =>
  connections.flatMap(({ state, receivedAgoMs }) => (state === 'queued' ? receivedAgoMs : []));

export class AcceptQueue {
  #stall: { readonly since: number; grownAt: number; hasFailed: boolean } | undefined;

  /** @param before the last look at the same listener */
  review(before: ListenerLook | undefined, look: ListenerLook, past: ListenerPast): ListenerFailure | undefined {
    const { at, queued, name } = look;
    if (queued === 0 || (before !== undefined && before.queued > 0 && hasQueueMoved(before, look))) this.#stall = undefined;
    if (queued === 0) return undefined;
    // The first of these clients may have come at any time since a look that found none.
    const since = before?.queued === 0 ? Math.max(before.at, at - Math.max(0, ...waitsOf(look))) : at;
    const stall = (this.#stall ??= { since, grownAt: 0, hasFailed: false });
    if (before !== undefined && queued > before.queued) stall.grownAt = at;
    const isLoading = past.untriedSince !== undefined && stall.since - past.untriedSince < FIRST_ACCEPT_MS;
    const isPartial = at - past.sentAt < STALL_MS / 2;
    const isEnough = (past.hasAnswered && !isPartial) || queued >= MANY || (queued >= FEW && at - stall.grownAt < ARRIVED_MS);
    stall.hasFailed ||= isEnough && at - stall.since >= (isLoading ? FIRST_ACCEPT_MS : STALL_MS);
    if (!stall.hasFailed) return undefined;
    const reason = say('clients.not-accepted', {
      listener: sayListener(name),
      count: queued,
      span: describeSpan(at - stall.since),
    });
    return { reason, manner: 'wait', since: stall.since, isPartial, isWeak: !past.hasAnswered && queued < MANY };
  }
}

/** Whether the queue is worth a second look, for a caller that has no past. */
export const hasLongQueue = (look: ListenerLook): boolean =>
  (look.abandoned ?? 0) >= FEW || (look.queued >= FEW && Math.max(0, ...waitsOf(look)) >= STALL_MS);

/** What two looks prove without a past: clients have waited for long or given up, more have come lately, and none gets in. */
export function provenStall(first: ListenerLook, second: ListenerLook): ListenerFailure | undefined {
  const { at, name, queued, abandoned, connections } = second;
  const waits = waitsOf(second);
  const isSending = connections.some(({ packetsOut, sentAgoMs }) => packetsOut > 0 && sentAgoMs < STALL_MS / 2);
  const isCurrent = queued >= MANY || Math.min(...waits) < ARRIVED_MS;
  if (!hasLongQueue(first) || hasQueueMoved(first, second) || isSending || !isCurrent) return undefined;
  const [values, longestMs] = [{ listener: sayListener(name), count: queued }, Math.max(0, ...waits)];
  const reason =
    abandoned === undefined
      ? say('clients.not-accepted', { ...values, span: describeSpan(longestMs) })
      : say('clients.left-queue', { ...values, abandoned });
  return { reason, manner: 'wait', since: at - longestMs };
}
