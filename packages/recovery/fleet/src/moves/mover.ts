// One agent's part in planned moves. In each round of placement it takes a turn in every move from or to this host, and begins those
// that a drain or a stop of the host asks for.
import { type Millis, messageOf } from '@reknit/base';
import type { SwitchoverOrder } from '@reknit/failover';
import type { HealthEvidence } from '@reknit/health';
import type { Condition, LeaseId, Write } from '@reknit/model';
import type { Availability, Decisions, Drain, Move } from '../placement/move-record.js';
import { activeMove, availabilityKey, drainKey, ownerOf, type Place } from '../placement/place.js';
import type { PlannedMoves } from '../placement/placement-control.js';
import type { KnownPlace } from '../placement/placement-store.js';
import type { Records } from '../placement/read-records.js';
import { adoptRestraints, decisionsOn } from './decisions.js';
import { FleetView } from './fleet-view.js';
import { Handover } from './handover.js';
import { primariesOn, successorOf } from './primaries.js';
import { advanceAsSource, offer, undrainAfterFailure } from './source.js';
import { advanceAsTarget } from './target.js';
import { type MoveParts, type PhaseMemory, phaseKeyOf, Turn } from './turn.js';

/** A process that takes longer to stop counts as failing, so that somebody is paged. */
const ORDERLY_END_MS: Millis = 60_000;

interface MoverParts extends MoveParts {
  readonly engine: {
    evidence(): HealthEvidence | undefined;
    switchover(order: SwitchoverOrder): Promise<unknown>;
    plannedStop(subject: string, forMs: Millis, by: string): unknown;
    shareRestraints(): Promise<void>;
  };
}

/** While a process starts and soaks beside the old one, nobody waits for a quick answer. */
function isBrief({ phase, order, to }: Move, { memory, parts }: Turn): boolean {
  if (phase === 'starting') return to === parts.host && (memory.servingSince === undefined || memory.failure !== undefined);
  return phase !== 'asked' && (phase !== 'accepted' || order === 'stop-first');
}

export class Mover implements PlannedMoves {
  readonly parts: MoverParts;
  readonly handover: Handover;
  isBusy = false;
  readonly #memories: Map<string, PhaseMemory> = new Map();
  #statedIn: LeaseId | undefined;
  #isSwitching = false;

  constructor(parts: MoverParts) {
    this.parts = parts;
    this.handover = new Handover(parts);
  }

  get hasDatabase(): boolean {
    const { context } = this.parts;
    return context.driver.subjects.some((subject) => context.policy(subject).replication !== undefined);
  }

  isGuest(place: Place): boolean {
    const { host, context } = this.parts;
    const move = activeMove(place);
    if (move?.order !== 'start-first' || context.policy(place.subject).whenCutOff !== 'run') return false;
    if (move.phase === 'accepted') return move.to === host;
    return move.from === host && context.supervisors.get(place.subject)?.process !== undefined;
  }

  whyAway(place: Place): string | undefined {
    const { host } = this.parts;
    const { decisions } = place;
    if (decisions?.stop !== undefined && decisions.from !== host && ownerOf(place) === host)
      return `was stopped by ${decisions.stop.by}`;
    return this.#endingSince(place) === undefined ? undefined : `is moving away from ${host}`;
  }

  isEndingInOrder(subject: string): boolean {
    const place = this.parts.book.get(subject)?.place;
    const since = place && this.#endingSince(place);
    return since !== undefined && this.parts.context.runtime.clock.now() - since < ORDERLY_END_MS;
  }

  decisionsOn(subject: string): Decisions | undefined {
    return decisionsOn(this.parts.context, subject, this.parts.host);
  }

  viewOf(records: Records, places: () => readonly Place[]): FleetView {
    const { context, hosts } = this.parts;
    const policyOf: FleetView['policyOf'] = (subject) => (context.supervisors.has(subject) ? context.policy(subject) : undefined);
    return new FleetView({ records, places, hosts, policyOf });
  }

