// Ends a move. The source must stay unwritten for a while, then both sides are compared, and the source must still be unwritten after
// that. The move goes on following meanwhile, because leases go on expiring.
import { AlarmAction, AlarmType, encodeAlarmRequest } from '@reknit/etcd-api';
import { callForEach, readAlarms, readGrantedTtl, readLeaseIds } from '../follow/calls.js';
import type { Revision } from '../follow/changes.js';
import { compareKeys } from './compare.js';
import { headOf, isEndOfLease, revisionsAfter } from './history.js';
import { ask, BEGIN_AGAIN, Misaligned, MoveError, showKey } from './move-error.js';
import type { TargetLeases } from './target-leases.js';
import type { Clusters, MoveResult, Position } from './types.js';
import { type CopiedUsers, copyUsers, type UsersJob } from './users.js';

export interface SwitchJob extends UsersJob {
  readonly leases: TargetLeases;
  readonly quietMs: number;
  /** The source's revision when the switch-over was asked for. */
  readonly lastRevision: number;
}

interface Compared {
  readonly keys: number;
  readonly renumberedKeys: number;
  readonly users: CopiedUsers;
}

const STOP_CLIENTS = 'stop all its clients, and ask for the switch-over again';

export class SwitchOver {
  readonly #job: SwitchJob;
  /** The next step needs a mark after this wall time. */
  #notBefore: number;
  #compared: Compared | undefined;

  constructor(job: SwitchJob) {
    this.#job = job;
    this.#notBefore = job.clusters.clock.wall() + job.quietMs;
  }

  /** Throws a MoveError 'source-written' if a client has made one of these revisions after the request. */
  async inspect(revisions: readonly Revision[]): Promise<void> {
    for (const revision of revisions) {
      if (revision.revision <= this.#job.lastRevision || (await isEndOfLease(this.#job.clusters, revision))) continue;
      const write = `key ${showKey(revision.events[0]!.kv.key)} in revision ${revision.revision}`;
      throw new MoveError('source-written', `the source is still written to (${write})`, STOP_CLIENTS);
    }
  }

  /** The target had to be examined, so an earlier comparison no longer counts. */
  compareAgain(): void {
    this.#compared = undefined;
  }

  /** Call this when the target has everything that was acknowledged before `atMs`. Returns the result after the last step. */
  async caughtUp(atMs: number, position: Position): Promise<MoveResult | undefined> {
    if (atMs <= this.#notBefore) return undefined;
    if (this.#compared !== undefined) return await this.#finish(this.#compared, position);
    const { clusters, report, signal } = this.#job;
    const comparison = await compareKeys(clusters, position, report, signal);
    if (comparison.kind === 'different')
      throw new MoveError('wrong-target', `the two sides differ: ${comparison.difference}`, BEGIN_AGAIN);
    this.#compared = { ...comparison, users: await copyUsers(this.#job) };
    this.#notBefore = this.#job.clusters.clock.wall();
    return undefined;
  }

  async #finish({ keys, renumberedKeys, users }: Compared, position: Position): Promise<MoveResult> {
    const { clusters, leases } = this.#job;
    if (await users.haveChanged())
      throw new MoveError('source-written', "the source's users are still being changed", STOP_CLIENTS);
    const warnings = [...users.warnings, ...(await compareLeases(clusters, leases))];
    if (position.target > position.source) {
      warnings.push(
        `the target's revision is ${position.target - position.source} ahead of the source's, and ${renumberedKeys} keys have another create revision, mod revision or version; clients should read their keys anew`,
      );
    }
    await leases.refreshAll();
    if (leases.hasLost || (await headOf(clusters, 'target')) !== position.target) throw new Misaligned('the target has changed');
    // Many leases take a while, so the source is looked at once more.
    for await (const revision of revisionsAfter(clusters, 'source', position.source)) await this.inspect([revision]);
    const alarms = await copyAlarms(clusters, warnings);
    await users.finish();
    const ttls = [...leases.ttls().values()].sort((a, b) => a - b);
    const revisions = { sourceRevision: position.source, targetRevision: position.target };
    return {
      ...revisions,
      keys,
      renumberedKeys,
      leases: ttls.length,
      shortestTtl: ttls[0],
      users: users.users,
      alarms,
      warnings,
    };
  }
}

async function compareLeases({ source, clock }: Clusters, leases: TargetLeases): Promise<readonly string[]> {
  const copies = leases.ttls();
  const ids = await ask(clock, 'source', () => readLeaseIds(source));
  const originals = await callForEach(ids, async (id) => ({
    id,
    ttl: await ask(clock, 'source', () => readGrantedTtl(source, id)),
  }));
  const living = originals.filter(({ ttl }) => ttl !== undefined);
  if (living.some(({ id }) => !copies.has(id)))
    throw new MoveError('source-written', 'the source still grants leases', STOP_CLIENTS);
  const other = living.filter(({ id, ttl }) => copies.get(id) !== ttl);
  return other.length === 0
    ? []
    : [`${other.length} leases have another TTL at the target, such as ${other[0]!.id.toString(16)}`];
}

/** An alarm names a member, and the target has other members. Each kind is raised for the one that answers. */
async function copyAlarms({ source, target, clock }: Clusters, warnings: string[]): Promise<number> {
  const wanted = new Set((await ask(clock, 'source', () => readAlarms(source))).map(({ alarm }) => alarm));
  const present = new Set((await ask(clock, 'target', () => readAlarms(target))).map(({ alarm }) => alarm));
  for (const alarm of new Set([...wanted, ...present])) {
    const name = alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT';
    const origin = wanted.has(alarm) ? 'as the source has' : 'which the source has not';
    warnings.push(
      `the target has the alarm ${name}, ${origin}, and refuses writes until  reknit alarm disarm${name === 'CORRUPT' ? ' --corrupt' : ''}`,
    );
    if (present.has(alarm)) continue;
    await ask(clock, 'target', async () => {
      const memberID = (await target.maintenance.status()).header?.memberId ?? 0n;
      const request = encodeAlarmRequest({ action: AlarmAction.ACTIVATE, memberID, alarm });
      await target.call({ path: '/etcdserverpb.Maintenance/Alarm', effect: 'idempotent-write' }, request);
    });
  }
  return wanted.size;
}
