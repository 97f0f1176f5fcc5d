// Reads and writes the placement records in the store for one agent. Each round lists the keys and reads the records that
// have changed. Each write wins or loses as a whole against concurrent writers.

import type { CallOptions, Condition, LeaseId, Write } from '@reknit/model';
import { componentOf, isNewer, sayKeptFiles } from '@reknit/model';
import { chooseHost, type Layout, nextHostOf } from './choose-host.js';
import { mayDeclare } from './declarations.js';
import { isOrphaned } from './hold-promises.js';
import type { HostHold } from './host-hold.js';
import { HostRecords } from './host-records.js';
import { decodePlace, encodePlace, hostKey, type Movable, PLACEMENT_PREFIX, type Place, placeKey } from './place.js';
import { type RecordSource, readRecords } from './read-records.js';

export interface KnownPlace {
  readonly place: Place;
  readonly modRevision: number;
  /** The host's session under which it was last read. Under another session it has to be read again. */
  readonly session: LeaseId | undefined;
}

export class PlacementStore {
  readonly #options: RecordSource;
  readonly #call: CallOptions;
  readonly #hold: HostHold;
  readonly #known: Map<string, KnownPlace> = new Map();
  /** By subject, the revision that an unanswered write may yet replace with a record that moves the instance. */
  readonly #inDoubt: Map<string, number> = new Map();
  /** The revisions of the keys at the last poll. */
  #revisions: ReadonlyMap<string, number> = new Map();
  /** The records of hosts and their restraints at the last poll. */
  hosts: HostRecords = new HostRecords();
  /** The session in which each host was last seen open. After the store has lost its records, none counts as gone. */
  readonly #seenIn: Map<string, LeaseId | undefined> = new Map();

  constructor(options: RecordSource, hold: HostHold) {
    this.#options = options;
    this.#call = { timeoutMs: options.callTimeoutMs };
    this.#hold = hold;
  }

  get(subject: string): KnownPlace | undefined {
    return this.#known.get(subject);
  }

  /** True if the record was read under the hold that is in force, and this agent cannot have changed it since. */
  isConfirmed({ place, modRevision, session }: KnownPlace): boolean {
    return session === this.#hold.session && this.#hold.isValid && this.#inDoubt.get(place.subject) !== modRevision;
  }

  /** Only the earlier instances of its component count, so that all hosts choose alike. A host that is still to start is awaited. */
  firstHostOf(subject: string, movables: ReadonlyMap<string, Movable>): string | undefined {
    const layout: Layout = new Map();
    const isDrained = (host: string): boolean => this.hosts.drains.has(host);
    const isGone = (host: string): boolean =>
      this.#seenIn.has(host) && this.#seenIn.get(host) === this.#hold.session && !this.hosts.hasAgent(host);
    for (const [each, { hosts }] of movables) {
      if (componentOf(each) !== componentOf(subject) || layout.has(subject)) continue;
      const known = this.get(each);
      layout.set(each, known ? nextHostOf(known.place) : chooseHost(each, hosts, layout, isDrained, isGone));
    }
    return layout.get(subject);
  }

  /** Says where an instance of another host is, after the word "it". */
  describe({ subject, where, files }: Place, declaredHosts: readonly string[]): string {
    if (where.kind === 'ordered') return `is to run on ${where.to}`;
    if (where.kind === 'given-up') return `is released by ${where.from}; looking for another host`;
    if (where.expected === true) return `is to run on ${where.host}`;
    if (!this.hosts.isHeld(where.host)) return `was last on ${where.host}, whose agent is lost`;
    if (isOrphaned(where.host, this.hosts.records, declaredHosts))
      return `was last on ${where.host}, which no declared host can prove lost; if it is off, run  reknit resume ${subject}`;
    const stays = files === undefined ? '' : `, and stays there: ${sayKeptFiles(subject, files).text}`;
    if (!mayDeclare(this.hosts.declarations.get(where.host), subject))
      return `was last on ${where.host}, whose file no longer lets it move${stays}`;
    return this.hosts.leftOn(where.host)?.includes(subject) === false
      ? `is stopped on ${where.host}${stays}`
      : `runs on ${where.host}`;
  }

