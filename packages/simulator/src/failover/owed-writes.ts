// The rule for failing disks: an acknowledged write that still lies on some disk is served, or lies in a copy that is kept for a person,
// or falls within a loss that the mode or an operator has allowed. `status` objects while it lies only in a kept copy.
// It reads the logs themselves, and no position that Reknit computes.
import type { Millis } from '@reknit/base';
import { withRoles } from '@reknit/health';
import type { Acknowledged, AllowedLoss, LossJudge } from './clients.js';
import type { Database } from './database.js';
import { WRITE_BYTES } from './files.js';
import { COMPONENT, type Host } from './host.js';
import type { FailoverSite } from './site.js';

/** The reports of an instance that has run for this long have arrived. */
const HEARD_AFTER_MS: Millis = 2000;

const STATUS_EVERY_MS: Millis = 1000;

/** What lies behind the damage of a file counts as lost. */
const has = ({ log, isDamaged, readable = 0 }: Database, { id, place }: Acknowledged): boolean =>
  log[place] === id && (!isDamaged || place < readable);

/** Clients of Reknit get the positive ids. */
const isFromOutside = ({ id }: Acknowledged): boolean => id < 0;

export class OwedWrites implements LossJudge {
  readonly #site: FailoverSite;
  /** The acknowledged writes that a promotion has left behind, although their loss was not allowed. */
  #owed: readonly Acknowledged[] = [];
  /** An approval has given these up, except in the copies that are kept. */
  readonly #approved: Set<Acknowledged> = new Set();
  #lastOutsideId = 0;

  constructor(site: FailoverSite) {
    this.#site = site;
    this.#watchStatus();
  }

  /** A server that Reknit did not start acknowledges writes on these stopped files. No mode allows their loss. */
  writeFromOutside(database: Database, count: number, history: Parameters<Database['writeFromOutside']>[1]): void {
    const at = this.#site.world.now;
    const writes = Array.from({ length: count }, (_, index) => ({
      id: --this.#lastOutsideId,
      place: database.log.length + index,
      at,
    }));
    database.writeFromOutside(
      writes.map(({ id }) => id),
      history,
    );
    this.#owed = [...this.#owed, ...writes];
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
    const stays = (write: Acknowledged): boolean => allowed !== 'anything' || this.#isKept(write) || this.#isOutside(write);
    this.#owed = [...this.#owed.filter((write) => !has(database, write) && stays(write)), ...unallowed];
    if (allowed === 'anything') for (const write of this.#owed) if (!this.#isOutside(write)) this.#approved.add(write);
    return returned;
  }

  overwriting(database: Database): void {
    if (database.data !== 'present') return;
    const isKept = this.#site.hosts.some((host) => host.database === database && host.memory.keptIn !== undefined);
    const isSpare = (write: Acknowledged): boolean => !isKept && this.#approved.has(write) && this.#isKept(write);
    if (this.#owed.some((write) => has(database, write) && !isSpare(write)))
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
      if (database.isRunning && this.#owed.some((write) => has(database, write)) && report?.problem === undefined)
        world.violate(`${name} has acknowledged writes that are not served, and nobody is told`);
  }

  #watchStatus(): void {
    const { hosts, world } = this.#site;
    world.after(STATUS_EVERY_MS, () => this.#watchStatus());
    const holder = hosts.find(({ database }) => this.#owed.some((write) => has(database, write)));
    if (holder?.agent === undefined) return;
    const evidence = hosts.flatMap(({ name, report }) => (report ? [{ name, ageMs: 0, report: { replicas: [report] } }] : []));
    const running = { state: 'ok', reason: { text: 'all instances run' }, evidenceAt: world.now } as const;
    // The roles are judged by nothing else of a host's report.
    const { state, roles, next } = withRoles(running, COMPONENT, { hosts: evidence } as unknown as Parameters<
      typeof withRoles
    >[2]);
    if (state === 'ok') world.violate(`status is healthy while acknowledged writes lie only on ${holder.name}`);
    const isServed = roles?.some(({ role }) => role === 'primary') === true;
    if (isServed && holder.report?.kept !== undefined && next !== `reknit copies ${COMPONENT}`)
      world.violate(`status does not lead to the kept copy of ${holder.name}`);
  }

  /** No approval of a promotion states the loss of these, unless an earlier promotion has made them the database's own. */
  #isOutside(write: Acknowledged): boolean {
    return (
      isFromOutside(write) && this.#site.hosts.some(({ database }) => database.outside !== undefined && has(database, write))
    );
  }

  #isKept(write: Acknowledged): boolean {
    return this.#site.hosts.some(({ database, memory }) => memory.keptIn !== undefined && has(database, write));
  }

  #isReporting({ database, agent, memory }: Host): boolean {
    // Nobody can know what a copy holds that somebody else has written.
    if (database.outside !== undefined) return false;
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
