// The controller's part in placement: it orders instances that were given up, or lost with their host, to another host.
// An order is a record in the store. Every write compares the controller epoch and the record that it changes, so an
// order is given once, even if a controller dies or is deposed in the middle of it.
//
// The transaction itself checks that the host's hold is gone. A host that comes back at the last moment keeps its
// instances.

import type { Millis } from '@reknit/base';
import { joined, say } from '@reknit/base/codes';
import type { HostEvidence, Need } from '@reknit/health';
import type { CallOptions, DataLoss, KeyValue, Policy, Transaction, Write } from '@reknit/model';
import { componentOf, decodeIncident, encodeIncident, enter, type Incident, incidentKey, isFinal } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { Term } from '../controller/duty-loop.js';
import type { ControllerElection } from '../controller/election.js';
import { lastHostOf } from './declarations.js';
import { incidentOfLoss, incidentOfStranding, type Loss } from './host-gone.js';
import { HostRecords } from './host-records.js';
import { decodePlace, encodePlace, hostKey, PLACEMENT_PREFIX, type Place, placeKey } from './place.js';
import { ORDER_MS, type PlannedMove, planMoves, type Stranded, strandedAmong } from './plan-moves.js';
import { type RecordSource, readRecords } from './read-records.js';
import { isUnfit } from './unfit-hosts.js';

const ROUND_EVERY_MS: Millis = 1000;

export interface DispatcherOptions extends RecordSource {
  /** Returns undefined for a subject that is not declared on this host. */
  readonly policyOf: (subject: string) => Policy | undefined;
  /** Lists all hosts with their last reports. */
  readonly hosts?: () => readonly HostEvidence[];
  readonly clock: Clock;
  readonly stamp: () => number;
  readonly observer: string;
  readonly election: Pick<ControllerElection, 'epoch' | 'commit' | 'resign'>;
  /** Tells whether the instance still proves its identity at that endpoint, although its agent is gone. */
  readonly answers: (subject: string, endpoint: string) => Promise<boolean>;
  /** Returns what would be lost if the subject began anew on another host. */
  readonly lossWithout?: (place: Place) => Promise<DataLoss | undefined>;
  /** Why this agent may give no order at all. The restraints of hosts are read from the store. */
  readonly objectionTo: (subject: string) => string | undefined;
  readonly onWritten: (incident: Incident, text: string) => void;
  readonly tell: (subject: string, text: string) => void;
}

type Read<Value> = { readonly value: Value; readonly modRevision: number };

const putIncident = (incident: Incident): Write => ({
  kind: 'put',
  key: incidentKey(incident.id),
  value: encodeIncident(incident),
});

const isAlike = (first: Place, second: Place): boolean =>
  componentOf(first.subject) === componentOf(second.subject) && lastHostOf(first.where) === lastHostOf(second.where);

export class Dispatcher {
  readonly term: Term;
  readonly #options: DispatcherOptions;
  readonly #call: CallOptions;
  /** The records of the last round. */
  #read: HostRecords = new HostRecords();
  /** The monotonic time at which a round first read each record in its current state. */
  readonly #readAt: WeakMap<KeyValue, Millis> = new WeakMap();
  /** The monotonic time at which a round first found each host's hold gone. */
  readonly #missingSince: Map<string, Millis> = new Map();