  async round(): Promise<void> {
    const { book, host, context } = this.parts;
    const { stage } = this.handover;
    const places = (): readonly Place[] => book.subjects.flatMap((subject) => book.get(subject)?.place ?? []);
    const drain = book.hosts.drains.get(host);
    await this.#stateAvailability();
    const due = places().filter((place) => this.#isDue(place, drain !== undefined || stage !== undefined));
    for (const subject of this.#memories.keys())
      if (!due.some((each) => each.subject === subject)) this.#memories.delete(subject);
    this.isBusy = stage !== undefined && due.every((place) => activeMove(place) === undefined);
    if (due.length === 0 && drain === undefined) return this.handover.noteRound(stage, false);
    const fleet = this.viewOf(book.hosts.records, places);
    let isUnfinished = false;
    for (const { subject } of due) {
      const known = book.get(subject);
      if (context.hasEnded || known === undefined || !context.supervisors.has(subject)) continue;
      if (await this.#takeTurn(new Turn(this.parts, fleet, known, this.#memoryOf(known)), drain)) isUnfinished = true;
    }
    this.handover.noteRound(stage, isUnfinished);
    if (drain !== undefined && !this.#isSwitching) void this.#handOverPrimary(drain, fleet);
  }

  #isDue(place: Place, isLeaving: boolean): boolean {
    const { host } = this.parts;
    const move = activeMove(place);
    if (move !== undefined) return move.from === host || move.to === host;
    return ownerOf(place) === host && (isLeaving || place.decisions !== undefined || this.#mayBeDrained(place));
  }

  #mayBeDrained({ move }: Place): boolean {
    return move?.phase === 'failed' && move.from === this.parts.host && move.order !== undefined;
  }

  /** Returns whether a host that stops has to wait for more turns. */
  async #takeTurn(turn: Turn, drain: Drain | undefined): Promise<boolean> {
    const { place, subject, fleet, supervisor } = turn;
    const { stage } = this.handover;
    const move = activeMove(place);
    if (move !== undefined) {
      this.isBusy ||= isBrief(move, turn) && fleet.hasAgent(move.from);
      await (move.to === this.parts.host ? advanceAsTarget(turn, move) : advanceAsSource(turn, move, stage === 'stopped'));
    } else if (place.decisions !== undefined) await this.#adopt(turn, place.decisions);
    else if (this.#mayBeDrained(place) && supervisor.state.kind === 'living') await undrainAfterFailure(turn, place.move!);
    else if (fleet.serviceOf(subject) === undefined) return false;
    else if (stage !== undefined) return await this.handover.offer(turn);
    else if (drain !== undefined && (await offer(turn, { ...drain, cause: 'drain' })) === undefined) this.isBusy = true;
    return true;
  }

  /** A pause would keep the instance from starting, so it takes effect once the instance has a process. */
  async #adopt(turn: Turn, decisions: Decisions): Promise<void> {
    const { subject, supervisor } = turn;
    const { context, host, engine } = this.parts;
    const { from, stop } = decisions;
    if (from !== host) {
      const isArriving = !['starting', 'living', 'halted', 'finished', 'parked'].includes(supervisor.state.kind);
      if (isArriving && stop === undefined && this.handover.stage === undefined) return;
      adoptRestraints(context, subject, decisions);
      if (stop !== undefined) engine.plannedStop(subject, stop.forMs, stop.by);
      // The place is about to lose its copy, and this host may be lost right after that.
      await engine.shareRestraints();
    }
    await turn.write({ decisions: undefined });
  }

  #endingSince(place: Place): Millis | undefined {
    const memory = this.#memories.get(place.subject);
    return memory !== undefined && memory.key === phaseKeyOf(place) ? memory.endingSince : undefined;
  }

  #memoryOf({ place }: KnownPlace): PhaseMemory {
    const { runtime, supervisors } = this.parts.context;
    const { subject } = place;
    const key = phaseKeyOf(place);
    if (this.#memories.get(subject)?.key !== key)
      this.#memories.set(subject, {
        key,
        since: runtime.clock.now(),
        restarts: supervisors.get(subject)!.restarts,
        tasks: new Map(),
      });
    return this.#memories.get(subject)!;
  }

  async #stateAvailability(): Promise<void> {
    const { book, host, hold, isChanging } = this.parts;
    const state: Availability = this.handover.stage !== undefined ? 'stopping' : isChanging() ? 'changing' : 'open';
    const lease = hold.session;
    if (lease === undefined || (this.#statedIn === lease && book.hosts.availabilities.get(host)?.state === state)) return;
    // A store that refuses writes must not keep the rest of the round from running.
    const put: Write = { kind: 'put', key: availabilityKey(host), value: JSON.stringify({ state }), lease };
    if (await this.#commit([], [put]).catch(() => false)) this.#statedIn = lease;
  }

  /** Each primary is tried once for one drain, so one that a failover brings back stays. Never rejects. */
  async #handOverPrimary(drain: Drain, fleet: FleetView): Promise<void> {
    const { host, engine, isChanging } = this.parts;
    const primary = primariesOn(host, fleet).find(({ subject }) => drain.switchovers?.[subject] === undefined);
    const successor = primary && successorOf(primary.component, fleet, host);
    if (primary === undefined || successor === undefined || isChanging()) return;
    this.#isSwitching = true;
    const failure = await engine
      .switchover({ component: primary.component, ...successor, by: drain.by })
      .then(() => null, messageOf);
    const key = drainKey(host);
    const value = JSON.stringify({ ...drain, switchovers: { ...drain.switchovers, [primary.subject]: failure } });
    await this.#commit([fleet.unchanged(key)], [{ kind: 'put', key, value }]).catch(() => false);
    this.#isSwitching = false;
  }

  /** Rejects when the store does not answer. */
  async #commit(when: readonly Condition[], writes: readonly Write[]): Promise<boolean> {
    const { store, settings } = this.parts.context;
    return (await store.transact('_system', { when, writes }, { timeoutMs: settings.probeTimeoutMs })).committed;
  }
}
