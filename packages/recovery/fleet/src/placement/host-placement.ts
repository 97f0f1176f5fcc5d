// One agent's part in placement: it tells the engine which instances are to run here, takes those that the controller
// orders to this host, and gives up those that are to run elsewhere. Every start asks `objectionTo` first.
//
// A record that places an instance here counts only together with the host's hold. If neither a quorum nor all other hosts have
// confirmed the hold for ten seconds, singletons are ended here before another host may start them.

import type { Millis } from '@reknit/base';
import type { ActOutcome, Incident, Journal, Write } from '@reknit/model';
import { CONTROLLER_KEY, encodeIncident, incidentKey, type KeptFiles, keepsHost, recall, repeatRounds } from '@reknit/model';
import { type Asker, type Reason, reasonOf } from '@reknit/repair';
import { sleep, type Timer } from '@reknit/runtime';
import { declarationOf, digestOf, lastHostOf, withDigest } from './declarations.js';
import { HoldPromises, type HoldPromisesOptions, isOrphaned } from './hold-promises.js';
import { HostHold } from './host-hold.js';
import { askerOf, whyNobodyTakes, whyNotLeave, whyNotTake } from './host-restraint.js';
import { Leftovers } from './leftovers.js';
import { firstPlaceOf, withDeclaration } from './own-place.js';
import {
  activeMove,
  encodePlace,
  hostKey,
  type Movable,
  type MoveOrder,
  type Place,
  sameOrder,
  type Whereabouts,
  withHost,
} from './place.js';
import type { HostPlacementCallbacks, PlacementControl, PlannedMoves } from './placement-control.js';
import { type KnownPlace, PlacementStore } from './placement-store.js';
import { RestraintPublisher, type RestraintPublisherOptions } from './restraint-publisher.js';
import { filesKeeping, mayWaiveFiles, type OwnFiles, withFiles } from './staying.js';
import { WatchdogCover } from './watchdog-cover.js';

/** A change is noticed within this time. */
const ROUND_EVERY_MS: Millis = 1000;
/** While an instance moves, each round may add to the time for which it does not serve. */
const BUSY_EVERY_MS: Millis = 100;
/** A leader that is being elected is worth waiting for. */
const KNOWN_WITHIN_MS: Millis = 15_000;

export interface HostPlacementOptions extends HoldPromisesOptions, RestraintPublisherOptions {
  readonly movables: readonly Movable[];
  /**
   * The journal remembers what ran here last, because an instance that keeps running without a quorum must also start
   * without one.
   */
  readonly journal: Pick<Journal, 'memory' | 'note'>;
  readonly files?: OwnFiles;
}

export class HostPlacement implements PlacementControl {
  readonly hold: HostHold;
  readonly promises: HoldPromises;
  readonly publisher: RestraintPublisher;
  readonly #options: HostPlacementOptions;
  readonly #callbacks: HostPlacementCallbacks;
  planned: PlannedMoves | undefined;
  #movables: ReadonlyMap<string, Movable> = new Map();
  readonly book: PlacementStore;
  readonly #leftovers: Leftovers;
  readonly #cover: WatchdogCover;
  /** The subjects that the engine was told to run, so that it is told of changes only. */
  readonly #here: Set<string> = new Set();
  /** The singletons that an earlier agent left running, from this agent's first hold until their place has been read. */
  #adopted: readonly string[] | undefined;
  /** The operator who lets each subject move from its lost host, until that is in the store. */
  readonly #resumed: Map<string, string> = new Map();
  /** The subjects that are to run as this host declares them, whatever their last host declared, until that is in the store. */
  readonly #accepted: Set<string> = new Set();
  #rounds: Timer | undefined;
  #deadline: Timer | undefined;
  /** `idle` means that it has begun, but nothing has ever been movable here, so the store is left alone. */
  #state: 'new' | 'idle' | 'looking' | 'ended' = 'new';

