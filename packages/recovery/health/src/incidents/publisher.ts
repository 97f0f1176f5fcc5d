// Carries incidents from the journal into `_system` as soon as the store can be written, and never waits for it: the
// journal is the truth until then. Each write compares the key's revision, so that a record there never goes backwards
// and another writer's further copy is taken over instead of overwritten.
import { backOffMs, type Millis } from '@reknit/base';
import {
  compareProgress,
  decodeIncident,
  encodeIncident,
  FINAL_MAX,
  type Incident,
  incidentKey,
  isFinal,
  NO_STORE,
  type StoreClient,
  StoreError,
} from '@reknit/model';
import type { Clock, Timer } from '@reknit/runtime';

export interface PublisherCallbacks {
  readonly onPublished: (id: string, change: number) => void;
  /** Called once if the store refuses this record although it takes others. */
  readonly onRefused: (id: string, reason: string) => void;
  /** Called if the store holds a more advanced copy. */
  readonly onFurther: (incident: Incident) => void;
}

const CALL_TIMEOUT_MS: Millis = 1000;
const RETRY_MS = { first: 50, max: 2000 };

export class Publisher {
  readonly #clock: Clock;
  readonly #store: StoreClient;
  readonly #callbacks: PublisherCallbacks;
  /** The latest copy of each incident that still has to go. Final ones beyond what the store keeps are dropped. */
  readonly #pending: Map<string, Incident> = new Map();
  readonly #revisions: Map<string, number> = new Map();
  readonly #refused: Set<string> = new Set();
  #state: { kind: 'idle' } | { kind: 'writing' } | { kind: 'waiting'; timer: Timer } | { kind: 'ended' } = { kind: 'idle' };
  #failures = 0;

  constructor(clock: Clock, store: StoreClient, callbacks: PublisherCallbacks) {
    this.#clock = clock;
    this.#store = store;
    this.#callbacks = callbacks;
  }

  publish(incident: Incident): void {
    if (this.#store === NO_STORE) return;
    const known = this.#pending.get(incident.id);
    if (known === undefined || compareProgress(incident, known) > 0) this.#pending.set(incident.id, incident);
    if (this.#pending.size > FINAL_MAX) this.#dropOldestFinal();
    if (this.#state.kind === 'idle') void this.#drain();
  }

  #dropOldestFinal(): void {
    const oldest = [...this.#pending.values()].find(isFinal);
    if (oldest !== undefined) for (const kept of [this.#pending, this.#revisions, this.#refused]) kept.delete(oldest.id);
  }

  end(): void {
    if (this.#state.kind === 'waiting') this.#state.timer.cancel();
    this.#state = { kind: 'ended' };
  }

  async #drain(): Promise<void> {
    this.#state = { kind: 'writing' };
    const refused = new Set<string>();
    for (let next = this.#next(refused); next !== undefined; next = this.#next(refused)) {
      const outcome = await this.#write(next);
      if (this.#hasEnded()) return;
      if (outcome === 'unreachable') return this.#retryLater();
      if (outcome === 'refused') refused.add(next.id);
      else this.#failures = 0;
    }
    if (refused.size > 0) return this.#retryLater();
    this.#state = { kind: 'idle' };
  }

  #next(refused: ReadonlySet<string>): Incident | undefined {
    return [...this.#pending.values()].find(({ id }) => !refused.has(id));
  }

  #hasEnded(): boolean {
    return this.#state.kind === 'ended';
  }

  #retryLater(): void {
    const delay = backOffMs(RETRY_MS, this.#failures++);
    this.#state = { kind: 'waiting', timer: this.#clock.after(delay, () => void this.#drain()) };
  }

  async #write(incident: Incident): Promise<'written' | 'refused' | 'unreachable'> {
    try {
      const expected = this.#revisions.get(incident.id) ?? 0;
      const outcome = await this.#store.putIf('_system', incidentKey(incident.id), encodeIncident(incident), expected, {
        timeoutMs: CALL_TIMEOUT_MS,
      });
      if (this.#hasEnded()) return 'unreachable';
      if (outcome.written) this.#settle(incident, outcome.modRevision);
      else this.#meet(incident, outcome.current?.value, outcome.current?.modRevision ?? 0);
      return 'written';
    } catch (error) {
      // A record that the store refuses must not hold up the others.
      if (!(error instanceof StoreError) || error.kind !== 'other') return 'unreachable';
      if (!this.#refused.has(incident.id)) this.#callbacks.onRefused(incident.id, error.message);
      this.#refused.add(incident.id);
      return 'refused';
    }
  }

  #settle(incident: Incident, revision: number): void {
    this.#refused.delete(incident.id);
    if (isFinal(incident)) this.#revisions.delete(incident.id);
    else this.#revisions.set(incident.id, revision);
    const pending = this.#pending.get(incident.id);
    if (pending !== undefined && compareProgress(pending, incident) <= 0) this.#pending.delete(incident.id);
    this.#callbacks.onPublished(incident.id, incident.change);
  }

  /** The key has changed, through an earlier write of ours with unknown outcome or through another writer. */
  #meet(incident: Incident, text: string | undefined, revision: number): void {
    this.#revisions.set(incident.id, revision);
    const current = text === undefined ? undefined : decodeIncident(text);
    if (current === undefined || current.id !== incident.id) return;
    const order = compareProgress(current, incident);
    if (order < 0) return;
    this.#settle(current, revision);
    if (order > 0) this.#callbacks.onFurther(current);
  }
}