  async look(): Promise<void> {
    const before = [...this.#known];
    const marks = await this.#options.store.listKeys('_system', PLACEMENT_PREFIX, this.#call);
    const ofHosts = marks.filter(({ key }) => !key.startsWith(placeKey('')));
    this.hosts = new HostRecords(await readRecords(this.#options, ofHosts, this.hosts.records));
    this.#revisions = new Map(marks.map(({ key, modRevision }) => [key, modRevision]));
    for (const host of this.hosts.declarations.keys()) if (this.hosts.hasAgent(host)) this.#seenIn.set(host, this.#hold.session);
    for (const subject of this.#known.keys()) if (!this.#revisions.has(placeKey(subject))) this.#known.delete(subject);
    // A store that was restored lists lower revisions than were known before the call. Those records are read again.
    for (const [subject, known] of before)
      if (this.#known.get(subject) === known && known.modRevision > this.#revisions.get(placeKey(subject))!)
        this.#known.set(subject, { ...known, modRevision: 0 });
  }

  /** The subjects that had a placement record at the last poll. */
  get subjects(): readonly string[] {
    const prefix = placeKey('');
    return [...this.#revisions.keys()].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  }

  /** Reads the record again. Returns undefined if the subject has not been placed yet. */
  async refresh(subject: string): Promise<KnownPlace | undefined> {
    const { session } = this.#hold;
    const revision = this.#revisions.get(placeKey(subject));
    const known = this.#known.get(subject);
    if (revision === undefined) return undefined;
    if (known?.modRevision === revision && this.#inDoubt.get(subject) === revision) {
      // A new revision voids the unanswered write.
      await this.write(known.place, revision);
      return this.get(subject);
    }
    if (known !== undefined && known.modRevision >= revision) return this.#keep({ ...known, session });
    const found = await this.#options.store.get('_system', placeKey(subject), this.#call);
    const place = found === undefined ? undefined : decodePlace(found.value);
    return found === undefined || place === undefined
      ? undefined
      : this.#keep({ place, modRevision: found.modRevision, session });
  }

  /** Reads the record of one host again. */
  async readHost(host: string): Promise<HostRecords> {
    return new HostRecords(await readRecords(this.#options, [{ key: hostKey(host), modRevision: 0 }], new Map()));
  }

  /** Returns false if another writer was faster. The next poll reads its result. */
  async write(
    place: Place,
    modRevision: number,
    { when = [], writes = [] }: { readonly when?: readonly Condition[]; readonly writes?: readonly Write[] } = {},
  ): Promise<boolean> {
    const key = placeKey(place.subject);
    const { session } = this.#hold;
    const before = this.get(place.subject)?.place.where;
    const stays = place.where.kind === 'at' && before?.kind === 'at' && before.host === place.where.host;
    const put: Write = { kind: 'put', key, value: encodePlace(place) };
    const transaction = { when: [{ key, modRevision }, ...when], writes: [put, ...writes] };
    const outcome = await this.#options.store.transact('_system', transaction, this.#call).catch((error: unknown) => {
      if (!stays) this.#inDoubt.set(place.subject, modRevision);
      throw error;
    });
    if (outcome.committed) this.#keep({ place, modRevision: outcome.revision, session });
    return outcome.committed;
  }

  /** Returns whether the store has these runs, or later ones. Never rejects. */
  async writeRuns(subject: string, runs: Place['runs']): Promise<boolean> {
    const known = this.get(subject);
    if (!isNewer(runs, known?.place.runs)) return true;
    return known !== undefined && (await this.write({ ...known.place, runs }, known.modRevision).catch(() => false));
  }

  /** Does nothing when the place has changed since it was read. */
  async remove(subject: string, modRevision: number): Promise<void> {
    const key = placeKey(subject);
    const transaction = { when: [{ key, modRevision }], writes: [{ kind: 'delete', key } as const] };
    if ((await this.#options.store.transact('_system', transaction, this.#call)).committed) this.#known.delete(subject);
  }

  #keep(known: KnownPlace): KnownPlace {
    this.#known.set(known.place.subject, known);
    return known;
  }
}
