// The rule for failing disks: an acknowledged write that still lies on some disk is served, or lies in a copy that is kept for a person,
// or falls within a loss that the mode or an operator has allowed. It reads the logs themselves, and no position that Reknit computes.
import type { Millis } from '@reknit/base';
import type { Acknowledged, AllowedLoss, LossJudge } from './clients.js';
import type { Database } from './database.js';
import { WRITE_BYTES } from './files.js';
import type { Host } from './host.js';
import type { FailoverSite } from './site.js';

/** The reports of an instance that has run for this long have arrived. */
const HEARD_AFTER_MS: Millis = 2000;

const has = ({ log }: Pick<Database, 'log'>, { id, place }: Acknowledged): boolean => log[place] === id;

export class OwedWrites implements LossJudge {
  readonly #site: FailoverSite;
  /** The acknowledged writes that a promotion has left behind, although their loss was not allowed. */
  #owed: readonly Acknowledged[] = [];

  constructor(site: FailoverSite) {
    this.#site = site;
  }

  promoted(database: Database, lost: readonly Acknowledged[], allowed: AllowedLoss): readonly Acknowledged[] {
    const { hosts, world } = this.#site;
    const returned = this.#owed.filter((write) => has(database, write));
    const reporting = hosts.filter((host) => this.#isReporting(host) && host.database.dataset === database.dataset);
    const isReported = (write: Acknowledged): boolean => reporting.some((host) => has(host.database, write));
    const unallowed =
      allowed === 'anything' ? [] : lost.filter((write) => isReported(write) || !this.#isDeclared(database, write, lost));
    if (unallowed.some(isReported)) world.violate(`${database.name} is promoted although a copy that reports has more`);
    // An approval covers all that the promoted copy lacks, except what a person was told is kept.
    const stays = (write: Acknowledged): boolean => allowed !== 'anything' || this.#isKept(write);
    this.#owed = [...this.#owed.filter((write) => !has(database, write) && stays(write)), ...unallowed];
    return returned;
  }

  overwriting(database: Database): void {
    if (database.isDamaged || database.data !== 'present') return;
    if (this.#owed.some((write) => has(database, write)))
      this.#site.world.violate(`acknowledged writes that the primary lacks are erased on ${database.name}`);
  }

  /** An operator has given up this copy. */
  discard(database: Database): void {
    this.#owed = this.#owed.filter((write) => !has(database, write));
  }

  /** Call it once the database is at rest. */
  checkKept(): void {
    const { hosts, world } = this.#site;
    for (const { database, name, report } of hosts)
      if (!database.isDamaged && this.#owed.some((write) => has(database, write)) && report?.problem === undefined)
        world.violate(`${name} has acknowledged writes that are not served, and nobody is told`);
  }

  #isKept(write: Acknowledged): boolean {
    return this.#site.hosts.some(({ database, memory }) => memory.keptIn !== undefined && has(database, write));
  }

  #isReporting({ database, agent, memory }: Host): boolean {
    const since = Math.max(database.readyAt, agent?.startedAt ?? Number.POSITIVE_INFINITY);
    return (
      database.isRunning && !database.isDisplaced && memory.keptIn === undefined && this.#site.world.now - since >= HEARD_AFTER_MS
    );
  }

  #isDeclared(database: Database, write: Acknowledged, lost: readonly Acknowledged[]): boolean {
    const { mode, leaseMs, maxLagBytes } = this.#site.settings;
    const ageMs = (lost.at(-1)?.at ?? 0) - write.at;
    return (
      mode === 'async' &&
      (ageMs <= 2 * Math.max(leaseMs, 10_000) || (write.place - database.log.length) * WRITE_BYTES < maxLagBytes)
    );
  }
}
