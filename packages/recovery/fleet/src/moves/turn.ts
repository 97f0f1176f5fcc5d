// One look of one agent at one move, with what both of its sides need. A turn waits for nothing but the store, because it is part of
// the round that keeps the host's hold. Slow work runs beside it, and a later turn finds the result.
import { type Millis, messageOf } from '@reknit/base';
import type { HostEvidence } from '@reknit/health';
import type { Condition } from '@reknit/model';
import type { HostHold } from '../placement/host-hold.js';
import type { Move } from '../placement/move-record.js';
import { hostKey, type Place } from '../placement/place.js';
import type { KnownPlace, PlacementStore } from '../placement/placement-store.js';
import type { EnginePort, SupervisorView } from './engine-port.js';
import type { FleetView } from './fleet-view.js';
import type { MoveOptions } from './options.js';

export interface MoveParts extends MoveOptions, EnginePort {
  readonly host: string;
  readonly book: PlacementStore;
  readonly hold: HostHold;
  readonly hosts: () => readonly HostEvidence[];
}

export interface TaskOutcome {
  readonly failure: string | undefined;
}

/** What an agent remembers during one phase of a move. The next agent simply begins the phase again. */
export interface PhaseMemory {
  readonly key: string;
  readonly since: Millis;
  /** The supervisor's count when the phase began. */
  readonly restarts: number;
  readonly tasks: Map<string, TaskOutcome | undefined>;
  /** From then on the instance must not run here, until the store has another phase. */
  endingSince?: Millis;
  /** Another instance served when this one was drained. */
  isCovered?: boolean;
  hasSeenRollout?: boolean;
  servingSince?: Millis | undefined;
  failure?: string | undefined;
}

export const phaseKeyOf = ({ move, where }: Place): string =>
  JSON.stringify([move?.id, move?.to, move?.phase, where.kind === 'at' && where.since]);

export class Turn {
  readonly parts: MoveParts;
  readonly fleet: FleetView;
  readonly memory: PhaseMemory;
  readonly place: Place;
  readonly subject: string;
  readonly supervisor: SupervisorView;
  readonly now: Millis;
  readonly #modRevision: number;

  constructor(parts: MoveParts, fleet: FleetView, { place, modRevision }: KnownPlace, memory: PhaseMemory) {
    this.parts = parts;
    this.fleet = fleet;
    this.memory = memory;
    this.place = place;
    this.subject = place.subject;
    this.supervisor = parts.context.supervisors.get(place.subject)!;
    this.now = parts.context.runtime.clock.now();
    this.#modRevision = modRevision;
  }

  get ageMs(): Millis {
    return this.now - this.memory.since;
  }

  /** Starts the work once in this phase. Returns undefined until it has ended. */
  once(name: string, work: () => Promise<string | undefined>): TaskOutcome | undefined {
    const { tasks } = this.memory;
    if (tasks.has(name)) return tasks.get(name);
    tasks.set(name, undefined);
    void work()
      .catch(messageOf)
      .then((failure) => tasks.set(name, { failure }));
    return undefined;
  }

  /** Stops the instance here. Returns true once all of its processes are gone. */
  end(reason: string): boolean {
    const { subject, supervisor, parts } = this;
    this.memory.endingSince ??= this.now;
    parts.leave(subject, reason);
    const isDown = supervisor.hasEnded && ['elsewhere', 'parked'].includes(supervisor.state.kind);
    if (!isDown) return false;
    // The driver answers only when the children of the last process have exited too.
    const { driver, settings } = parts.context;
    return this.once('clear', async () => void (await driver.identify(subject, settings.probeTimeoutMs))) !== undefined;
  }

  /** A write of an earlier agent of this host may still be on its way, so each one compares the hold. */
  write(changes: Partial<Place>, when: readonly Condition[] = []): Promise<boolean> {
    const { book, hold, host } = this.parts;
    const session = { key: hostKey(host), modRevision: hold.modRevision };
    return book.write({ ...this.place, ...changes }, this.#modRevision, { when: [session, ...when] });
  }

  /** Puts the place on that host, provided that neither agent has come or gone since the last look. */
  placeOn(host: string, move: Move, changes: Partial<Place> = {}): Promise<boolean> {
    const since = this.parts.context.stamp();
    const agents = [move.from, move.to].map((each) => this.fleet.unchanged(hostKey(each)));
    // The digest stays in force, in case that host is lost before it has stated its own.
    const declared = this.place.declared && { declared: { ...this.place.declared, host } };
    return this.write({ ...changes, ...declared, where: { kind: 'at', host, since }, move: { ...move, since } }, agents);
  }

  /** @param returnTo the host that gets the place back */
  async fail(move: Move, reason: string, returnTo?: string): Promise<void> {
    const failed: Move = { ...move, phase: 'failed', failures: { ...move.failures, [move.to]: reason } };
    if (await (returnTo === undefined ? this.write({ move: failed }) : this.placeOn(returnTo, failed)))
      this.tell(`the move from ${move.from} to ${move.to} has failed: ${reason}`);
  }

  tell(text: string): void {
    this.parts.reporter.tell(this.subject, `${this.subject}: ${text}`);
  }
}
