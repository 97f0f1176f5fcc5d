// A member that replaces another is not ready until that member's shards have their copies back. Otherwise whoever renews the members
// in turn would take the next copy away. It still votes, serves and receives copies, so the copying never waits for readiness.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Configuration } from '../configuration/record.js';
import type { SharedByGroups } from '../group/group-host.js';
import type { AwaitedShard } from '../storage/data-directory.js';
import { countDomains } from './placement.js';
import type { RebalancerView } from './rebalancer.js';
import { allReplicas, membersOf, type PlacedShard, type ShardRecord, shardsOf, shardWithId } from './table.js';
import { isLost, tableOf } from './table-changes.js';

/** A shard that the predecessor did not hold is not awaited once its majority has been silent this long, which outlasts a start. */
const SILENT_MAX: Millis = 10_000;

/**
 * The cluster does not keep the names of removed members, and a successor may have another name. So a member that joins takes the place
 * of the one that was removed last. It notes the shards of earlier ones too, because its predecessor may not have got them yet.
 */
export function shardsToAwait(admitted: Configuration, self: NodeId): readonly AwaitedShard[] {
  const predecessor = replacedBy(admitted, self) ?? admitted.removed.at(-1);
  const stays = staysIn(admitted, self);
  return [...shardsOf(tableOf(admitted))].flatMap(({ shard }) => {
    if (membersOf(shard.replicas).every(stays)) return [];
    const isInherited = allReplicas(shard).some(({ member }) => member === predecessor);
    return { id: shard.id, copies: isInherited ? holdersOf(shard, stays).length + 1 : 0 };
  });
}

const replacedBy = ({ plan }: Configuration, self: NodeId): NodeId | undefined =>
  plan?.change.kind === 'replace' && plan.change.by === self ? plan.change.member : undefined;

type Stays = (member: NodeId) => boolean;

const staysIn =
  (now: Configuration, self: NodeId): Stays =>
  (member) =>
    member !== replacedBy(now, self) && now.members.some(({ id }) => id === member);

const holdersOf = ({ replicas }: ShardRecord, stays: Stays): readonly NodeId[] =>
  membersOf(replicas.filter(({ member, damaged }) => damaged !== true && stays(member)));

/** A shard that was recovered or deleted is no longer in the table under its id. */
function shortShards(now: Configuration, self: NodeId, awaited: readonly AwaitedShard[], isThere: Stays): readonly PlacedShard[] {
  const [table, stays] = [tableOf(now), staysIn(now, self)];
  return awaited.flatMap(({ id, copies }) => {
    const placed = shardWithId(table, id);
    if (placed === undefined) return [];
    const holders = holdersOf(placed.shard, stays);
    const hasVacancy =
      !membersOf(placed.shard.replicas).every(stays) && !isLost(placed.shard, (member) => stays(member) && isThere(member));
    const canFill = countDomains(table, [...holders, self]) > countDomains(table, holders);
    return holders.length < copies || (hasVacancy && canFill) ? placed : [];
  });
}

type ReplacementHost = Pick<SharedByGroups, 'runtime' | 'self' | 'directory'>;

export class Replacement {
  readonly #host: ReplacementHost;
  readonly #silentFor: RebalancerView['silentFor'];
  readonly #waiters: (() => void)[] = [];

  constructor(host: ReplacementHost, silentFor: RebalancerView['silentFor']) {
    this.#host = host;
    this.#silentFor = silentFor;
  }

  /** Names the cause and the cure. It is undefined if this member waits for no shard. */
  get whyIncomplete(): string | undefined {
    const short = this.#short();
    if (short.length === 0) return undefined;
    const lost = short.find(({ shard }) => isLost(shard, (member) => this.#silentFor(member) === undefined));
    const { name, keyspace } = lost ?? short[0]!;
    const cause = `shard ${name}${short.length > 1 ? ` and ${short.length - 1} more lack` : ' lacks'} the copy of a replaced member`;
    if (lost !== undefined)
      return `${cause}, and ${name} has no majority; bring back its members, or run  reknit keyspace recover ${keyspace.name}`;
    if (tableOf(this.#host.directory.configuration).held) return `${cause}; end the pause or hold of rebalancing`;
    return `${cause}; follow the copying with  reknit keyspace describe ${keyspace.name}`;
  }

  /** Calls back once, and at once if this member waits for no shard. */
  whenComplete(done: () => void): void {
    const why = this.whyIncomplete;
    if (why === undefined) return done();
    this.#host.runtime.log.log('info', 'serving, but not ready until the shards are copied', { why });
    this.#waiters.push(done);
  }

  /** Call this at each tick and each new table. The end is durable, so a shard that fails later leaves this member ready. */
  check(): void {
    const { directory, runtime } = this.#host;
    if (directory.awaitedShards.length === 0 || this.#short().length > 0) return;
    directory.clearAwaitedShards();
    runtime.log.log('info', 'no shard lacks the copy of a replaced member any more');
    for (const done of this.#waiters.splice(0)) done();
  }

  #short(): readonly PlacedShard[] {
    const { directory, self } = this.#host;
    const { configuration, awaitedShards } = directory;
    const isThere = (member: NodeId): boolean => (this.#silentFor(member) ?? 0) < SILENT_MAX;
    return configuration === undefined ? [] : shortShards(configuration, self, awaitedShards, isThere);
  }
}
