// Writes to every instance all the time, replicates, and checks what was acknowledged.
import type { Millis } from '@reknit/base';
import { generationOf } from '@reknit/failover';
import type { ReplicationSettings } from '@reknit/model';
import type { Database } from './database.js';
import { WRITE_BYTES } from './files.js';
import type { FailoverWorld } from './world.js';

const WRITE_EVERY_MS: Millis = 100;

export interface Acknowledged {
  readonly id: number;
  readonly at: Millis;
  /** Its index in the log. */
  readonly place: number;
}

export type AllowedLoss = 'nothing' | 'as declared' | 'anything';

/** Where disks fail, a promotion may lack writes through no fault of Reknit's, so another rule judges it. */
export interface LossJudge {
  /** Returns the writes that were lost earlier, and are served again. */
  promoted(database: Database, lost: readonly Acknowledged[], allowed: AllowedLoss): readonly Acknowledged[];
  overwriting(database: Database): void;
}

export class Clients {
  judge: LossJudge | undefined;
  acknowledged: Acknowledged[] = [];
  /** The longest time without an acknowledgement. A test resets it. */
  longestGapMs: Millis = 0;
  /** The instances that receive nothing, although they are connected. */
  readonly lagging: Set<string> = new Set();
  /** A host that was frozen may wake up as a primary. Only its synchronous replica then keeps it from acknowledging. */
  readonly excused: Set<string> = new Set();
  readonly #world: FailoverWorld;
  readonly #databases: readonly Database[];
  readonly #settings: ReplicationSettings;
  readonly #waiting: Map<Database, { readonly process: string | undefined; readonly id: number; readonly place: number }[]> =
    new Map();
  /** The datasets that were promoted, and the acknowledged writes that the last restore has undone. */
  readonly #promoted: Set<string | undefined> = new Set();
  #undone: readonly Acknowledged[] = [];
  #lastId = 0;
  #lastAcknowledgedAt: Millis = 0;
  #newest: Database | undefined;

  constructor(world: FailoverWorld, databases: readonly Database[], settings: ReplicationSettings) {
    this.#world = world;
    this.#databases = databases;
    this.#settings = settings;
    this.#tick();
  }

  /** Call it just before an instance becomes a primary. @param allowed what it may lose */
  checkPromotion(database: Database, allowed: AllowedLoss): void {
    const { mode, leaseMs, maxLagBytes } = this.#settings;
    const lost = this.acknowledged.filter(({ id, place }) => database.log[place] !== id);
    // Whatever is older than twice the lease must be within the declared lag.
    const old = lost.filter(({ at }) => at < (lost.at(-1)?.at ?? 0) - 2 * Math.max(leaseMs, 10_000));
    const isTooMuch = allowed === 'nothing' || mode !== 'async' ? lost.length > 0 : old.length * WRITE_BYTES > maxLagBytes;
    const isRestore = generationOf(database.dataset ?? '') > 0 && !this.#promoted.has(database.dataset);
    this.#promoted.add(database.dataset);
    if (isRestore) this.#undone = lost;
    if (this.#undone.some(({ id, place }) => database.log[place] === id))
      this.#world.violate(`the promotion of ${database.name} brings back writes that a restore has undone`);
    if (isTooMuch && !isRestore && allowed !== 'anything' && this.judge === undefined)
      this.#world.violate(`the promotion of ${database.name} loses acknowledged writes`);
    this.#world.note(`${database.name} is promoted, and lacks ${lost.length} acknowledged writes`);
    if (lost.length > 0) this.acknowledged = this.acknowledged.filter(({ id, place }) => database.log[place] === id);
    this.acknowledged.push(...(this.judge?.promoted(database, lost, allowed) ?? []));
    this.#newest = database;
    const other = this.#databases.find((each) => each !== database && each.isPrimary && !this.excused.has(each.name));
    if (other !== undefined) this.#world.violate(`${database.name} is promoted while ${other.name} is a primary`);
  }

  /** An orderly stop of a primary sends its replicas all that it has. */
  replicate(): void {
    for (const replica of this.#databases) {
      const primary = this.#databases.find(({ name }) => name === replica.upstream);
      replica.isStreaming = primary !== undefined && this.#isConnected(replica, primary);
      for (const other of this.#databases) if (other !== primary || !replica.isStreaming) other.confirmed.delete(replica.name);
      if (primary === undefined || !replica.isStreaming) continue;
      if (!this.lagging.has(replica.name) && !replica.isDiskFull && !replica.isDiskHung) this.#feed(replica, primary);
      primary.confirmed.set(replica.name, replica.isPrefixOf(primary) ? replica.log.length : 0);
    }
  }

  #feed(replica: Database, primary: Database): void {
    if (!replica.isPrefixOf(primary)) this.judge?.overwriting(replica);
    replica.receiveFrom(primary);
  }

  #isConnected(replica: Database, primary: Database): boolean {
    return (
      this.#world.connects(replica.name, primary.name) &&
      replica.isRunning &&
      primary.isRunning &&
      primary.isPrimary &&
      (replica.kind !== 'restoring' || replica.loginEpoch === primary.loginEpoch) &&
      (replica.kind === 'durable'
        ? replica.isPrefixOf(primary)
        : generationOf(replica.dataset ?? '') === generationOf(primary.dataset ?? ''))
    );
  }

  #tick(): void {
    this.#world.after(WRITE_EVERY_MS, () => this.#tick());
    this.replicate();
    for (const database of this.#databases) {
      const waiting = (this.#waiting.get(database) ?? []).filter(
        ({ process }) => process === database.process && database.isPrimary,
      );
      if (database.takesWrites && database.whyWritesFail === undefined)
        waiting.push({ process: database.process, id: ++this.#lastId, place: database.log.push(this.#lastId) - 1 });
      while (waiting[0] !== undefined && isCommitted(database, waiting[0].place)) this.#acknowledge(database, waiting.shift()!);
      this.#waiting.set(database, waiting);
    }
    this.longestGapMs = Math.max(this.longestGapMs, this.#world.now - this.#lastAcknowledgedAt);
  }

  #acknowledge(database: Database, { id, place }: Pick<Acknowledged, 'id' | 'place'>): void {
    if (database !== this.#newest)
      this.#world.violate(`${database.name} acknowledges a write after the promotion of ${this.#newest?.name}`);
    this.#lastAcknowledgedAt = this.#world.now;
    this.acknowledged.push({ id, place, at: this.#world.now });
  }
}

export function isCommitted({ isRunning, replicas: { synchronous, isStrict }, confirmed }: Database, place: number): boolean {
  if (!isRunning || (isStrict && synchronous.length === 0)) return false;
  return synchronous.every(({ name }) => (confirmed.get(name) ?? 0) > place);
}
