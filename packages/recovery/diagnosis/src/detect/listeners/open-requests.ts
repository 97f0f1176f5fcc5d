// Finds a listener that takes connections, and answers no request on them. One look cannot tell that from long polls, WebSockets or
// a blocking read of a queue. Its own past can: it counts what stays unanswered while it answers others.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { describeSpan } from '../../diagnose/causes/cause-entry.js';
import { STALL_MS } from './accept-queue.js';
import { isOwed, type ListenerFailure, type ListenerLook, PATIENCE_MS, sayListener, wasAbandoned } from './listener-look.js';

/** A request counts as waiting from this age on. */
const WAIT_MS: Millis = 2000;
/** The requests of this span count. */
const WINDOW_MS: Millis = 45_000;
/** It takes less to see a steady stream of answers end than to judge a service that was idle, where a scanner may be the only client. */
const NEEDED = { afterSteady: { count: 4, ms: STALL_MS }, otherwise: { count: 10, ms: 30_000 } } as const;
/** Clients that connect at one moment, as a pool or the polls of a page do, show in fewer looks. */
const LOOKS_MIN = 3;
/** A poll is taken to be renewed at most this often, unless it was seen to be. */
const POLL_MS: Millis = 15_000;
const ANSWERS_MIN = 3;
/** What is usual fades by half within about this many looks with answers. */
const FADING = 0.995;
const RECENT_LOOKS = 12;

/** The requests that one look has found unanswered for the first time. */
interface Batch {
  readonly at: number;
  readonly since: number;
  readonly count: number;
}

interface Silence {
  readonly since: number;
  readonly isAfterSteady: boolean;
  batches: readonly Batch[];
  /** Over its whole length: the requests, those that have ended, and of these the ones that had not waited. */
  count: number;
  ended: number;
  dropped: number;
  hasFailed: boolean;
}

export class OpenRequests {
  #answers = 0;
  /** The last looks with answers. */
  #recent: readonly { readonly at: number; readonly waiting: number }[] = [];
  /** The most requests that have waited beside answers before those looks. */
  #mostWaiting = 0;
  #usual = { abandoned: 0, ms: 0 };
  /** The requests that need no counting: others were answered after them, or they have been counted. */
  #known: ReadonlySet<number> = new Set();
  /** Since when each connection has had unread bytes. Infinity means that it was left so while others were served. */
  #unread: ReadonlyMap<number, number> = new Map();
  #silence: Silence | undefined;

  get hasAnswered(): boolean {
    return this.#answers >= ANSWERS_MIN;
  }

  /** A new process has the habits of the last one, but not its failure. */
  noteRestart(): void {
    this.#silence = undefined;
  }

