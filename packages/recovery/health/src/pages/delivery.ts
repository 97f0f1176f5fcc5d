// Delivers pages to humans. A page is journalled before it is sent and again once it was accepted, so that it arrives at
// least once. Its key lets the receiver drop duplicates.

import { backOffMs, type Millis } from '@reknit/base';
import type { Journal, HumanPage as Page } from '@reknit/model';
import { isFinal } from '@reknit/model';
import type { Runtime, Timer } from '@reknit/runtime';
import { describeAudience, isMeantFor, type PageFilter } from './audience.js';
import { wordLatePage } from './page-text.js';
import { retryAfterOf } from './refusal.js';

/** A way to deliver pages, such as a webhook or a command. `send` rejects if the page was not accepted. */
export interface PageChannel extends PageFilter {
  /** The name for `why` and the log. */
  readonly name: string;
  /** Whether it also hears that what it was paged for is over. By default that is an outage, a component's critical page, or a job. */
  readonly resolved?: boolean | undefined;
  /** Its service forgets alerts, so the last page of each open incident is sent again and again. */
  readonly needsRepeats?: boolean | undefined;
  send(page: Page): Promise<void>;
  /** Says what went wrong with the last page that it has accepted, such as a proxy that had to be bypassed. */
  warning?(): string | undefined;
}

export interface DeliveryOptions {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly journal: Journal;
  readonly channels: readonly PageChannel[];
  /** A job serves nobody, so its failure is what an outage is to a service. */
  readonly isJob?: (subject: string) => boolean;
  readonly onTold: (page: Page, text: string) => void;
}

const RETRY_MS = {
  first: 1000,
  /** A human is not reached sooner by asking more often. */
  max: 5 * 60_000,
};
/** While an outage lasts, its page must follow the return of a channel at once. */
const URGENT_RETRY_MS = { ...RETRY_MS, max: 20_000 };
/** Prometheus repeats its alerts as often. */
const REPEAT_EVERY_MS: Millis = 60_000;
/** A shorter delay does not make the ages in a page wrong enough to matter. */
const LATE_MS: Millis = 20_000;

const asSent = ({ lastsWhile: _, isWidening: _widens, audiences, ...page }: Page, wall: number): Page => ({
  ...page,
  ...(wall - page.at >= LATE_MS && { text: wordLatePage(page.text, wall - page.at) }),
  ...describeAudience(audiences),
});

function warningsOf(channel: PageChannel): readonly string[] {
  const warning = channel.warning?.();
  return warning === undefined ? [] : [`${channel.name} accepted its last page, but ${warning}`];
}

export class PageDelivery {
  readonly #options: DeliveryOptions;
  /** The deliveries, by page and channel, of pages that another channel has not accepted yet. */
  readonly #told: Set<string> = new Set();
  /** The channels whose service has asked for a pause, with the timer that ends it. */
  readonly #paused: Map<PageChannel, Timer> = new Map();
  #timer: Timer | undefined;
  #repeatTimer: Timer | undefined;
  #isRepeatDue = false;
  #sending = false;
  /** The latest attempt to send all waiting pages. */
  #attempt: Promise<void> = Promise.resolve();
  #refusal: string | undefined;
  #failures = 0;
  #ended = false;

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  get hasChannels(): boolean {
    return this.#options.channels.length > 0;
  }

