// Remembers the copies that their targets could not store. Deleting such a copy frees the disk again, so without this memory a
// shard that does not fit would be copied and cancelled for ever. Every member keeps it, so that it outlasts a change of leader.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { ReportOf } from './placement.js';
import { type KeyspaceRecord, type ShardTable, shardsOf } from './table.js';

/** The waits after the first failures in a row. */
const WAITS: readonly Millis[] = [10_000, 60_000, 600_000];
/** After further ones only a missing replica is tried again, this often. The agent pages for it meanwhile. */
const REPAIR_WAIT: Millis = 3_600_000;

/** The copies of one keyspace that a member may be sent now. */
export type CopiesAllowed = 'all' | 'repairs' | 'none';

/** It concerns a whole keyspace, because its shards are of about one size. */
interface Failures {
  readonly keyspace: number;
  readonly member: NodeId;
  /** The replica whose copy failed last. */
  readonly replica: number;
  readonly count: number;
  readonly retryAt: Millis;
}

export class FailedCopies {
  readonly #log: Logger;
  readonly #nameOf: (member: NodeId) => string;
  #failures: readonly Failures[] = [];

  constructor(log: Logger, nameOf: (member: NodeId) => string) {
    this.#log = log;
    this.#nameOf = nameOf;
  }

  get isEmpty(): boolean {
    return this.#failures.length === 0;
  }

  allowed(member: NodeId, keyspace: KeyspaceRecord, now: Millis): CopiesAllowed {
    const failures = this.#of(member, keyspace);
    if (failures === undefined) return 'all';
    if (now < failures.retryAt) return 'none';
    return failures.count > WAITS.length ? 'repairs' : 'all';
  }

  /** Call this about ten times a second. */
  observe(table: ShardTable, reportOf: ReportOf, now: Millis): void {
    if (this.#failures.length > 0) this.#failures = this.#failures.filter((failures) => !isOver(failures, table));
    for (const { keyspace, name, shard } of shardsOf(table)) {
      const to = shard.move?.opened === true ? shard.move.to : undefined;
      if (to === undefined || (to.damaged !== true && reportOf(to.member)?.hasRoom !== false)) continue;
      const before = this.#of(to.member, keyspace);
      if ((before?.replica ?? 0) >= to.id) continue;
      const count = (before?.count ?? 0) + 1;
      const wait = WAITS[count - 1] ?? REPAIR_WAIT;
      const failures = { keyspace: keyspace.id, member: to.member, replica: to.id, count, retryAt: now + wait };
      this.#failures = [...this.#failures.filter((each) => each !== before), failures];
      this.#tell(name, failures, wait);
    }
  }

  /** A member that has been given up on gets one more try when it returns, because its disk may have grown. */
  onPeerUp(member: NodeId, now: Millis): void {
    this.#failures = this.#failures.map((each) =>
      each.member === member && each.count > WAITS.length ? { ...each, count: WAITS.length, retryAt: now + WAITS[0]! } : each,
    );
  }

  #of(member: NodeId, { id }: KeyspaceRecord): Failures | undefined {
    return this.#failures.find((each) => each.member === member && each.keyspace === id);
  }

  #tell(keyspace: string, { member, count }: Failures, waitMs: Millis): void {
    const to = this.#nameOf(member);
    if (count <= WAITS.length) return this.#log.log('warn', 'a member could not store a copy', { keyspace, to, waitMs });
    const cure = 'free space on its disk, then restart it';
    this.#log.log('error', 'a member could not store several copies, and now gets only missing replicas', { keyspace, to, cure });
  }
}

function isOver({ keyspace, member, replica }: Failures, table: ShardTable): boolean {
  const shards = table.keyspaces.find(({ id }) => id === keyspace)?.shards;
  if (shards === undefined) return true;
  return shards.some(({ replicas }) => replicas.some((each) => each.member === member && each.id >= replica));
}
