// The places in the store as one agent reads and writes them: a look at the keys each round, a read of what has changed, and
// writes that win or lose as a whole against whoever writes at the same time.
import type { CallOptions, Condition, LeaseId, StoreClient, Write } from '../store-client.js';
import { type Declarations, declarationsAmong } from './declarations.js';
import type { HostHold } from './host-hold.js';
import { type HostRestraint, restraintsAmong } from './host-restraint.js';
import {
  decodeHost,
  decodePlace,
  encodePlace,
  type HostRecord,
  hostKey,
  PLACEMENT_PREFIX,
  type Place,
  placeKey,
} from './place.js';
import { type Records, readRecords } from './read-records.js';

export interface KnownPlace {
  readonly place: Place;
  readonly modRevision: number;
  /** The session of this host under which it was read last: under another one it has to be read again. */
  readonly session: LeaseId | undefined;
}

export interface PlaceBookOptions {
  readonly store: StoreClient;
  readonly callTimeoutMs: number;
}

export class PlaceBook {
  readonly #options: PlaceBookOptions;
  readonly #hold: HostHold;
  readonly #known: Map<string, KnownPlace> = new Map();
  /** As the last look found them. */
  #revisions: ReadonlyMap<string, number> = new Map();
  /** Of hosts and their restraints, as the last look found them. */
  records: Records = new Map();
  restraints: readonly HostRestraint[] = [];
  declarations: Declarations = new Map();
  #left: ReadonlyMap<string, HostRecord['left']> = new Map();

  constructor(options: PlaceBookOptions, hold: HostHold) {
    this.#options = options;
    this.#hold = hold;
  }

  get(subject: string): KnownPlace | undefined {
    return this.#known.get(subject);
  }

  /** Its hold stands, or it has left in order. */
  isHeld(host: string): boolean {
    return this.#revisions.has(hostKey(host));
  }

  /** What lives on there since its agent has ended in order; undefined: it has not. */
  leftOn(host: string): HostRecord['left'] {
    return this.#left.get(hostKey(host));
  }

  /** Its agent is at work, and could take an instance. */
  isOpen(host: string): boolean {
    return this.isHeld(host) && this.leftOn(host) === undefined;
  }

  async look(): Promise<void> {
    const marks = await this.#options.store.listKeys('_system', PLACEMENT_PREFIX, this.#call());
    const ofHosts = marks.filter(({ key }) => !key.startsWith(placeKey('')));
    this.records = await readRecords(this.#options, ofHosts, this.records);
    this.restraints = restraintsAmong(this.records);
    this.declarations = declarationsAmong(this.records);
    this.#left = new Map([...this.records].map(([key, { value }]) => [key, decodeHost(value)?.left]));
    this.#revisions = new Map(marks.map(({ key, modRevision }) => [key, modRevision]));
    for (const subject of this.#known.keys()) if (!this.#revisions.has(placeKey(subject))) this.#known.delete(subject);
  }

  /** All that have a place, as the last look found them. */
  get subjects(): readonly string[] {
    const prefix = placeKey('');
    return [...this.#revisions.keys()].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  }

  /** As it is now; undefined when nobody has said yet where the subject runs. */
  async refresh(subject: string): Promise<KnownPlace | undefined> {
    const { session } = this.#hold;
    const revision = this.#revisions.get(placeKey(subject));
    const known = this.#known.get(subject);
    if (revision === undefined) return undefined;
    if (known !== undefined && known.modRevision >= revision) return this.#keep({ ...known, session });
    const found = await this.#options.store.get('_system', placeKey(subject), this.#call());
    const place = found === undefined ? undefined : decodePlace(found.value);
    return found === undefined || place === undefined
      ? undefined
      : this.#keep({ place, modRevision: found.modRevision, session });
  }

  async hostRecord(host: string): Promise<{ readonly record: HostRecord | undefined; readonly unchanged: Condition }> {
    const key = hostKey(host);
    const found = await this.#options.store.get('_system', key, this.#call());
    return {
      record: found === undefined ? undefined : decodeHost(found.value),
      unchanged: { key, modRevision: found?.modRevision ?? 0 },
    };
  }

  /** False when somebody was faster: the next look finds what stands. */
  async write(
    place: Place,
    modRevision: number,
    { when = [], writes = [] }: { readonly when?: readonly Condition[]; readonly writes?: readonly Write[] } = {},
  ): Promise<boolean> {
    const key = placeKey(place.subject);
    const { session } = this.#hold;
    const put: Write = { kind: 'put', key, value: encodePlace(place) };
    const transaction = { when: [{ key, modRevision }, ...when], writes: [put, ...writes] };
    const outcome = await this.#options.store.transact('_system', transaction, this.#call());
    if (outcome.committed) this.#keep({ place, modRevision: outcome.revision, session });
    return outcome.committed;
  }

  /** Does nothing when the place has changed since it was read. */
  async remove(subject: string, modRevision: number): Promise<void> {
    const key = placeKey(subject);
    const transaction = { when: [{ key, modRevision }], writes: [{ kind: 'delete', key } as const] };
    if ((await this.#options.store.transact('_system', transaction, this.#call())).committed) this.#known.delete(subject);
  }

  #keep(known: KnownPlace): KnownPlace {
    this.#known.set(known.place.subject, known);
    return known;
  }

  #call(): CallOptions {
    return { timeoutMs: this.#options.callTimeoutMs };
  }
}
