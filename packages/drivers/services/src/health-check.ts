// Lets the owner's own health check stand for a probe. The owner runs it, and tells only when its verdict changes.
import type { ProbeSpec } from '@reknit/diagnosis';
import type { AskedProbe } from '@reknit/examine';
import type { Signal } from '@reknit/model';
import type { ServiceHealth } from '@reknit/owners';

const PROBE: ProbeSpec = { kind: 'driver', name: 'its health check', call: 'probe' };
const DETAIL_CHARACTERS_MAX = 200;

export class HealthCheck {
  /** It has passed at some time, for this process or an earlier one. */
  hasPassed = false;
  #health: ServiceHealth | undefined;
  /** The stamps between which it has last passed. `to` is absent while it passes. */
  #good: { readonly from: number; readonly to?: number } | undefined;
  #since = 0;

  get status(): ServiceHealth['status'] | undefined {
    return this.#health?.status;
  }

  note(health: ServiceHealth | undefined, at: number): void {
    if (health?.status !== this.status) {
      this.#since = at;
      if (health?.status === 'healthy') this.#good = { from: at };
      else this.#good = health?.status === 'unhealthy' && this.#good ? { ...this.#good, to: at } : undefined;
    }
    this.#health = health;
    this.hasPassed ||= health?.status === 'healthy';
  }

  signals(at: number, redact: (text: string) => string): readonly Signal[] {
    if (this.status !== 'unhealthy') return [];
    const { outcome, detail } = this.#answer();
    const shown = redact(detail).slice(0, DETAIL_CHARACTERS_MAX);
    const failure = { failuresInARow: 1, since: this.#since, failing: true };
    return [{ kind: 'probe', name: PROBE.name, at, outcome, detail: shown, tookMs: 0, ...failure }];
  }

  /** Returns undefined while it has no verdict. */
  asked(at: number): AskedProbe | undefined {
    if (this.status === undefined || this.status === 'starting') return undefined;
    const good = this.#good && { from: this.#good.from, to: this.#good.to ?? at };
    return { probe: PROBE, answer: this.#answer(), askedAt: at, tookMs: 0, good, pendingSince: undefined };
  }

  #answer(): AskedProbe['answer'] {
    if (this.status === 'healthy') return { outcome: 'good', detail: 'healthy' };
    const body = this.#health?.output ?? '';
    const detail = body.split('\n').findLast((line) => line.trim() !== '') ?? 'unhealthy';
    return { outcome: /time(?:d )?out/i.test(detail) ? 'silent' : 'bad', detail, body };
  }
}
