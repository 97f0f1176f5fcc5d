// Breaks the place of a database's backup under writes, and compares each status with a restore. It runs in either world.
import type { HealthCondition } from '@reknit/health';
import type { PlaceFault } from './world.js';

export const PLACE_FAULTS: readonly PlaceFault[] = ['remove', 'swap', 'fill', 'damage'];

/** No round draws these commands. tests/slow/database-backup.test.ts checks that its scenario sends them. */
export const SENT_FOR_DATABASE_BACKUPS = ['restore-database'] as const;

export interface BackedUpWorld {
  now(): number;
  wait(ms: number): Promise<void>;
  /** The condition of the backup, as each running host reports it. */
  claims(): Promise<readonly (HealthCondition | undefined)[]>;
  /** Restores the newest backup. Returns the time up to which it has every acknowledged write, or -Infinity if it fails. */
  completeUntil(): Promise<number>;
  breakPlace(how: PlaceFault): void;
  /** Returns the number of files that were put in the stead of the place meanwhile. */
  mendPlace(): number;
  /** The number of pages about the backup that are not resolved. */
  openPages(): number;
}

/** The place is surveyed every 15 s, and the report has to travel. */
const NOTICED_WITHIN_MS = 25_000;
const PAGED_WITHIN_MS = 120_000;
/** This covers the back-off that a fault has run up. */
const RECOVERS_WITHIN_MS = 240_000;
const POLL_MS = 5000;

const PROBLEMS = { remove: 'storage-away', swap: 'storage-away', fill: 'storage-full' } as const;

/** A violation is thrown. */
export class BackupChecker {
  readonly #world: BackedUpWorld;

  constructor(world: BackedUpWorld) {
    this.#world = world;
  }

  /** @param since the verification must be a later one */
  awaitVerified(since = 0): Promise<void> {
    const isVerified = (claim: HealthCondition | undefined) => claim?.state === 'ok' && (claim.backup?.verifiedAt ?? 0) > since;
    return this.#until(
      'not-recovered',
      RECOVERS_WITHIN_MS,
      (claims) => claims.every(isVerified) && this.#world.openPages() === 0,
    );
  }

  /** A new backup mends damage. The other faults need a person. @param meanwhile it happens before anybody can have noticed */
  async round(how: PlaceFault, meanwhile?: () => Promise<unknown>): Promise<void> {
    const world = this.#world;
    const brokenAt = world.now();
    world.breakPlace(how);
    await Promise.all([meanwhile?.(), world.wait(NOTICED_WITHIN_MS)]);
    if (how !== 'damage') {
      const isTold = (claim: HealthCondition | undefined) => claim?.state !== 'ok' && claim?.backup?.problem === PROBLEMS[how];
      await this.#until(
        `not paged once for "${how}"`,
        PAGED_WITHIN_MS,
        (claims) => claims.every(isTold) && world.openPages() === 1,
      );
    }
    if (world.mendPlace() > 0) throw new Error(`harm: after "${how}" files were written where the place had been`);
    await this.awaitVerified(how === 'damage' ? brokenAt : 0);
  }

  async #until(
    violation: string,
    limitMs: number,
    holds: (claims: readonly (HealthCondition | undefined)[]) => boolean,
  ): Promise<void> {
    const world = this.#world;
    for (const deadline = world.now() + limitMs; ; await world.wait(POLL_MS)) {
      const askedAt = world.now();
      const claims = await world.claims();
      const lostSeconds = Math.min(...claims.flatMap((claim) => claim?.backup?.lostSeconds ?? []));
      if (Number.isFinite(lostSeconds) && (await world.completeUntil()) < askedAt - lostSeconds * 1000)
        throw new Error(`false-backup-claim: a restore loses more than ${lostSeconds} s: ${JSON.stringify(claims)}`);
      if (holds(claims)) return;
      if (world.now() > deadline)
        throw new Error(`${violation}, with ${world.openPages()} open pages: ${JSON.stringify(claims)}`);
    }
  }
}