  constructor(options: HostPlacementOptions, callbacks: HostPlacementCallbacks) {
    this.#options = options;
    this.#callbacks = callbacks;
    this.hold = new HostHold(options);
    this.promises = new HoldPromises(options, this.hold, { tell: callbacks.tell, onExtended: () => this.#mindHold() });
    this.#cover = new WatchdogCover(options.clock, callbacks.tell);
    this.publisher = new RestraintPublisher(options);
    this.book = new PlacementStore(options, this.hold);
    this.#leftovers = new Leftovers({
      ...options,
      book: this.book,
      now: () => options.clock.now(),
      mayLiveHere: (subject) => this.#mayLiveHere(subject),
      tell: callbacks.tell,
    });
    this.declare(options.movables);
  }

  begin(): void {
    this.#state = 'idle';
    this.promises.begin();
    this.#beginLooking();
  }

  /**
   * Replaces what this host declares. Call it before new subjects begin, and after removed ones have been stopped: from here on no
   * callback names a removed one, and its place goes to a host that still declares it, or is deleted.
   */
  declare(movables: readonly Movable[]): void {
    const before = this.#movables;
    this.#movables = new Map(movables.map((movable) => [movable.subject, movable]));
    this.hold.declares = declarationOf(movables);
    this.hold.peers = movables.flatMap(({ hosts }) => hosts);
    for (const subject of before.keys()) if (!this.isMovable(subject)) this.#forget(subject);
    // A file that is applied while an instance is down is newer than what its last host knew.
    for (const { subject, digest } of movables) if (digest !== before.get(subject)?.digest) this.#accept(subject);
    this.#tellHold();
    this.#beginLooking();
  }

  /** A host that has run an instance before may still have its place to pass on. */
  #beginLooking(): void {
    const hasRunAny = (): boolean => [...this.#options.journal.memory.subjects.values()].some(({ isHere }) => isHere === true);
    if (this.#state !== 'idle' || (this.#movables.size === 0 && !hasRunAny() && this.planned?.hasDatabase !== true)) return;
    this.#state = 'looking';
    this.#rounds = repeatRounds(
      this.#options.clock,
      () => (this.planned?.isBusy === true ? BUSY_EVERY_MS : ROUND_EVERY_MS),
      () => this.#look(),
      () => this.#afterRound(),
    );
  }

