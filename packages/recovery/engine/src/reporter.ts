// Passes the engine's records on to the journal, the subscribers of its events, and the store.

import { said, say, textOf, type Wording } from '@reknit/base/codes';
import { SKEW_MIN_MS } from '@reknit/diagnosis';
import type { Notice } from '@reknit/health';
import { Publisher } from '@reknit/health';
import {
  compareProgress,
  enter,
  formatSeconds,
  type Incident,
  inStamp,
  isClosed,
  isFinal,
  onWallClock,
  shiftAtStart,
  unpublishedIncidents,
  withSkew,
} from '@reknit/model';
import type { EngineEvent, EventAbout } from './events.js';
import type { HostContext } from './host-context.js';

export interface ReporterListeners {
  readonly onEvent: ((event: EngineEvent) => void) | undefined;
  /** The store has a further copy of an incident of this agent, because the controller had it in hand. */
  readonly onFurther: (incident: Incident) => void;
  readonly onChange: (incident: Incident, before: Incident | undefined) => void;
  readonly onNotice: (notice: Notice) => void;
}

export interface RelayedIncident {
  readonly incident: Incident;
  /** No host has reported on it for too long. */
  readonly isAbandoned: boolean;
}

export class Reporter {
  /** The latest incident of each subject that has gone to another host, as that has last reported it. */
  readonly relayed: Map<string, RelayedIncident> = new Map();
  readonly #host: HostContext;
  readonly #publisher: Publisher;
  readonly #listeners: ReporterListeners;
  #sequence = 0;

  constructor(host: HostContext, listeners: ReporterListeners) {
    const { runtime, journal, store } = host;
    this.#host = host;
    this.#listeners = listeners;
    this.#publisher = new Publisher(runtime.clock, store, {
      onPublished: (id, change) => journal.note({ kind: 'published', id, change }),
      onRefused: (id, reason) =>
        runtime.log.log('warn', `the record of incident ${id} could not be saved in the store: ${reason}`, { id }),
      onFurther: (stored) => {
        if (!journal.memory.incidents.has(stored.id)) return;
        const incident = inStamp(stored, host.skewMs());
        journal.note({ kind: 'incident', incident });
        listeners.onFurther(incident);
      },
    });
  }

  /** From here on the journal's times are in this agent's stamp. */
  noteStart(): void {
    const { journal, runtime } = this.#host;
    const at = this.#host.stamp();
    this.#noteSkew(shiftAtStart(journal.memory, { at, skewMs: this.#host.skewMs() }));
    journal.note({ kind: 'agent-started', at, process: runtime.processes.self });
    for (const left of [...journal.memory.incidents.values()].filter((each) => each.skewMs !== undefined && !isFinal(each)))
      journal.note({ kind: 'incident', incident: inStamp(left, this.#host.skewMs()) });
    if (journal.damagedLines === 0) return;
    this.tell(
      undefined,
      `the journal had ${journal.damagedLines} damaged lines; they are left out, and kept in ${journal.damagedPath}`,
    );
  }

  /** Sends what an earlier agent could not bring to the store. */
  sendBacklog(): void {
    for (const incident of unpublishedIncidents(this.#host.journal.memory, this.#host.stamp()))
      this.#publisher.publish(onWallClock(incident));
  }

  /**
   * Returns the incident that an earlier agent has left open. A power failure may have taken the end of an older one from the
   * journal, and nobody else would close that. One that has moved belongs to another host.
   */
  takeLeftOpen(subject: string): Incident | undefined {
    const open = this.#host.incidents().filter((each) => each.subject === subject && !isFinal(each));
    for (const older of open.slice(0, -1).filter(({ runs }) => runs.at(-1)?.action !== 'relocate')) {
      const { text: reason, code } = say('incident.superseded');
      const expired = enter(older, { kind: 'expired', at: this.#host.stamp(), reason, code });
      this.publish(expired, 'phase', `${subject}: closed without action: ${reason}`);
    }
    return open.at(-1);
  }

  /** Reports a wall clock that was set. */
  reviewClock(): void {
    const stepMs = this.#noteSkew(this.#host.skewMs());
    if (stepMs === 0) return;
    // An open incident moves with the clock, so that its age stays right.
    for (const open of this.#host.incidents().filter((each) => !isFinal(each)))
      this.#host.journal.note({ kind: 'incident', incident: withSkew(open, this.#host.skewMs()) });
    const step = `${formatSeconds(Math.abs(stepMs))} ${stepMs > 0 ? 'forward' : 'back'}`;
    this.tell(undefined, `the wall clock was set ${step}; pauses, budgets and durations go by the time that has passed`);
  }

  /** Journals the record, tells it, and sends it on its way to the store. */
  publish(stamped: Incident, change: 'phase' | 'progress', text: Wording): void {
    const { journal, runtime, repairLock } = this.#host;
    const known = journal.memory.incidents.get(stamped.id);
    if (known !== undefined && compareProgress(stamped, known) <= 0) return;
    const journalled = withSkew(stamped, this.#host.skewMs());
    journal.note({ kind: 'incident', incident: journalled });
    const incident = onWallClock(journalled);
    this.#publisher.publish(incident);
    // An incident that takes its place is opened in the same turn, and keeps the lock.
    if (isClosed(incident)) runtime.clock.soon(() => repairLock.review(incident.subject));
    this.#listeners.onChange(journalled, known);
    const phase = incident.phase.kind;
    this.#emit(incident.subject, text, change === 'phase' ? { kind: 'phase', phase, incident } : { kind: 'progress', incident });
  }

  /** Journals a decision for `why`, and tells it. */
  tell(subject: string | undefined, wording: Wording): void {
    const text = textOf(wording);
    const at = this.#host.stamp();
    const times = this.#host.skewMs() === 0 ? { at } : { at, wallAt: this.#host.wall() };
    this.#host.journal.note({ kind: 'decision', decision: { ...times, ...(subject === undefined ? {} : { subject }), text } });
    this.#emit(subject, wording, { kind: 'decision' });
  }

  /** Tells what the controller writes for an agent that is gone. It is not journalled here. */
  tellForeign(incident: Incident, text: string): void {
    this.#emit(incident.subject, text, { kind: 'phase', phase: incident.phase.kind, incident });
  }

  /** Tells what another agent does with an incident that began here. */
  relay(incident: Incident, relay: 'follows' | 'gives-up', text: string): void {
    this.relayed.set(incident.subject, { incident, isAbandoned: relay === 'gives-up' });
    this.#emit(incident.subject, text, { kind: 'progress', incident, relay });
  }

  notify(notice: Notice): void {
    this.tell(undefined, notice.text);
    this.#listeners.onNotice(notice);
  }

  end(): void {
    this.#publisher.end();
  }

  /** Returns by how much it differs from what the journal knew. */
  #noteSkew(skewMs: number): number {
    const { journal } = this.#host;
    const { clock } = journal.memory;
    if (Math.abs(skewMs - clock.skewMs) < SKEW_MIN_MS) return 0;
    journal.commit({ kind: 'clock', clock: { ...clock, skewMs } });
    return skewMs - clock.skewMs;
  }

  #emit(subject: string | undefined, text: Wording, about: EventAbout): void {
    const event = { sequence: ++this.#sequence, at: this.#host.wall(), ...said(text), about };
    this.#listeners.onEvent?.(subject === undefined ? event : { ...event, subject });
  }
}
