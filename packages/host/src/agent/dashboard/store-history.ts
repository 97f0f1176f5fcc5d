// Keeps the last hour of the members' load for the dashboard's charts. The agent keeps it, because a member would lose it in the
// very crash that somebody wants to look at.
import { type Millis, parseJson } from '@reknit/base';
import type { NodePlatform } from '@reknit/members';
import type { StoreClient } from '@reknit/model';
import type { Clock, Timer } from '@reknit/runtime';
import * as v from 'valibot';

const KEPT_MS: Millis = 3_600_000;
const TIMEOUT_MS: Millis = 2000;
/** A large cluster is sampled less often, so that an agent asks at most about one member a second. */
const stepFor = (members: number): Millis => Math.max(5, members) * 1000;
const CANARY = 'reknit/canary';

const LOAD = v.object({
  name: v.string(),
  bootId: v.string(),
  ...v.entriesFromList(['requests', 'applied', 'diskBytes', 'term'], v.number()),
  leads: v.boolean(),
});
type Load = v.InferOutput<typeof LOAD>;

export interface MemberSample {
  readonly name: string;
  /** It is null in the first sample of a member's process. */
  readonly requestsPerSecond: number | null;
  /** It is null if the read has failed. */
  readonly latencyMs: number | null;
  readonly lagEntries: number;
  readonly diskBytes: number;
}

/** A member that did not answer is left out. */
export interface StoreSample {
  readonly at: number;
  readonly members: readonly MemberSample[];
}

export interface StoreHistoryOptions {
  readonly clock: Clock;
  /** It is read for each sample, because the hosts of a fleet may change. */
  readonly endpoints: readonly string[];
  readonly platform: Pick<NodePlatform, 'line'>;
  readonly store: Pick<StoreClient, 'get'>;
}

export class StoreHistory {
  readonly stepMs: Millis;
  /** The oldest comes first. */
  readonly samples: StoreSample[] = [];
  readonly #options: StoreHistoryOptions;
  readonly #lines: Map<string, ReturnType<NodePlatform['line']>> = new Map();
  #last: { readonly at: Millis; readonly loads: readonly (Load | undefined)[] } = { at: 0, loads: [] };
  #timer: Timer | undefined;

  constructor(options: StoreHistoryOptions) {
    this.#options = options;
    this.stepMs = stepFor(options.endpoints.length);
    if (options.endpoints.length > 0) this.#schedule();
  }

  /** Asks the members now. A leader that is cut off may not know of its successor, so the highest term counts. */
  async findLeader(timeoutMs: Millis): Promise<string | undefined> {
    const leaders = (await this.#askAll(timeoutMs)).filter((load) => load !== undefined).filter(({ leads }) => leads);
    return leaders.sort((left, right) => right.term - left.term)[0]?.name;
  }

  end(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = this.#options.clock.after(this.stepMs, () => {
      this.#schedule();
      void this.#sample();
    });
  }

  async #sample(): Promise<void> {
    const { clock, endpoints } = this.#options;
    const [at, now, before] = [Math.round(clock.wall()), clock.now(), this.#last];
    const loads = await this.#askAll(TIMEOUT_MS);
    this.#last = { at: now, loads };
    const latencies = await Promise.all(endpoints.map((endpoint, index) => loads[index] && this.#timeRead(endpoint)));
    const furthest = Math.max(...loads.map((load) => load?.applied ?? 0));
    const members = loads.flatMap((load, index): readonly MemberSample[] => {
      if (load === undefined) return [];
      const { name, bootId, requests, applied, diskBytes } = load;
      const earlier = before.loads[index];
      const requestsPerSecond =
        earlier?.bootId === bootId ? rounded(((requests - earlier.requests) * 1000) / (now - before.at)) : null;
      return [{ name, requestsPerSecond, latencyMs: latencies[index] ?? null, lagEntries: furthest - applied, diskBytes }];
    });
    // Charts need rising times, also after the wall clock was set back.
    while ((this.samples.at(-1)?.at ?? 0) >= at) this.samples.pop();
    this.samples.push({ at, members });
    if (this.samples.length > KEPT_MS / this.stepMs) this.samples.shift();
  }

  #askAll(timeoutMs: Millis): Promise<readonly (Load | undefined)[]> {
    return Promise.all(
      this.#options.endpoints.map(async (endpoint) => {
        const line = this.#lines.getOrInsertComputed(endpoint, () => this.#options.platform.line(`${endpoint}/reknit/load`));
        const outcome = await line.get(timeoutMs).catch(() => undefined);
        const { success, output } = v.safeParse(LOAD, outcome?.kind === 'answered' ? parseJson(outcome.body) : undefined);
        return success ? output : undefined;
      }),
    );
  }

  #timeRead(endpoint: string): Promise<number | null> {
    const { clock, store } = this.#options;
    const sentAt = clock.now();
    return store.get('default', CANARY, { endpoint, timeoutMs: TIMEOUT_MS }).then(
      () => rounded(clock.now() - sentAt),
      () => null,
    );
  }
}

const rounded = (value: number): number => Math.round(value * 100) / 100;
