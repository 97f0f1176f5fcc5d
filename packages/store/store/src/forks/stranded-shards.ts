// After disks have gone back, a shard may be left without a majority although no member is missing: its other voters have left with a
// forked history, or the table comes from a later moment than any replica. Waiting cannot help, so its best replica continues it, as
// after  reknit keyspace recover . That needs an answer for every replica in the table, and it destroys nothing: the other replicas
// are behind this one, or lie in a directory that is kept.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { addressOfUrl } from '@reknit/runtime';
import { askHolders, type Holdings, ranked } from '../api/keyspaces/survey.js';
import { askToJoin } from '../cluster/join.js';
import { heardIn, inquiryOf } from '../cluster/self-heal/inquiry.js';
import type { CheckedMember } from '../cluster/self-heal/self-checks.js';
import type { Group } from '../group/group.js';
import { fits } from '../shards/refit.js';
import type { Replica } from '../shards/replicas.js';
import { continuedBy, nextRevision } from '../shards/succession.js';
import { allReplicas, membersOf, type ShardRecord, shardsOf, shardWithId, withShards } from '../shards/table.js';
import { tableOf } from '../shards/table-changes.js';
import type { ForkGuard } from './fork-guard.js';

/** An election, a catch-up and the verdict on a fork all take far less. */
const LEADERLESS_FOR: Millis = 8000;
const LOOK_EVERY: Millis = 1000;

interface AbsentHolders {
  /** They are leaving, or their volume holds a forked history. */
  readonly forked: readonly NodeId[];
  /** Their volume has gone back to a predecessor. */
  readonly undone: readonly NodeId[];
}

export class StrandedShards {
  readonly #member: CheckedMember;
  readonly #forks: ForkGuard;
  /** When each replica without a leader is examined next, and whether it has been before. */
  readonly #waits = new WeakMap<Group, { readonly dueAt: Millis; readonly isLong: boolean }>();
  #lookAt: Millis = 0;

  constructor(member: CheckedMember, forks: ForkGuard) {
    this.#member = member;
    this.#forks = forks;
  }

