// Follows the listeners of one service from look to look, and says how it treats its clients. Pure.
import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { ClientEvidence } from '@reknit/model';
import { describeSpan } from '../../diagnose/causes/cause-entry.js';
import { AcceptQueue, STALL_MS } from './accept-queue.js';
import {
  type Answers,
  type Connection,
  isOwed,
  type ListenerFailure,
  type ListenerLook,
  sayListener,
  sumOfAnswers,
  wasAbandoned,
  withoutLostAnswer,
} from './listener-look.js';
import { OpenRequests } from './open-requests.js';

/** A greeting or a handshake takes fewer packets. */
const CONVERSATION_PACKETS = 8;
/** The handshakes of TLS and HTTP/2 take about this many packets each way. */
const HANDSHAKE_PACKETS = 4;
/** A listener may be missing for a moment, as during a restart. */
const REMEMBERED_MS: Millis = 3_600_000;
const LISTENERS_MAX = 32;
const SERVED_LATELY_MS: Millis = 180_000;

/** What it sends unasked, such as a heartbeat or the rest of a download, is no answer. */
function hasAnswer(each: Connection, before: Connection | undefined, sinceMs: Millis): boolean {
  if (each.isCheck || each.packetsIn === 0 || each.packetsOut <= (before?.packetsOut ?? 0) || wasAbandoned(each)) return false;
  if (before !== undefined) return each.packetsIn > before.packetsIn || isOwed(before);
  const isAnswer = each.state === 'closed' || !isOwed(each) || each.packetsOut >= CONVERSATION_PACKETS;
  return isAnswer && each.sentAgoMs <= sinceMs && each.receivedAgoMs <= sinceMs;
}

/** A connection that is kept alive carries many requests, and each takes at least a packet each way. */
function requestsOn({ packetsIn, packetsOut }: Connection, before: Connection | undefined): number {
  const exchanges = Math.min(packetsIn - (before?.packetsIn ?? 0), packetsOut - (before?.packetsOut ?? 0));
  return Math.max(1, before === undefined ? exchanges - HANDSHAKE_PACKETS : exchanges);
}

class Listener {
  answers: Answers = sumOfAnswers([]);
  last: ListenerLook | undefined;
  failure: ListenerFailure | undefined;
  servedAt = 0;
  #sentAt = 0;
  #untriedSince: number | undefined;
  /** It has failed, and has not served since. */
  #isUnproven = false;
  /** When a client last waited in its queue, or else when it was opened. */
  #queuedAt = 0;
  #queue: AcceptQueue = new AcceptQueue();
  readonly #requests: OpenRequests = new OpenRequests();

