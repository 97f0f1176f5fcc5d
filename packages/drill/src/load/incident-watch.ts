// Tracks the agent's incidents through its events, and waits for their outcome.

import type { EngineEvent } from '@reknit/engine';
import { type Incident, isClosed, sameProcess } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import { clock } from '../platform.js';

const NONE: ReadonlySet<string> = new Set();

export class IncidentWatch {
  readonly #latest: Map<string, Incident> = new Map();
  readonly #waiters: Set<() => void> = new Set();

  note({ about }: EngineEvent): void {
    if (about.kind === 'decision') return;
    this.#latest.set(about.incident.id, about.incident);
    for (const waiter of [...this.#waiters]) waiter();
  }

  /** The current records, in the order in which they were first reported. */
  get all(): readonly Incident[] {
    return [...this.#latest.values()];
  }

  /**
   * Returns the incident about this process's end, if it is known yet.
   * @param past the ids of earlier incidents of the same process
   */
  of(process: ProcessIdentity, past: ReadonlySet<string> = NONE): Incident | undefined {
    return this.all.find(({ id, patient }) => !past.has(id) && sameProcess(patient.process ?? patient.boot?.process, process));
  }

  /** The ids of the incidents that are over. A process may have had some before it ends. */
  get past(): ReadonlySet<string> {
    return new Set(this.all.filter(isClosed).map(({ id }) => id));
  }

  get open(): readonly Incident[] {
    return this.all.filter((incident) => !isClosed(incident));
  }

  /** Returns the incident's final record, or its current one when the time is up. */
  async closed(process: ProcessIdentity, withinMs: number, past: ReadonlySet<string> = NONE): Promise<Incident | undefined> {
    await this.until(() => {
      const incident = this.of(process, past);
      return incident !== undefined && isClosed(incident);
    }, withinMs);
    return this.of(process, past);
  }

  /** Checks the condition after every event. Resolves with true once it holds, or with false when the time is up. */
  until(holds: () => boolean, withinMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (held: boolean): void => {
        timer.cancel();
        this.#waiters.delete(check);
        resolve(held);
      };
      const check = (): void => {
        if (holds()) settle(true);
      };
      const timer = clock.after(withinMs, () => settle(holds()));
      this.#waiters.add(check);
      check();
    });
  }
}