  /** Call this about ten times a second. */
  tick(own: Millis): void {
    if (own < this.#lookAt) return;
    this.#lookAt = own + LOOK_EVERY;
    const { shards } = this.#member;
    const mayAct = this.#member.group('_system')?.hasLeader === true;
    for (const { shard } of shardsOf(shards.table)) {
      const replica = shards.replicas.of(shard.id);
      if (replica === undefined) continue;
      const { group } = replica;
      if (!this.#isListed(shard, group)) this.#releaseIfSuperseded(shard, replica);
      const wait = this.#waits.get(group);
      if (!mayAct || this.#isLed(shard, group) || this.#forks.isLeaving) this.#waits.delete(group);
      else if (wait === undefined) this.#waits.set(group, { dueAt: own + LEADERLESS_FOR, isLong: false });
      else if (own >= wait.dueAt) {
        this.#waits.set(group, { dueAt: own + 2 * LOOK_EVERY, isLong: true });
        this.#examine(shard, group);
      }
    }
  }

  /** Tells whether this member's replica of that shard has long been without a leader. */
  has(shard: number): boolean {
    const group = this.#member.shards.replicas.of(shard)?.group;
    return group !== undefined && !group.hasLeader && this.#waits.get(group)?.isLong === true;
  }

  /** A leaving leader is of no use if the table does not fit its epoch, and no replica that stays has a vote to mend that. */
  #isLed(shard: ShardRecord, { status: { leader, stage } }: Group): boolean {
    if (leader === undefined || fits(shard, stage)) return leader !== undefined;
    const { leavingPeers } = this.#forks;
    return stage.voters.some((id) => this.#member.shards.answers(id) && !leavingPeers.has(id));
  }

  #isListed(shard: ShardRecord, group: Group): boolean {
    return allReplicas(shard).some(({ member, id }) => member === this.#member.self.nodeId && id === group.id);
  }

  #releaseIfSuperseded(shard: ShardRecord, replica: Replica): void {
    askHolders(this.#member, [shard], (answers) => {
      const isLater = ({ serves, epoch }: Holdings): boolean =>
        serves && epoch >= shard.epoch && epoch > replica.group.status.epoch;
      replica.isSuperseded ||= [...answers.values()].some((holdings) => holdings !== undefined && isLater(holdings));
    });
  }

  #examine(shard: ShardRecord, group: Group): void {
    const member = this.#member;
    const self = member.self.nodeId;
    // A replica that the table has dropped may be the best one, or the only one.
    const asked = this.#isListed(shard, group)
      ? shard
      : {
          ...shard,
          move: undefined,
          replicas: [...allReplicas(shard).filter((each) => each.member !== self), { member: self, id: group.id }],
        };
    const replicas = allReplicas(asked);
    if (shard.opensAt !== undefined || replicas.some(({ damaged }) => damaged)) return;
    // The shard may have gone on to voters that the table does not list.
    this.#findAbsent([...membersOf(replicas), ...group.status.stage.voters], ({ forked, undone }) => {
      const differs = (id: string): boolean => group.comparison.peers.get(id as NodeId)?.standing.kind === 'forked';
      if (forked.length === 0 && fits(shard, group.status.stage) && !replicas.some(({ member: id }) => differs(id))) return;
      // Without a fork, a removed member may have taken the newest writes with it. A person decides then.
      const excused = [...forked, ...undone, ...(forked.length === 0 ? [] : member.directory.configuration!.removed)];
      const staying = replicas.filter(({ member: id }) => !excused.includes(id));
      if (!staying.every(({ member: id }) => member.shards.answers(id))) return;
      askHolders(member, [asked], (answers) => {
        const serves = this.#isLed(shard, group) || staying.some((each) => answers.get(each)?.serves);
        if (member.closed || group.closed || staying.some((each) => answers.get(each) === undefined) || serves) return;
        const usable = staying.filter((each) => each.addedIn === undefined || answers.get(each)!.lastIndex > 0);
        // A learner does not notice that its leader has resigned, so it would never act. That leader holds at least as much.
        const survivors = usable.map((each) => ({ ...answers.get(each)!, member: each.member }));
        const [best] = ranked(survivors, shard.move?.to?.member);
        const highest = Math.max(...[...answers.values()].map((holdings) => holdings?.revision ?? 0));
        if (best === undefined) return;
        // A replica with another history than the best one first makes sure that its data are kept.
        if (differs(best.member)) this.#forks.concede(group, best.member as NodeId);
        else if (best.member === self && !staying.some(({ member: id }) => differs(id))) this.#continue(shard, group, highest);
      });
    });
  }

  /** A self-healing member still answers at its address after it has stopped. */
  #findAbsent(ids: readonly NodeId[], done: (absent: AbsentHolders) => void): void {
    const { runtime, options, self, shards, directory } = this.#member;
    const holders = directory.configuration!.members.filter(({ id }) => ids.includes(id));
    const forked = holders.map(({ id }) => id).filter((id) => this.#forks.leavingPeers.has(id));
    const undone: NodeId[] = [];
    const silent = options.selfHeals === true ? holders.filter(({ id }) => !shards.answers(id)) : [];
    let left = silent.length;
    if (left === 0) done({ forked, undone });
    for (const { id, incarnation, peerUrls } of silent)
      askToJoin(runtime, options.secret, addressOfUrl(peerUrls[0]!), inquiryOf(self.name), (answer) => {
        const heard = heardIn(answer);
        if (typeof heard !== 'string' && heard.genesis?.branch === directory.genesis?.branch) {
          if (heard.outAs === 'forked') forked.push(id);
          else if (heard.outAs === 'removed' && heard.incarnation !== incarnation) undone.push(id);
        }
        if (--left === 0 && !this.#member.closed) done({ forked, undone });
      });
  }

  #continue(shard: ShardRecord, { id, name, log }: Group, highest: number): void {
    const { reconfiguration, runtime, self } = this.#member;
    runtime.log.log('warn', 'a shard has no majority on this history, so it continues from this replica', { keyspace: name });
    reconfiguration.propose(
      (now) => {
        const table = tableOf(now);
        if (JSON.stringify(shardWithId(table, shard.id)?.shard) !== JSON.stringify(shard)) return undefined;
        const next = { id: table.nextId, revision: nextRevision(table, { highest, wall: runtime.clock.wall() }) };
        const successor = continuedBy(shard, { member: self.nodeId, id, epoch: log.identity.epoch }, next);
        const shards = withShards(table, (each) => (each.id === shard.id ? successor : each));
        return { ...now, version: now.version + 1, shards: { ...shards, nextId: next.id + 1, lastJump: next.revision } };
      },
      () => undefined,
    );
  }
}
