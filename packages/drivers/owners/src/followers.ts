// Keeps the followers of one owner up to date. The adapter says which services may have changed; this reads them together, one batch
// at a time, so that states arrive in order and a crash loop costs a bounded number of requests.
import { backOffMs, messageOf } from '@reknit/base';
import { type OutputLine, type Owner, OwnerError, type ServiceEvent, type ServiceFollower, type ServiceState } from './owner.js';

/** The events of one exit or start come within a few milliseconds. */
const GATHER_MS = 20;
const BETWEEN_READS_MS = 250;
export const RETRY: { readonly first: number; readonly max: number } = { first: 500, max: 10_000 };
/** A follower that was away for long gets only the end of what it has missed. */
const MISSED_LINES_MAX = 1000;

interface Entry {
  readonly follower: ServiceFollower;
  readonly followedAt: number;
  /** The last state that it received, as JSON, or `unknown`. */
  told?: string;
  /** New lines wait here while the missed ones are fetched. */
  waiting?: OutputLine[] | undefined;
  /** The cursors of the missed lines that may come once more as new ones. */
  fetched?: ReadonlySet<string>;
}

export interface FollowersOptions {
  readonly owner: Pick<Owner, 'read' | 'output'>;
  /** Somebody has begun or ceased to follow. */
  onDemand(): void;
  onRead?(state: ServiceState): void;
}

export const asOwnerError = (error: unknown): OwnerError =>
  error instanceof OwnerError ? error : new OwnerError('unreachable', messageOf(error));

export class Followers {
  readonly #options: FollowersOptions;
  readonly #entries: Map<string, Set<Entry>> = new Map();
  readonly #ofList: Set<() => void> = new Set();
  readonly #stale: Set<string> = new Set();
  #timer: NodeJS.Timeout | undefined;
  #failures = 0;

  constructor(options: FollowersOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0 && this.#ofList.size === 0;
  }

  get names(): readonly string[] {
    return [...this.#entries.keys()];
  }

  wantsOutput(name: string): boolean {
    return this.#of(name).some(({ follower }) => follower.onOutput !== undefined);
  }

  add(name: string, follower: ServiceFollower): () => void {
    const entry: Entry = { follower, followedAt: Date.now() };
    if (follower.after !== undefined && follower.onOutput !== undefined) entry.waiting = [];
    const entries = this.#entries.getOrInsert(name, new Set()).add(entry);
    this.#options.onDemand();
    this.refresh([name]);
    return () => {
      if (!entries.delete(entry)) return;
      if (entries.size === 0) this.#entries.delete(name);
      this.#options.onDemand();
    };
  }

  addOfList(onChange: () => void): () => void {
    const entry = (): void => onChange();
    this.#ofList.add(entry);
    this.#options.onDemand();
    return () => {
      if (this.#ofList.delete(entry)) this.#options.onDemand();
    };
  }

  /** Reads these services soon. Names that nobody follows are ignored. */
  refresh(names: readonly string[]): void {
    for (const name of names) if (this.#entries.has(name)) this.#stale.add(name);
    if (this.#stale.size > 0 && this.#timer === undefined) this.#readIn(GATHER_MS);
  }

  tellListChange(): void {
    for (const onChange of this.#ofList) onChange();
  }

  tellEvent(event: ServiceEvent): void {
    for (const { follower, followedAt } of this.#of(event.name)) if (event.at >= followedAt) follower.onEvent?.(event);
    this.refresh([event.name]);
  }

  tellOutput(name: string, lines: readonly OutputLine[]): void {
    for (const entry of this.#of(name)) {
      const fresh = lines.filter(({ at, cursor }) => at >= entry.followedAt && entry.fetched?.has(cursor) !== true);
      if (entry.waiting !== undefined) entry.waiting = [...entry.waiting, ...fresh].slice(-MISSED_LINES_MAX);
      else if (fresh.length > 0) entry.follower.onOutput?.(fresh);
    }
  }

  close(): void {
    for (const entries of this.#entries.values()) entries.clear();
    this.#entries.clear();
    this.#ofList.clear();
    this.#stale.clear();
  }

  #of(name: string): readonly Entry[] {
    return [...(this.#entries.get(name) ?? [])];
  }

  #readIn(delayMs: number): void {
    this.#timer = setTimeout(() => void this.#readStale(), delayMs).unref();
  }

  async #readStale(): Promise<void> {
    const names = [...this.#stale].filter((name) => this.#entries.has(name));
    this.#stale.clear();
    if (names.length === 0) {
      this.#timer = undefined;
      return;
    }
    const areRead = await Promise.all(names.map((name) => this.#read(name)));
    this.#failures = areRead.includes(false) ? this.#failures + 1 : 0;
    this.#readIn(this.#failures === 0 ? BETWEEN_READS_MS : backOffMs(RETRY, this.#failures - 1));
  }

  async #read(name: string): Promise<boolean> {
    const state = await this.#options.owner.read(name).catch(asOwnerError);
    const isKnown = !(state instanceof OwnerError);
    if (isKnown) this.#options.onRead?.(state);
    else this.#stale.add(name);
    const told = isKnown ? JSON.stringify(state) : 'unknown';
    for (const entry of this.#of(name)) {
      if (isKnown && entry.waiting !== undefined) await this.#catchUp(name, entry);
      if (entry.told === told || !this.#of(name).includes(entry)) continue;
      entry.told = told;
      if (isKnown) entry.follower.onState(state);
      else entry.follower.onUnknown?.(state);
    }
    return isKnown;
  }

  async #catchUp(name: string, entry: Entry): Promise<void> {
    const range = { after: entry.follower.after!, linesMax: MISSED_LINES_MAX };
    const missed = await this.#options.owner.output(name, range).catch(() => []);
    const fetched = new Set(missed.filter(({ at }) => at >= entry.followedAt).map(({ cursor }) => cursor));
    const lines = [...missed, ...entry.waiting!.filter(({ cursor }) => !fetched.has(cursor))];
    entry.fetched = fetched;
    entry.waiting = undefined;
    if (lines.length > 0 && this.#of(name).includes(entry)) entry.follower.onOutput?.(lines);
  }
}
