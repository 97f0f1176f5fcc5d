// Delivers pages to humans. A page is journalled before it is sent and again once it was accepted, so that it arrives at
// least once. Its key lets the receiver drop duplicates.
import type { Millis } from '@reknit/base';
import type { Runtime, Timer } from '@reknit/runtime';
import type { Page } from '../journal/entries.js';
import type { Journal } from '../journal/journal.js';

/** A way to deliver pages, such as a webhook or a command. `send` rejects if the page was not accepted. */
export interface PageChannel {
  /** The name for `why` and the log. */
  readonly name: string;
  /** Whether it also hears that what it was paged for is over. */
  readonly resolved?: boolean;
  send(page: Page): Promise<void>;
}

/** Something that a human must act on although it is no incident, such as a certificate that will expire. */
export interface Notice {
  /** What it is about. A page carries it in place of an incident's id, too. */
  readonly subject: string;
  /** It tells this notice from others about the same subject. */
  readonly key: string;
  readonly text: string;
  /** The command to type. */
  readonly next: string;
}

export interface PagerOptions {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly journal: Journal;
  /** Every page goes to all of these channels. */
  readonly channels: readonly PageChannel[];
  readonly onTold: (page: Page, text: string) => void;
}

const RETRY_FIRST_MS: Millis = 1000;
/** A human is not reached sooner by asking more often. */
const RETRY_CAP_MS: Millis = 5 * 60_000;

export class Pager {
  readonly #options: PagerOptions;
  /** The deliveries, by page and channel, of pages that another channel has not accepted yet. */
  readonly #told: Set<string> = new Set();
  #timer: Timer | undefined;
  #sending = false;
  #failures = 0;
  #ended = false;

  constructor(options: PagerOptions) {
    this.#options = options;
  }

  /** The page is durable when this returns. */
  page(page: Page): void {
    const { journal, channels } = this.#options;
    if (channels.length === 0 || this.#ended) return;
    journal.commit({ kind: 'page', page });
    this.begin();
  }

  /** Announces once the end of every paged incident that is over. The announcement is durable when this returns. */
  resolve(at: number, isOver: (page: Page) => boolean): void {
    for (const page of this.#options.journal.memory.unresolvedPages.values()) {
      if (!isOver(page)) continue;
      const { lastWords: _, incident, subject, ...rest } = page;
      const text = `resolved: ${subject} is healthy again`;
      this.page({
        ...rest,
        key: `${incident}/resolved`,
        at,
        incident,
        subject,
        text,
        next: `reknit incident ${incident}`,
        resolved: true,
      });
    }
  }

  /** Drops the undelivered pages of an incident that somebody has acknowledged. */
  forget(incident: string): void {
    const { journal } = this.#options;
    for (const { key, incident: of } of [...journal.memory.pages.values()])
      if (of === incident) journal.note({ kind: 'paged', key });
  }

  /** Starts sending, including the pages that an earlier agent did not deliver. */
  begin(): void {
    if (!this.#sending && !this.#ended) void this.#sendAll();
  }

  end(): void {
    this.#ended = true;
    this.#timer?.cancel();
  }

  async #sendAll(): Promise<void> {
    const { journal, runtime } = this.#options;
    this.#sending = true;
    this.#timer?.cancel();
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
    this.#failures = failed ? this.#failures + 1 : 0;
    if (!failed || this.#ended) return;
    const delay = Math.min(RETRY_CAP_MS, RETRY_FIRST_MS * 2 ** Math.min(this.#failures - 1, 20));
    this.#timer = runtime.clock.after(delay, () => this.begin());
  }

  /** This also finds a page that was added while others were being sent. */
  #next(tried: ReadonlySet<string>): Page | undefined {
    return [...this.#options.journal.memory.pages.values()].find(({ key }) => !tried.has(key));
  }

  /** Returns true once every channel has accepted it. */
  async #send(page: Page): Promise<boolean> {
    let all = true;
    for (const [index, channel] of this.#options.channels.entries()) {
      // Two channels may have the same name.
      const mark = `${page.key} ${index}`;
      if (this.#told.has(mark) || (page.resolved && channel.resolved !== true)) continue;
      const mayGo = !page.resolved || !this.#owesAlarm(page.incident, index);
      if (mayGo && (await this.#sendTo(channel, page))) this.#told.add(mark);
      else all = false;
    }
    if (all) for (const index of this.#options.channels.keys()) this.#told.delete(`${page.key} ${index}`);
    return all;
  }

  async #sendTo(channel: PageChannel, page: Page): Promise<boolean> {
    const { onTold } = this.#options;
    try {
      await channel.send(page);
      onTold(page, `a human was told by ${channel.name}${page.resolved ? ' that it is resolved' : ''}`);
      return true;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (this.#failures === 0) onTold(page, `${channel.name} did not take the page, it is tried again: ${reason}`);
      return false;
    }
  }

  /** The end must not overtake the alarm, which would then stay open at the other end. */
  #owesAlarm(incident: string, channel: number): boolean {
    const waiting = [...this.#options.journal.memory.pages.values()];
    return waiting.some((page) => page.incident === incident && !page.resolved && !this.#told.has(`${page.key} ${channel}`));
  }
}