  /** The last report that each subject runs nowhere. */
  readonly #reported: Map<string, Need> = new Map();
  /** The subjects that ran nowhere in the last round. */
  #stranded: readonly string[] = [];
  /** The last loss for which each subject was left on its lost host. */
  readonly #losses: Map<string, string | undefined> = new Map();

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#call = { timeoutMs: options.callTimeoutMs };
    this.term = new Term({ ...options, everyMs: ROUND_EVERY_MS, work: (controllerEpoch) => this.#work(controllerEpoch) });
  }

  /** True if it may run on several hosts. The host that takes it then finishes its open incident. */
  hasPlace(subject: string): boolean {
    return this.#read.records.has(placeKey(subject));
  }

  /** The instances that run nowhere until a person acts. Only the controller knows of them. */
  needs(): readonly Need[] {
    if (this.#options.election.epoch() === undefined) return [];
    return this.#stranded.flatMap((subject) => this.#reported.get(subject) ?? []);
  }

  async #work(controllerEpoch: number): Promise<void> {
    await this.#look();
    const places = [...this.#read.records.values()].flatMap(({ value }) => decodePlace(value) ?? []);
    const hosts = new Set(places.flatMap((place) => place.hosts));
    const held = new Set([...hosts].filter((host) => this.#read.isHeld(host)));
    const { clock, objectionTo, policyOf } = this.#options;
    this.#noteMissing(hosts, held);
    const missingMs = (host: string): Millis => clock.now() - (this.#missingSince.get(host) ?? clock.now());
    const ageMs = ({ subject }: Place): Millis => this.#ageOf(placeKey(subject));
    const question = {
      places,
      held,
      open: new Set([...held].filter((host) => this.#read.hasAgent(host))),
      epoch: controllerEpoch,
      ageMs,
      missingMs,
      isUnfit: (place: Place, host: string) =>
        isUnfit(place, host, policyOf(place.subject)?.jobs ?? [], this.#options.hosts?.() ?? []),
      restraints: this.#read.restraints,
      declarations: this.#read.declarations,
    };
    const isDue = async (place: Place): Promise<boolean> =>
      objectionTo(place.subject) === undefined && !(await this.#livesOn(place));
    for (const move of planMoves(question))
      if ((await isDue(move.place)) && !(await this.#wouldLoseData(move))) await this.#order(move, controllerEpoch);
    const due: Stranded[] = [];
    for (const stranded of strandedAmong(question)) if (await isDue(stranded.place)) due.push(stranded);
    for (const stranded of due) await this.#report(stranded, due, controllerEpoch);
    this.#stranded = due.map(({ place }) => place.subject);
    for (const place of places)
      if (place.where.kind === 'at' && held.has(place.where.host))
        await this.#closeReport(place, place.where.host, controllerEpoch);
  }

  /** The place names the incident, so that it is written once, whichever controller reports it. */
  async #report({ place, reason, next }: Stranded, all: readonly Stranded[], controllerEpoch: number): Promise<void> {
    const { onWritten } = this.#options;
    const { subject, where, stranded } = place;
    if (stranded !== undefined && this.#reported.get(subject)?.incident.id === stranded) return;
    const from = lastHostOf(where);
    let incident = stranded === undefined ? undefined : (await this.#open(incidentKey(stranded)))?.value;
    if (incident === undefined) {
      const written = await this.#writeDown({ place, from }, controllerEpoch, (loss) => incidentOfStranding(loss, reason.text));
      if (!(await this.#commit(controllerEpoch, { ...place, stranded: written.incident.id }, written))) return;
      incident = written.incident;
      onWritten(incident, `${subject}: ${reason.text}`);
    }
    // One report tells of all instances of a component that the same host has left. The next one is reported once this one runs.
    const alike = all.map((each) => each.place).filter((each) => each !== place && isAlike(each, place));
    if (alike.some((each) => this.#isReported(each))) return;
    const others = alike.length === 0 ? [] : [`the same goes for ${alike.map((each) => each.subject).join(', ')}`];
    const told = say('page.stranded', { reason: joined([say('instance.named', { name: subject, reason }), ...others]) });
    this.#reported.set(subject, { kind: 'stranded', incident, reason: told, next });
  }

  /** A place that was read before its incident was written does not name that yet. */
  #isReported({ subject, stranded }: Place): boolean {
    const reported = this.#reported.get(subject)?.incident.id;
    return reported !== undefined && (stranded === undefined || stranded === reported);
  }

  /** A move has closed the incident already; the return of its host has not. */
  async #closeReport({ stranded, ...place }: Place, host: string, controllerEpoch: number): Promise<void> {
    if (stranded === undefined) return;
    const expiry = this.#expiry(await this.#open(incidentKey(stranded)), `it is assigned to ${host} again`);
    await this.#commit(controllerEpoch, place, expiry);
    this.#reported.delete(place.subject);
  }

  #noteMissing(hosts: ReadonlySet<string>, held: ReadonlySet<string>): void {
    for (const host of this.#missingSince.keys()) if (held.has(host) || !hosts.has(host)) this.#missingSince.delete(host);
    for (const host of hosts)
      if (!held.has(host) && !this.#missingSince.has(host)) this.#missingSince.set(host, this.#options.clock.now());
  }

  /** The subject keeps its place then, so that it runs with its data again if its host returns. */
  async #wouldLoseData({ place, from, isHostGone }: PlannedMove): Promise<boolean> {
    const { subject } = place;
    const loss = isHostGone ? await this.#options.lossWithout?.(place) : undefined;
    if (loss !== undefined && loss.text !== this.#losses.get(subject))
      this.#options.tell(subject, `${subject} stays on ${from}: its move ${loss.text}; bring ${from} back, or run  ${loss.next}`);
    this.#losses.set(subject, loss?.text);
    return loss !== undefined;
  }

  async #livesOn({ subject, endpoint, where }: Place): Promise<boolean> {
    return where.kind === 'at' && endpoint !== undefined && (await this.#options.answers(subject, endpoint));
  }

  async #look(): Promise<void> {
    const { store, clock } = this.#options;
    const marks = await store.listKeys('_system', PLACEMENT_PREFIX, this.#call);
    this.#read = new HostRecords(await readRecords(this.#options, marks, this.#read.records));
    for (const record of this.#read.records.values()) if (!this.#readAt.has(record)) this.#readAt.set(record, clock.now());
  }

  #ageOf(key: string): Millis {
    const record = this.#read.records.get(key);
    const readAt = record === undefined ? undefined : this.#readAt.get(record);
    return readAt === undefined ? 0 : this.#options.clock.now() - readAt;
  }

  async #order(move: PlannedMove, controllerEpoch: number): Promise<void> {
    const { place, from, to, isHostGone } = move;
    const { clock, tell, onWritten } = this.#options;
    const lost = isHostGone ? await this.#writeDown(move, controllerEpoch, incidentOfLoss) : undefined;
    const where = { kind: 'ordered', to, from, epoch: controllerEpoch, expiresAt: clock.wall() + ORDER_MS } as const;
    const order = lost === undefined ? {} : { order: { incident: lost.incident.id, step: 0, attempt: 1 }, refused: [from] };
    const when = lost === undefined ? [] : [{ key: hostKey(from), createRevision: 0 }, ...lost.when];
    if (!(await this.#commit(controllerEpoch, { ...place, ...order, where }, { when, writes: lost?.writes ?? [] }))) return;
    const text = `${place.subject}: ordered from ${from} to ${to}`;
    if (lost === undefined) tell(place.subject, text);
    else onWritten(lost.incident, `${text}: no agent on ${from} has reached the store for too long`);
  }

  /** Prepares the incident for the same transaction as the order, so that the host that takes the instance finds it. */
  async #writeDown(
    move: Pick<PlannedMove, 'place' | 'from'>,
    controllerEpoch: number,
    describe: (loss: Loss) => Incident,
  ): Promise<Transaction & { readonly incident: Incident }> {
    const { stamp, observer } = this.#options;
    const { subject } = move.place;
    const before = await this.#lastOpen(subject);
    const policy = this.#options.policyOf(subject);
    const incident = describe({ move, subject, policy, at: stamp(), epoch: controllerEpoch, observer, before: before?.value });
    const { when, writes } = this.#expiry(before, `its host ${move.from} is gone: continued as incident ${incident.id}`);
    const isNew = { key: incidentKey(incident.id), modRevision: 0 };
    return { incident, when: [isNew, ...when], writes: [putIncident(incident), ...writes] };
  }

  #expiry(open: Read<Incident> | undefined, reason: string): Transaction {
    if (open === undefined) return { when: [], writes: [] };
    const closed = enter(open.value, { kind: 'expired', at: this.#options.stamp(), reason });
    return { when: [{ key: incidentKey(closed.id), modRevision: open.modRevision }], writes: [putIncident(closed)] };
  }

  /** Writes the place together with the rest, unless it has changed since this round has read it. */
  async #commit(controllerEpoch: number, place: Place, { when, writes }: Transaction): Promise<boolean> {
    const put: Write = { kind: 'put', key: placeKey(place.subject), value: encodePlace(place) };
    const { election } = this.#options;
    return (await election.commit(controllerEpoch, [this.#read.unchanged(put.key), ...when], [put, ...writes])).committed;
  }

  /** Returns the incident that the lost host had begun and cannot finish. */
  async #lastOpen(subject: string): Promise<Read<Incident> | undefined> {
    const { store } = this.#options;
    const marks = await store.listKeys('_system', incidentKey(`${subject}-`), this.#call);
    const newest = [...marks].sort((a, b) => b.modRevision - a.modRevision)[0];
    const open = newest === undefined ? undefined : await this.#open(newest.key);
    return open?.value.subject === subject ? open : undefined;
  }

  /** Returns undefined unless the key holds an incident that is not final. */
  async #open(key: string): Promise<Read<Incident> | undefined> {
    const found = await this.#options.store.get('_system', key, this.#call);
    const incident = found === undefined ? undefined : decodeIncident(found.value);
    if (found === undefined || incident === undefined || isFinal(incident)) return undefined;
    return { value: incident, modRevision: found.modRevision };
  }
}