  #forget(subject: string): void {
    this.#here.delete(subject);
    this.#resumed.delete(subject);
    this.#accepted.delete(subject);
  }

  #mayLiveHere(subject: string): boolean {
    const { process, intent } = recall(this.#options.journal.memory, subject);
    return this.#callbacks.supervises?.(subject) ?? (process ?? intent) !== undefined;
  }

  /** Returns undefined for a subject that is not movable here, whatever other hosts say of it. */
  #placeOf(subject: string): Place | undefined {
    return this.isMovable(subject) ? this.book.get(subject)?.place : undefined;
  }

  /**
   * Never rejects.
   * @param living the instances that keep running without this agent
   * @returns whether no other host takes them, so that the next agent of this host adopts them
   */
  async end(living: readonly string[]): Promise<boolean> {
    this.#state = 'ended';
    this.#rounds?.cancel();
    this.promises.end();
    this.#deadline?.cancel();
    return await this.hold.leave(living.filter((subject) => this.isMovable(subject))).catch(() => false);
  }

  isMovable(subject: string): boolean {
    return this.#movables.has(subject);
  }

  elsewhere(subject: string): string | undefined {
    const place = this.#placeOf(subject);
    if (place === undefined) return undefined;
    const { where } = place;
    if (this.#isOwn(where) || this.planned?.isGuest(place)) return this.planned?.whyAway(place);
    const text = this.book.describe(place, this.#movables.get(subject)?.hosts ?? []);
    return this.hold.reachesStore ? text : `${text} (when a quorum last answered)`;
  }

  hostOf(subject: string): string | undefined {
    const { where } = this.#placeOf(subject) ?? {};
    return where?.kind === 'at' ? where.host : where?.kind === 'ordered' ? where.to : undefined;
  }

  whyNotMoved(subject: string): readonly Reason[] {
    const place = this.#placeOf(subject);
    if (place === undefined || !this.#runsNowhere(place)) return [];
    const all = [...whyNotLeave(place, this.book.hosts.restraints), ...whyNobodyTakes(place, this.book.hosts)];
    return [...new Map(all.map((reason) => [reason.text, reason])).values()];
  }

  /** Nobody can lift the restraints of a lost host there, nor apply a file there, so an operator may let its instance go from here. */
  resume(subject: string, by: string, { acceptLoss }: { readonly acceptLoss?: boolean | undefined } = {}): void {
    const place = this.#placeOf(subject);
    if (place !== undefined && this.#isOnLostHost(place) && (acceptLoss || filesKeeping(place) === undefined))
      this.#resumed.set(subject, by);
    this.#accept(subject);
  }

  #accept(subject: string): void {
    const place = this.#placeOf(subject);
    if (place !== undefined && this.#runsNowhere(place)) this.#accepted.add(subject);
  }

  #runsNowhere(place: Place): boolean {
    return place.where.kind !== 'at' || this.#isOnLostHost(place);
  }

  /** Never rejects. */
  async shareRestraints(): Promise<void> {
    if (this.#state === 'looking') await this.publisher.publish();
  }

  #isOnLostHost({ subject, where }: Place): boolean {
    return where.kind === 'at' && (!this.book.hosts.isHeld(where.host) || this.#isOrphaned(subject, where.host));
  }

  #isOrphaned(subject: string, host: string): boolean {
    return isOrphaned(host, this.book.hosts.records, this.#movables.get(subject)?.hosts ?? []);
  }

  /** This is tried again in the next round if somebody else has changed the record meanwhile. */
  async #writeRelease({ place, modRevision }: KnownPlace, { digest }: Movable): Promise<void> {
    const { subject, where } = place;
    const resumedBy = this.#resumed.get(subject);
    const resumed = resumedBy !== undefined && where.kind === 'at' ? { ...place, where: { ...where, resumedBy } } : place;
    const isStranded = reasonOf(whyNobodyTakes(place, this.book.hosts), 'other-declaration') !== undefined;
    const next = isStranded ? withDigest(resumed, digest) : resumed;
    if (this.#runsNowhere(place) && !(await this.book.write(next, modRevision))) return;
    this.#resumed.delete(subject);
    this.#accepted.delete(subject);
  }

  objectionTo(subject: string): string | undefined {
    const unconfirmed = this.#whyUnconfirmed(subject);
    if (unconfirmed !== undefined || this.#movables.get(subject)?.whenCutOff !== 'stop') return unconfirmed;
    const isRunning = recall(this.#options.journal.memory, subject).process !== undefined;
    return this.#cover.objectionTo(subject) ?? (isRunning ? undefined : this.promises.objectionTo(subject));
  }

  #whyUnconfirmed(subject: string): string | undefined {
    const movable = this.#movables.get(subject);
    if (movable === undefined || this.#mayRun(movable)) return undefined;
    const { namesake } = this.hold;
    if (namesake !== undefined) return `${namesake} has the name of this host, ${this.#options.host}: give each host its own`;
    return 'no quorum of the store confirms that it is assigned to this host';
  }

  movedFor(subject: string): string | undefined {
    return this.#placeOf(subject)?.order?.incident;
  }

  filesOf(subject: string): KeptFiles | undefined {
    const place = this.#placeOf(subject);
    return place && filesKeeping(place);
  }

  runsOf(subject: string): Place['runs'] {
    return this.#placeOf(subject)?.runs;
  }

  async shareRuns(subject: string): Promise<boolean> {
    return !this.isMovable(subject) || (await this.book.writeRuns(subject, recall(this.#options.journal.memory, subject).runs));
  }

  canMove(subject: string, incident: string | undefined, asker: Asker): boolean {
    const { hosts = [], digest } = this.#movables.get(subject) ?? {};
    const stored = this.#placeOf(subject);
    if (stored === undefined || activeMove(stored) !== undefined) return false;
    if (keepsHost(this.#options.files?.of(subject) ?? stored.files)) return false;
    const place = this.#isOwn(stored.where) ? withDigest(stored, digest) : stored;
    const refused = incident !== undefined && place.order?.incident === incident ? (place.refused ?? []) : [];
    return hosts
      .filter((host) => host !== this.#options.host && !refused.includes(host) && this.book.hosts.hasAgent(host))
      .some((host) => whyNotTake(place, { host, asker }, this.book.hosts).length === 0);
  }

  async giveUp(subject: string, order: MoveOrder, incident: Incident): Promise<ActOutcome> {
    const { clock } = this.#options;
    const deadline = clock.now() + KNOWN_WITHIN_MS;
    while (this.#state !== 'ended' && clock.now() < deadline) {
      const known = this.book.get(subject);
      if (known?.session !== undefined && known.session === this.hold.session) {
        const outcome = await this.#giveUpOnce(known, order, incident);
        if (outcome !== undefined) return outcome;
      }
      await sleep(clock, ROUND_EVERY_MS / 4);
    }
    return { kind: 'retry', detail: 'no quorum of the store answers, so no other host can be chosen' };
  }

  /** Returns undefined if the record has to be read again. */
  async #giveUpOnce({ place, modRevision }: KnownPlace, order: MoveOrder, incident: Incident): Promise<ActOutcome | undefined> {
    const { host, stamp } = this.#options;
    const { subject } = place;
    const isHere = this.#isOwn(place.where);
    if (sameOrder(place.order, order) || !isHere)
      return { kind: 'done', detail: isHere ? `it has moved to ${host}` : (this.elsewhere(subject) ?? '') };
    const tried = withHost(place.order?.incident === order.incident ? place.refused : [], host);
    if (!this.canMove(subject, order.incident, order.isRequested === true ? 'operator' : 'controller'))
      return { kind: 'not-here', detail: `no other host that may run it is available: ${tried.join(', ')} tried` };
    const where: Whereabouts = { kind: 'given-up', from: host, since: stamp() };
    const decisions = this.planned?.decisionsOn(subject) ?? place.decisions;
    const next = withDigest({ ...place, order, refused: tried, where, decisions }, this.#movables.get(subject)?.digest);
    const record: Write = { kind: 'put', key: incidentKey(incident.id), value: encodeIncident(incident) };
    if (!(await this.book.write(next, modRevision, { writes: [record] }).catch(() => false))) return undefined;
    this.#here.delete(subject);
    return { kind: 'done', detail: `given up by ${host}: the controller chooses another host` };
  }

  readonly #isOwn = (where: Whereabouts): boolean => where.kind === 'at' && where.host === this.#options.host;

  #mayRun(movable: Movable): boolean {
    const { subject, whenCutOff } = movable;
    const known = this.book.get(subject);
    if (known !== undefined && this.planned?.isGuest(known.place)) return true;
    const { isHere } = recall(this.#options.journal.memory, subject);
    if (known === undefined) return whenCutOff === 'run' && (isHere ?? this.#isOwn(this.#firstPlaceOf(movable).where));
    return this.#isOwn(known.place.where) && (whenCutOff === 'run' || this.book.isConfirmed(known));
  }

  #remember(subject: string, isHere: boolean, filesOn?: string): void {
    const known = recall(this.#options.journal.memory, subject);
    if (known.isHere !== isHere || known.filesOn !== filesOn)
      this.#options.journal.note({ kind: 'placed', subject, isHere, filesOn });
  }

  #afterRound(): void {
    this.#mindHold();
    this.publisher.review(this.book.hosts.records);
  }

  /** This needs its own timer, because a round may be waiting for the store when the hold runs out. */
  #mindHold(): void {
    const { clock } = this.#options;
    this.#deadline?.cancel();
    if (this.hold.isValid) this.#deadline = clock.after(Math.max(1, this.hold.endsAt - clock.now()), () => this.#mindHold());
    this.#tellHold();
    if (!this.hold.isValid) for (const subject of this.#adopted ?? []) this.#here.add(subject);
    for (const subject of this.#here) {
      const reason = this.#whyUnconfirmed(subject) !== undefined ? this.hold.whyLapsed : this.objectionTo(subject);
      // A copy that may run twice is never fenced. If a failed move has left one here, the next round stops it in order.
      if (reason === undefined || this.#movables.get(subject)?.whenCutOff === 'run') continue;
      this.#here.delete(subject);
      this.#callbacks.onAway(subject, reason, 'now');
    }
  }

  /** Rejects when the store does not answer. */
  async #look(): Promise<void> {
    await this.hold.renew();
    if (this.hold.session === undefined) return;
    await this.book.look();
    await this.promises.expire(this.book.hosts.records);
    await this.#followAll();
    await this.planned?.round();
    if (this.planned?.isBusy === true) await this.#followAll();
  }

  async #followAll(): Promise<void> {
    for (const subject of new Set([...this.#movables.keys(), ...this.book.subjects])) {
      const known = await this.book.refresh(subject);
      const movable = this.#movables.get(subject);
      if (movable !== undefined) await (known === undefined ? this.#settle(movable) : this.#follow(known, movable));
      else if (known !== undefined) await this.#clear(known);
    }
  }

  async #clear(known: KnownPlace): Promise<void> {
    const { subject } = known.place;
    await this.#leftovers.clear(known);
    const where = this.book.get(subject)?.place.where;
    const wasHere = recall(this.#options.journal.memory, subject).isHere === true;
    if (wasHere && (where === undefined || !this.#isOwn(where))) this.#remember(subject, false);
  }

  #firstPlaceOf(movable: Movable): Place {
    return firstPlaceOf(movable, this.book.firstHostOf(movable.subject, this.#movables), this.#options);
  }

  /** Places a new subject. */
  async #settle(movable: Movable): Promise<void> {
    const place = this.#firstPlaceOf(movable);
    if ((await this.book.write(this.#declared(place, movable), 0)) && this.#isOwn(place.where)) this.#arrive(place.subject);
  }

  /** Acts on this host according to the record in the store. */
  async #follow(known: KnownPlace, movable: Movable): Promise<void> {
    const { place, modRevision } = known;
    const { where, subject } = place;
    const { host, stamp } = this.#options;
    if (this.#accepted.has(subject)) return this.#writeRelease(known, movable);
    if (where.kind === 'ordered' && where.to === host) return this.#take(known, movable);
    if (!this.#isOwn(where)) return this.#followOther(known, movable);
    // The host that runs it states its current declaration.
    const isNews = where.kind === 'at' && (where.expected === true || where.resumedBy !== undefined);
    const next = this.#declared(isNews ? { ...place, where: { kind: 'at', host, since: stamp() } } : place, movable);
    if (encodePlace(next) !== encodePlace(place)) await this.book.write(next, modRevision);
    this.#arrive(subject);
    await this.shareRuns(subject);
  }

  async #followOther(known: KnownPlace, movable: Movable): Promise<void> {
    const { place, modRevision } = known;
    const { where, subject } = place;
    const { host } = this.#options;
    if (this.planned?.isGuest(place)) return this.#arrive(subject);
    this.#leave(place);
    const isOutdated = where.kind === 'given-up' && where.from === host && digestOf(place) !== movable.digest;
    if (isOutdated) return void (await this.book.write(withDigest(place, movable.digest), modRevision));
    // A lost host cannot record that this one was added since.
    if (this.#runsNowhere(place) && !place.hosts.includes(host))
      return void (await this.book.write({ ...place, hosts: withHost(place.hosts, host) }, modRevision));
    if (mayWaiveFiles(place, movable, this.book.hosts))
      return void (await this.book.write(withFiles(place, undefined, movable), modRevision));
    if (filesKeeping(place) !== undefined) return;
    return where.kind === 'at' && !movable.hosts.includes(where.host) ? this.#takeBack(known, movable, where.host) : undefined;
  }

  /** Its host is no longer declared, so another one is found once no process of it lives there. */
  async #takeBack({ place, modRevision }: KnownPlace, movable: Movable, from: string): Promise<void> {
    if ('resumedBy' in place.where && this.#isOrphaned(place.subject, from))
      await this.promises.abandon(from, this.book.hosts.records);
    const latest = await this.book.readHost(from);
    const mayLive = latest.isHeld(from) && latest.leftOn(from)?.includes(place.subject) !== false;
    if (mayLive) return;
    // Only the controller's replacement of a lost member announces its successor to the store.
    if (movable.moveAfterMs !== undefined) return await this.promises.abandon(from, this.book.hosts.records);
    const where: Whereabouts = { kind: 'given-up', from, since: this.#options.stamp() };
    await this.book.write(this.#declared({ ...place, where }, movable), modRevision, { when: [latest.unchanged(hostKey(from))] });
  }

  readonly #declared = (place: Place, movable: Movable): Place => withDeclaration(place, movable, this.#options);

  #arrive(subject: string): void {
    if (!this.isMovable(subject) || this.#here.has(subject) || this.#whyUnconfirmed(subject) !== undefined) return;
    this.#here.add(subject);
    this.#remember(subject, true);
    this.#tellHold();
    if (this.objectionTo(subject) === undefined) this.#callbacks.onHere(subject, this.movedFor(subject));
    else this.#here.delete(subject);
  }

  /** Only singletons are passed on. Other instances may keep running while another host starts them. */
  #tellHold(): void {
    const { isValid, endsAt, watchdogFencesAt, session } = this.hold;
    const isSingleton = (subject: string): boolean => this.#movables.get(subject)?.whenCutOff === 'stop';
    const lives = (subject: string): boolean => recall(this.#options.journal.memory, subject).process !== undefined;
    if (session !== undefined) this.#adopted ??= [...this.#movables.keys()];
    this.#adopted &&= this.#adopted.filter((each) => isSingleton(each) && lives(each) && this.book.get(each) === undefined);
    const once = [...this.#here, ...(this.#adopted ?? [])].filter(isSingleton);
    if (isValid) this.#cover.update(once, endsAt, () => this.#callbacks.onHold(once, watchdogFencesAt));
  }

  /** Only a restored store takes a running singleton away, and the other host does not wait for an orderly stop. */
  #leave(place: Place): void {
    const { subject } = place;
    const { isHere, process } = recall(this.#options.journal.memory, subject);
    if (isHere === true && activeMove(place) === undefined) this.#callbacks.onTaken?.(subject);
    const isSettled =
      place.where.kind === 'at' && !place.where.expected && activeMove(place) === undefined && process === undefined;
    const left = isSettled ? this.#options.files?.abandon(subject) : undefined;
    if (left?.kind === 'seen') this.#callbacks.onFilesLeft?.(subject, left);
    const isRunning = this.#here.delete(subject) && process !== undefined;
    const how = isRunning && this.#movables.get(subject)?.whenCutOff === 'stop' ? 'now' : 'in order';
    this.#remember(subject, false, place.files && lastHostOf(place.where));
    this.#callbacks.onAway(subject, `it ${this.elsewhere(subject) ?? 'runs elsewhere'}`, how);
  }

  /**
   * An order is not carried out if its controller has been deposed or has given it anew since. Only the controller judges
   * its expiry, so that clocks of different hosts are never compared.
   */
  async #take({ place, modRevision }: KnownPlace, movable: Movable): Promise<void> {
    const { host, stamp } = this.#options;
    const { subject, where, refused } = place;
    if (where.kind !== 'ordered') return;
    const { epoch, from } = where;
    const noRoom = await this.#callbacks.roomFor(subject);
    if (this.#movables.get(subject) !== movable) return;
    // A restraint or a file may be newer than the order.
    const own = { restraints: this.#options.ownRestraints(), declarations: new Map([[host, declarationOf([movable])]]) };
    const [restraint] = whyNotTake(place, { host, asker: askerOf(place) }, own);
    const why = noRoom === undefined ? restraint && `is not taken ${restraint.text}` : `there is no room: ${noRoom}`;
    if (why !== undefined) {
      this.#callbacks.tell(subject, `${subject} is assigned to this host, and ${why}`);
      const next: Place = { ...place, refused: withHost(refused, host), where: { kind: 'given-up', from, since: stamp() } };
      return void (await this.book.write(next, modRevision));
    }
    const when = [
      { key: CONTROLLER_KEY, createRevision: epoch },
      { key: hostKey(host), modRevision: this.hold.modRevision },
    ];
    const next = this.#declared({ ...place, where: { kind: 'at', host, since: stamp() } }, movable);
    if (!(await this.book.write(next, modRevision, { when })) || this.objectionTo(subject) !== undefined) return;
    this.#callbacks.tell(subject, `${subject} is taken over from ${from}, by the order of the controller of epoch ${epoch}`);
    this.#arrive(subject);
  }
}
