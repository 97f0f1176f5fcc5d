// Looks for the units and containers of the machine while the declaration has `watch`: a service that appears is added, and one that
// no longer exists is removed. It runs in the agent, because a second Node.js process would take half as much memory again.
import { backOffMs, type Millis, messageOf } from '@reknit/base';
import { discovers } from '@reknit/config';
import { discover } from '@reknit/owners';
import type { Runtime, Timer } from '@reknit/runtime';
import type { ServiceSources } from '../platform.js';

/** A server listens only some time after its start. So a change is followed by looks at growing distances. */
const LOOK_AGAIN = { first: 2000, max: 300_000 };
/** The agent takes commands after this time, even if an owner has not answered yet. */
const FIRST_LOOK_WITHIN_MS: Millis = 5000;

type Sources = Pick<ServiceSources, 'found' | 'specification' | 'owners'>;

export class Discovery {
  readonly #runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly #sources: Sources;
  /** It is undefined while nothing asks for the watch. */
  #unfollow: readonly (() => void)[] | undefined;
  #timer: Timer | undefined;
  #dueAt: Millis = Number.POSITIVE_INFINITY;
  #quietLooks = 0;
  #isLooking = false;
  #hasEnded = false;

  constructor(runtime: Pick<Runtime, 'clock' | 'log'>, sources: Sources) {
    this.#runtime = runtime;
    this.#sources = sources;
  }

  /** Resolves once the first answers of the agent will have the services. */
  async begin(): Promise<void> {
    const isKnown = this.#sources.found.services.length > 0;
    const look = this.#followDeclaration();
    void this.#followChanges();
    if (look === undefined || isKnown) return;
    const { promise: timeout, resolve } = Promise.withResolvers<void>();
    const timer = this.#runtime.clock.after(FIRST_LOOK_WITHIN_MS, resolve);
    await Promise.race([look, timeout]);
    timer.cancel();
  }

  end(): void {
    this.#hasEnded = true;
    this.#pause();
  }

  async #followChanges(): Promise<void> {
    const { specification } = this.#sources;
    for (let { sequence } = specification.report; !this.#hasEnded; { sequence } = await specification.reportAfter(sequence))
      void this.#followDeclaration();
  }

  /** Returns the first look, if the watch begins now. */
  #followDeclaration(): Promise<void> | undefined {
    if (!discovers(this.#sources.specification.declaration.watch)) return void this.#pause();
    if (this.#unfollow !== undefined) return undefined;
    this.#unfollow = Object.values(this.#sources.owners()).map((owner) =>
      owner.followList(() => {
        this.#quietLooks = 0;
        this.#lookLater();
      }),
    );
    this.#quietLooks = -1;
    return this.#isLooking ? undefined : this.#look();
  }

  #pause(): void {
    this.#timer?.cancel();
    for (const unfollow of this.#unfollow ?? []) unfollow();
    this.#unfollow = undefined;
  }

  #lookLater(): void {
    const { clock } = this.#runtime;
    const delayMs = backOffMs(LOOK_AGAIN, Math.max(0, this.#quietLooks));
    if (this.#unfollow === undefined || this.#isLooking || this.#dueAt <= clock.now() + delayMs) return;
    this.#timer?.cancel();
    this.#dueAt = clock.now() + delayMs;
    this.#timer = clock.after(delayMs, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { found, owners } = this.#sources;
    this.#isLooking = true;
    this.#quietLooks++;
    try {
      const { services } = await discover(owners(), found.services);
      if (!this.#hasEnded) await found.take(services);
    } catch (error) {
      this.#runtime.log.log('warn', `cannot update the list of services (${messageOf(error)}); trying again`);
    } finally {
      this.#isLooking = false;
      this.#dueAt = Number.POSITIVE_INFINITY;
      this.#lookLater();
    }
  }
}