  review(seen: ListenerLook, isCallerServing: () => boolean): void {
    const { at } = seen;
    const before = this.last?.identity === seen.identity ? this.last : undefined;
    if (before === undefined) this.#noteNewListener(at);
    if (before === undefined || seen.queued > 0) this.#queuedAt = at;
    const earlier = new Map(before?.connections.map((each) => [each.id, each]));
    const connections = seen.connections.map((each) => withoutLostAnswer(each, earlier.get(each.id)));
    const look = { ...seen, connections };
    const sinceMs = Math.min(STALL_MS, at - (this.last?.at ?? at));
    const answered = connections.filter((each) => hasAnswer(each, earlier.get(each.id), sinceMs));
    const answers = answered.length;
    // The first look at a connection that is older than the watch would count its whole past.
    const count = this.last === undefined ? 0 : answered.reduce((sum, each) => sum + requestsOn(each, earlier.get(each.id)), 0);
    this.answers = { count, isComplete: look.isComplete };
    if (answers > 0 || connections.some(({ id, packetsOut }) => packetsOut > (earlier.get(id)?.packetsOut ?? packetsOut)))
      this.#sentAt = at;
    const past = { untriedSince: this.#untriedSince, hasAnswered: this.#requests.hasAnswered, sentAt: this.#sentAt };
    const ofRequests = this.#requests.review(look, answers, sinceMs);
    const ofQueue = this.#queue.review(before, look, past);
    // A Unix socket shows no answers, and a receiver of logs gives none. All that shows their recovery is a queue that moves again.
    const hasResumed = !past.hasAnswered && before !== undefined && this.failure !== undefined && !ofQueue;
    // The queue of a new Unix socket never shows a client that is served at once, so the caller in front of it is the witness.
    const isVouchedFor =
      this.#isUnproven && typeof look.name === 'string' && at - this.#queuedAt >= STALL_MS && isCallerServing();
    if (answers > 0 || hasResumed || isVouchedFor) [this.servedAt, this.#untriedSince, this.#isUnproven] = [at, undefined, false];
    this.failure = ofQueue ?? ofRequests;
    this.#isUnproven ||= this.failure !== undefined;
    this.last = look;
  }

  #noteNewListener(at: number): void {
    this.#untriedSince = at;
    this.#queue = new AcceptQueue();
    this.#requests.noteRestart();
  }
}

export class ListenerHistory {
  evidence: readonly ClientEvidence[] = [];
  /** Those between the last two looks. */
  answers: Answers = sumOfAnswers([]);
  readonly #listeners: Map<ListenerLook['name'], Listener> = new Map();
  /** The listener whose failure was given last, until it serves again. The answers of another one do not end that. */
  #failed: { readonly listener: Listener; readonly at: number } | undefined;

  /**
   * @param looks one for each listener that the service has now, all of the same moment
   * @param isCallerServing whether a service that calls this one serves its own clients now
   */
  review(looks: readonly ListenerLook[], at: number, isCallerServing: () => boolean = () => false): void {
    for (const [name, { last }] of this.#listeners) if (at - (last?.at ?? 0) > REMEMBERED_MS) this.#listeners.delete(name);
    const present = looks.flatMap((look) => {
      if (!this.#listeners.has(look.name) && this.#listeners.size < LISTENERS_MAX) this.#listeners.set(look.name, new Listener());
      this.#listeners.get(look.name)?.review(look, isCallerServing);
      return this.#listeners.get(look.name) ?? [];
    });
    this.answers = sumOfAnswers(present.map(({ answers }) => answers));
    const servedAt = Math.max(0, ...present.map((each) => each.servedAt));
    const failing = present.filter(({ failure }) => failure && !(failure.isWeak && at - servedAt < SERVED_LATELY_MS));
    const [listener] = failing.toSorted((a, b) => Number(a.failure?.isPartial ?? 0) - Number(b.failure?.isPartial ?? 0));
    if (listener?.failure !== undefined) {
      const { reason, manner, since, isPartial } = listener.failure;
      const treatment = isPartial || at - servedAt < STALL_MS / 2 ? 'fails-some' : 'fails-all';
      this.evidence = [{ source: 'sockets', treatment, reason, manner, since, at }];
      this.#failed = { listener, at };
      return;
    }
    const failed = this.#failed;
    if (failed !== undefined && (failed.listener.servedAt > failed.at || at - failed.at > REMEMBERED_MS))
      this.#failed = undefined;
    if (this.#failed === undefined)
      this.evidence = servedAt === 0 ? [] : [{ source: 'sockets', treatment: 'serves', at: servedAt }];
  }
}

/** What one look shows, and may be quite in order. A request that has waited for less is not worth a word. */
export function waitingAt({ name, queued, connections }: ListenerLook): Message | undefined {
  const listener = sayListener(name);
  const waits = connections.flatMap((each) => (each.state === 'open' && isOwed(each) ? each.receivedAgoMs : []));
  const long = waits.filter((ms) => ms >= STALL_MS / 2);
  if (queued > 1) return say('clients.queued', { listener, count: queued });
  return long.length === 0
    ? undefined
    : say('clients.waiting', { listener, count: long.length, span: describeSpan(Math.max(...long)) });
}