  /** The page is durable when this returns. */
  send(page: Page): void {
    const { journal } = this.#options;
    if (this.#ended || (!this.hasChannels && !page.resolved)) return;
    journal.commit({ kind: 'page', page });
    // The channels that an earlier agent has paged may have been removed since.
    if (this.hasChannels) this.begin();
    else this.forget(page.incident);
  }

  /** True once one channel has accepted it. */
  isDelivered({ key }: Page): boolean {
    const { journal, channels } = this.#options;
    return !journal.memory.pages.has(key) || channels.some((_, index) => this.#told.has(`${key} ${index}`));
  }

  /** Drops the undelivered pages of an incident, for example because somebody has acknowledged it. */
  forget(incident: string): void {
    const { journal } = this.#options;
    for (const { key, incident: of } of [...journal.memory.pages.values()])
      if (of === incident) journal.note({ kind: 'paged', key });
  }

  /** Starts sending, including the pages that an earlier agent did not deliver. */
  begin(): void {
    if (!this.#sending && !this.#ended) this.#attempt = this.#sendAll();
  }

  /** Resolves once the pages that are being sent have been tried, or the time is over. */
  whenTried(limitMs: Millis): Promise<void> {
    if (!this.#sending) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#options.runtime.clock.after(limitMs, resolve);
      void this.#attempt.then(() => timer.cancel()).then(resolve);
    });
  }

  /** Says why a page has not been delivered. Returns undefined if none has failed. */
  #whyUndelivered(): string | undefined {
    return this.#failures > 0 && this.#next(new Set()) !== undefined ? this.#refusal : undefined;
  }

  /** Returns its part of the agent's status. */
  problems(): { readonly undeliveredPage?: string; readonly pageWarnings?: readonly string[] } {
    const undeliveredPage = this.#whyUndelivered();
    const pageWarnings = this.#options.channels.flatMap(warningsOf);
    return { ...(undeliveredPage !== undefined && { undeliveredPage }), ...(pageWarnings.length > 0 && { pageWarnings }) };
  }

  end(): void {
    this.#ended = true;
    for (const timer of [this.#timer, this.#repeatTimer, ...this.#paused.values()]) timer?.cancel();
  }

  async #sendAll(): Promise<void> {
    const { journal, runtime } = this.#options;
    this.#sending = true;
    this.#timer?.cancel();
    // Repeats take their turn here, so that none overtakes the end of its incident.
    if (this.#isRepeatDue) await this.#repeat();
    if (this.#ended) return;
    const tried = new Set<string>();
    let failed = false;
    for (let next = this.#next(tried); next !== undefined; next = this.#next(tried)) {
      tried.add(next.key);
      const told = await this.#send(next);
      if (this.#ended) return;
      if (told) journal.note({ kind: 'paged', key: next.key });
      else failed = true;
    }
    this.#sending = false;
    this.#scheduleRepeat();
    this.#failures = failed ? this.#failures + 1 : 0;
    if (!failed || this.#ended) return;
    this.#timer = runtime.clock.after(this.#retryMs(this.#failures - 1), () => this.begin());
  }

  #retryMs(earlierFailures: number): Millis {
    const { pages, unresolvedPages } = this.#options.journal.memory;
    const isUrgent = pages
      .values()
      .some(
        ({ incident, outage, audiences }) =>
          unresolvedPages.has(incident) && (outage || audiences?.at(-1)?.severity === 'critical'),
      );
    return backOffMs(isUrgent ? URGENT_RETRY_MS : RETRY_MS, earlierFailures);
  }

  /** The delivered pages of incidents and outages that are open and that nobody has acknowledged. */
  #openPages(): readonly Page[] {
    const { unresolvedPages, incidents } = this.#options.journal.memory;
    return [...unresolvedPages.values()].filter((page) => {
      const incident = incidents.get(page.incident);
      if (incident === undefined || (isFinal(incident) && !page.outage) || incident.acknowledged !== undefined) return false;
      return page.isListed !== true && this.isDelivered(page);
    });
  }

  #scheduleRepeat(): void {
    const { channels, runtime } = this.#options;
    if (!channels.some(({ needsRepeats }) => needsRepeats) || this.#openPages().length === 0) return;
    this.#repeatTimer ??= runtime.clock.after(REPEAT_EVERY_MS, () => {
      this.#repeatTimer = undefined;
      this.#isRepeatDue = true;
      this.begin();
    });
  }

  /** A channel's first failure ends its round, because new pages wait meanwhile. */
  async #repeat(): Promise<void> {
    this.#isRepeatDue = false;
    for (const channel of this.#options.channels.filter((each) => each.needsRepeats && !this.#paused.has(each))) {
      try {
        for (const page of this.#openPages())
          if (isMeantFor({ audiences: page.audiences }, channel))
            await channel.send(asSent(page, this.#options.runtime.clock.wall()));
      } catch (error) {
        this.#pause(channel, retryAfterOf(error));
      }
    }
  }

  /** Sending resumes when the pause is over, unless the back-off is longer. */
  #pause(channel: PageChannel, forMs: Millis): void {
    if (forMs === 0 || this.#ended) return;
    const outlastsBackOff = forMs >= this.#retryMs(this.#failures);
    const timer = this.#options.runtime.clock.after(forMs, () => {
      this.#paused.delete(channel);
      if (outlastsBackOff) this.begin();
    });
    this.#paused.set(channel, timer);
  }

  /** This also finds a page that was added while others were being sent. */
  #next(tried: ReadonlySet<string>): Page | undefined {
    return [...this.#options.journal.memory.pages.values()].find(({ key }) => !tried.has(key));
  }

  /** Returns true once every channel has accepted it. */
  async #send(page: Page): Promise<boolean> {
    if (page.isListed) return true;
    let all = true;
    const wasCritical = page.subject.startsWith('component/') && page.audiences?.at(-1)?.severity === 'critical';
    const isUsuallyTold = page.outage === true || wasCritical || this.#options.isJob?.(page.subject) === true;
    for (const [index, channel] of this.#options.channels.entries()) {
      // Two channels may have the same name.
      const mark = `${page.key} ${index}`;
      if (this.#told.has(mark) || !isMeantFor(page, channel) || (page.resolved && !(channel.resolved ?? isUsuallyTold))) continue;
      const mayGo = !page.resolved || !this.#owesAlarm(page.incident, channel, index);
      if (mayGo && (await this.#sendTo(channel, page))) this.#told.add(mark);
      else all = false;
    }
    if (all) for (const index of this.#options.channels.keys()) this.#told.delete(`${page.key} ${index}`);
    return all;
  }

  async #sendTo(channel: PageChannel, page: Page): Promise<boolean> {
    const { onTold, runtime } = this.#options;
    if (this.#paused.has(channel)) return false;
    try {
      await channel.send(asSent(page, runtime.clock.wall()));
      // The journal of an agent that has stopped takes no more entries.
      if (this.#ended) return true;
      onTold(page, `a page was sent through ${channel.name}${page.resolved ? ' that it is resolved' : ''}`);
      for (const warning of warningsOf(channel)) onTold(page, warning);
      return true;
    } catch (error) {
      if (this.#ended) return false;
      this.#pause(channel, retryAfterOf(error));
      const reason = error instanceof Error ? error.message : String(error);
      this.#refusal = `${channel.name} did not accept a page: ${reason}`;
      if (this.#failures === 0) onTold(page, `${channel.name} did not accept the page, retrying: ${reason}`);
      return false;
    }
  }

  /** The end must not overtake the alarm, which would then stay open at the other end. */
  #owesAlarm(incident: string, channel: PageChannel, index: number): boolean {
    const waiting = [...this.#options.journal.memory.pages.values()].filter(
      (page) => page.incident === incident && !page.resolved,
    );
    return waiting.some((page) => isMeantFor(page, channel) && !this.#told.has(`${page.key} ${index}`));
  }
}