  /** @param answers how many requests it has answered in the `sinceMs` before this look */
  review(look: ListenerLook, answers: number, sinceMs: Millis): ListenerFailure | undefined {
    const unread = look.connections.filter((each) => each.state === 'open' && each.unread > 0 && !each.isCheck);
    const sinceOf = (id: number): number =>
      answers > 0 && this.#unread.has(id) ? Number.POSITIVE_INFINITY : (this.#unread.get(id) ?? look.at);
    this.#unread = new Map(unread.map(({ id }) => [id, sinceOf(id)]));
    if (answers > 0) return this.#noteAnswers(look, answers, sinceMs);
    this.#noteSilence(look);
    return this.hasAnswered ? (this.#unreadFailure(look) ?? this.#silentFailure(look)) : undefined;
  }

  #noteAnswers({ at, connections }: ListenerLook, answers: number, sinceMs: Millis): undefined {
    const requests = connections.filter((each) => !each.isCheck && isOwed(each));
    const waiting = requests.filter(({ state, receivedAgoMs }) => state === 'open' && receivedAgoMs >= WAIT_MS);
    const silence = this.#silence;
    this.#answers += answers;
    this.#known = new Set(waiting.map(({ id }) => id));
    this.#silence = undefined;
    // What an outage has left behind is no habit.
    if (silence?.hasFailed) return undefined;
    const [oldest] = this.#recent.length < RECENT_LOOKS ? [] : this.#recent;
    this.#mostWaiting = Math.max(this.#mostWaiting * FADING, Math.min(oldest?.waiting ?? 0, this.#medianWaiting));
    this.#recent = [...this.#recent.slice(1 - RECENT_LOOKS), { at, waiting: waiting.length }];
    this.#usual = {
      abandoned: this.#usual.abandoned * FADING + requests.filter(wasAbandoned).length,
      ms: this.#usual.ms * FADING + sinceMs,
    };
    return undefined;
  }

  /** The requests that pile up while a pool runs dry must not make the hang that follows look usual. */
  get #medianWaiting(): number {
    const counts = this.#recent.map(({ waiting }) => waiting).sort((a, b) => a - b);
    return counts[Math.floor((counts.length - 1) / 2)] ?? 0;
  }

  #noteSilence({ at, connections }: ListenerLook): void {
    const requests = connections.filter(
      (each) => !each.isCheck && (wasAbandoned(each) || (each.state === 'open' && isOwed(each) && each.receivedAgoMs >= WAIT_MS)),
    );
    const fresh = requests.filter(({ id }) => !this.#known.has(id));
    this.#known = new Set(requests.flatMap(({ id, state }) => (state === 'open' ? id : [])));
    const batches = (this.#silence?.batches ?? []).filter((each) => at - each.at < WINDOW_MS);
    if (batches.length === 0 && !this.#silence?.hasFailed) this.#silence = undefined;
    if (this.#silence === undefined && fresh.length === 0) return;
    const answeredAt = this.#recent.at(-1)?.at ?? 0;
    const since = Math.max(answeredAt, at - Math.max(0, ...fresh.map(({ receivedAgoMs }) => receivedAgoMs)));
    const isAfterSteady = this.#recent.filter((each) => since - each.at < STALL_MS).length >= 2;
    const silence = (this.#silence ??= { since, isAfterSteady, batches, count: 0, ended: 0, dropped: 0, hasFailed: false });
    const ended = requests.filter(({ state }) => state === 'closed');
    silence.batches = fresh.length === 0 ? batches : [...batches, { at, since, count: fresh.length }];
    silence.count += fresh.length;
    silence.ended += ended.length;
    silence.dropped += ended.filter(({ receivedAgoMs }) => receivedAgoMs < PATIENCE_MS).length;
  }

  /** A connection of a pool that has often been answered is enough, because one client may send everything through it. */
  #unreadFailure({ at, name, connections }: ListenerLook): ListenerFailure | undefined {
    const onsets = [...this.#unread.values()];
    const stuck = connections.filter(({ id }) => at - (this.#unread.get(id) ?? at) >= STALL_MS);
    const isPooled = stuck.some(({ packetsOut }) => packetsOut >= ANSWERS_MIN);
    const isHabit = onsets.filter((since) => since === Number.POSITIVE_INFINITY).length * 2 >= stuck.length;
    const since = Math.min(...onsets);
    // It may leave the last words of a client unread for good, so they must have come in the midst of its work.
    const wasAtWork = this.#recent.filter((each) => Math.abs(since - each.at) < STALL_MS).length >= 2;
    if (isHabit || !(stuck.length >= NEEDED.otherwise.count || (wasAtWork && (isPooled || stuck.length >= LOOKS_MIN))))
      return undefined;
    const values = { listener: sayListener(name), count: stuck.length, span: describeSpan(at - since) };
    return { reason: say('clients.unread', values), manner: 'wait', since };
  }

  /** It is no longer given once no new request comes. The judge then says that no client has been served since. */
  #silentFailure({ at, name, isComplete }: ListenerLook): ListenerFailure | undefined {
    const silence = this.#silence;
    if (silence?.batches.at(-1)?.at !== at) return undefined;
    const { batches, since, isAfterSteady, count, ended, dropped } = silence;
    const haveGivenUp = ended >= LOOKS_MIN;
    const needed = isAfterSteady && isComplete && haveGivenUp ? NEEDED.afterSteady : NEEDED.otherwise;
    const spanMs = at - batches[0]!.since;
    const polls = Math.max(this.#mostWaiting, this.#medianWaiting) * (1 + spanMs / POLL_MS);
    const usual = Math.max(polls, (2 * spanMs * this.#usual.abandoned) / Math.max(1, this.#usual.ms));
    const recent = batches.reduce((sum, each) => sum + each.count, 0);
    silence.hasFailed ||= batches.length >= LOOKS_MIN && at - since >= needed.ms && recent >= needed.count + usual;
    if (!silence.hasFailed) return undefined;
    const values = { listener: sayListener(name), count, span: describeSpan(at - since) };
    if (2 * dropped > count) return { reason: say('clients.turned-away', values), manner: 'turned-away', since };
    return { reason: say(haveGivenUp ? 'clients.gave-up' : 'clients.unanswered', values), manner: 'wait', since };
  }
}
