// Asks every replica of a shard what it holds, which needs no majority, and tells from the answers whether the shard is lost.
import { EMPTY_BYTES, utf8Decode, utf8Encode } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Method } from '@reknit/grpc';
import { allReplicas, type KeyspaceRecord, type ReplicaRecord, type ShardRecord } from '../../shards/table.js';
import { isLost } from '../../shards/table-changes.js';
import { type ApiMember, boundGroup } from '../context.js';
import { nameOf } from './descriptions.js';
import { HOLDINGS, type Sink } from './exchange.js';
import { LocalCall } from './local-call.js';
import { OutgoingCall } from './relayed-call.js';

export interface Holdings {
  /** A majority has confirmed a read. */
  readonly serves: boolean;
  readonly epoch: number;
  /** The last entry before which the log has no hole, decided or not. */
  readonly lastIndex: number;
  readonly lastRound: number;
  readonly decidedIndex: number;
  readonly revision: number;
  readonly keys: number | undefined;
}

export interface Survivor extends Holdings {
  readonly member: string;
}

/** Members are given by name, and removed ones by id. */
export interface ShardSurvey {
  readonly index: number;
  readonly id: number;
  /** A shard is `available` while a majority of its replicas is reachable and sound. */
  readonly state: 'available' | 'lost' | 'filling';
  /** The members that hold a replica and cannot be reached. */
  readonly missing: readonly string[];
  /** The reachable members whose replica is damaged, incomplete or not open. */
  readonly unusable: readonly string[];
  /** The one that holds most comes first. */
  readonly survivors: readonly Survivor[];
}

export const holdingsMethod = (member: ApiMember): Method => ({
  kind: 'unary',
  handle: (_request, context, reply) => {
    const group = boundGroup(context)!;
    const answer = (serves: boolean): void => {
      if (!context.open) return;
      const { log, space, status } = group;
      const holdings: Holdings = {
        serves,
        epoch: log.identity.epoch,
        lastIndex: log.heldThrough,
        // Rounds begin anew in each epoch.
        lastRound: log.heldThrough > log.epochStart ? (log.roundAt(log.heldThrough) ?? 0) : 0,
        decidedIndex: status.commit,
        revision: space.revision,
        keys: space.statistics().keys,
      };
      reply.ok(utf8Encode(JSON.stringify(holdings)));
    };
    if (group.status.role === 'learner' || group.status.handOver.kind === 'retired') answer(false);
    else group.read({ ready: () => answer(true), failed: () => answer(false) }, member.options.electionTimeout);
  },
});

export function survey(member: ApiMember, { shards }: KeyspaceRecord, done: (shards: readonly ShardSurvey[]) => void): void {
  askHolders(member, shards, (answers) => done(shards.map((each, index) => judge(member, each, index, answers))));
}

/** A replica that gives no answer has undefined. */
export function askHolders(
  member: ApiMember,
  shards: readonly ShardRecord[],
  done: (answers: ReadonlyMap<ReplicaRecord, Holdings | undefined>) => void,
): void {
  const asked = shards.flatMap((shard) => allReplicas(shard).map((replica) => ({ shard, replica })));
  const answers = new Map<ReplicaRecord, Holdings | undefined>();
  for (const { shard, replica } of asked) {
    ask(member, shard.id, replica.member, (holdings) => {
      if (!answers.has(replica) && answers.set(replica, holdings).size === asked.length) done(answers);
    });
  }
}

/** Only the first call of `then` counts. */
function ask(member: ApiMember, shard: number, holder: NodeId, then: (holdings: Holdings | undefined) => void): void {
  const { shards, self } = member;
  const request = { shard, path: HOLDINGS, requiresLeader: false, peer: '', request: EMPTY_BYTES };
  const end = (): void => then(undefined);
  const send: Sink['send'] = (response) => {
    then(JSON.parse(utf8Decode(response)));
    return true;
  };
  const [local, method] = [shards.replicas.of(shard), holdingsMethod(member)];
  if (holder === self.nodeId && local !== undefined) new LocalCall(local, request, { send, end }).begin(method);
  else if (holder === self.nodeId || !shards.answers(holder)) end();
  else new OutgoingCall(shards.relay, holder, method, request, { send, end }, { accepted: end, retry: end });
}

function judge(
  member: ApiMember,
  shard: ShardRecord,
  index: number,
  answers: ReadonlyMap<ReplicaRecord, Holdings | undefined>,
): ShardSurvey {
  const reaches = (id: NodeId): boolean => member.shards.answers(id);
  const names = (replicas: readonly ReplicaRecord[]): readonly string[] =>
    replicas.map((each) => nameOf(member, each.member)).sort();
  const all = allReplicas(shard);
  const reached = all.filter((each) => reaches(each.member));
  const usable = reached.filter((each) => {
    const held = answers.get(each);
    return held !== undefined && each.damaged !== true && (each.addedIn === undefined || held.lastIndex > 0);
  });
  const survivors = ranked(usable.map((each) => ({ ...answers.get(each)!, member: nameOf(member, each.member) })));
  // Damaged replicas still vote, so a shard that cannot replace them may confirm reads. Any other that does is out of sight, not lost.
  // After disks have gone back, all replicas may be ones that have yet to receive the shard.
  const isEmpty = usable.length === 0 && all.every((each) => answers.get(each) !== undefined);
  const hasLostMajority =
    isEmpty || isLost(shard, () => true) || (isLost(shard, reaches) && !survivors.some(({ serves }) => serves));
  return {
    index,
    id: shard.id,
    state: shard.opensAt !== undefined ? 'filling' : hasLostMajority ? 'lost' : 'available',
    missing: names(all.filter((each) => !reached.includes(each))),
    unusable: names(reached.filter((each) => !usable.includes(each))),
    survivors: shard.opensAt === undefined ? survivors : [],
  };
}

/**
 * Ranks as an election would. Under Multi-Paxos a log with a later round may lack decided entries, so those count first.
 * @param newcomer this member goes last among equals
 */
export function ranked(survivors: readonly Survivor[], newcomer?: string): readonly Survivor[] {
  const decided = Math.max(...survivors.map(({ decidedIndex }) => decidedIndex));
  return survivors.toSorted(
    (left, right) =>
      right.epoch - left.epoch ||
      Math.min(right.lastIndex, decided) - Math.min(left.lastIndex, decided) ||
      right.lastRound - left.lastRound ||
      right.lastIndex - left.lastIndex ||
      Number(left.member === newcomer) - Number(right.member === newcomer) ||
      (left.member < right.member ? -1 : 1),
  );
}
