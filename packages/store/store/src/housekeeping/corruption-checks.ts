// etcd's three corruption checks. Each compares the members' hashes at one revision:
//
//   at the start    a member compares itself before it reports that it is ready, and ends if it is wrong
//   periodic        the leader compares the current data, and raises CORRUPT for the members that are wrong
//   compact hash    the leader does the same at the revision of each new compaction
//
// A member is wrong only if a majority of the voters agrees on another hash. A silent or damaged peer proves nothing.
//
// They cover `default` and the shards, one group at a time. At the start the shards are checked while the member serves, so that one
// without a majority holds up no other, and a difference raises CORRUPT. `_system` is left to the agents, because an alarm there
// would refuse the writes that its repair needs.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Membership } from '../cluster/membership.js';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { MemberOptions } from '../options.js';
import { JOIN_AS_NEW_MEMBER, StartError } from '../start-error.js';
import type { Digests, HashExchange, HashExchangeHost } from './hash-exchange.js';

/** A member that starts beside a quorum knows its leader well within this time. */
const LEADER_EXPECTED_WITHIN: Millis = 5000;

export interface CorruptionChecksHost extends Pick<HashExchangeHost, 'runtime' | 'self'> {
  readonly options: Pick<MemberOptions, 'corruptionChecks' | 'dataDirectory'>;
  readonly membership: Pick<Membership, 'cluster'>;
  readonly groups: GroupSet;
  fail(error: StartError): void;
}

type Check = 'at-start' | 'periodic' | 'compact-hash';

export class CorruptionChecks {
  readonly #host: CorruptionChecksHost;
  readonly #exchange: HashExchange;
  readonly #leaderExpectedBy: Millis;
  #initial: 'due' | 'catching-up' | 'caught-up' | 'comparing' | 'passed';
  #periodicAt: Millis;
  #compactHashAt: Millis;
  /** The last compaction at which all members agreed. */
  readonly #agreedCompactions = new WeakMap<Group, number>();
  #shardsAwaitFirstCheck: boolean;
  /** The checks that are due, oldest first. */
  #due: { readonly group: Group; readonly check: Check }[] = [];

  constructor(host: CorruptionChecksHost, exchange: HashExchange) {
    const { atStart, interval, compactHashInterval } = host.options.corruptionChecks ?? {};
    const now = host.runtime.clock.now();
    this.#host = host;
    this.#exchange = exchange;
    this.#initial = atStart === true ? 'due' : 'passed';
    this.#shardsAwaitFirstCheck = atStart === true;
    this.#leaderExpectedBy = now + LEADER_EXPECTED_WITHIN;
    this.#periodicAt = after(now, interval);
    this.#compactHashAt = after(now, compactHashInterval);
  }

  get passedInitialCheck(): boolean {
    return this.#initial === 'passed';
  }

  /** Without a quorum the check cannot begin, and serializable reads must not wait for it for ever. */
  get holdsClients(): boolean {
    return this.#initial === 'due' ? this.#host.runtime.clock.now() < this.#leaderExpectedBy : this.#initial !== 'passed';
  }

  /** @param group `default` */
  tick(group: Group, now: Millis): void {
    if (this.#exchange.comparing || group.space.midEntry) return;
    if (this.#initial !== 'passed') return this.#continueInitialCheck(group);
    const { interval, compactHashInterval } = this.#host.options.corruptionChecks ?? {};
    if (this.#shardsAwaitFirstCheck) {
      this.#shardsAwaitFirstCheck = false;
      for (const shard of this.#host.groups.shards) this.#checkOnceCaughtUp(shard);
    }
    if (now >= this.#periodicAt) {
      this.#periodicAt = after(now, interval);
      this.#schedule([group, ...this.#host.groups.shards], 'periodic');
    }
    if (now >= this.#compactHashAt) {
      this.#compactHashAt = after(now, compactHashInterval);
      this.#schedule([group, ...this.#host.groups.shards], 'compact-hash');
    }
    this.#beginNext();
  }

  #checkOnceCaughtUp(shard: Group): void {
    const schedule = (): void => this.#schedule([shard], 'at-start');
    shard.read({ ready: schedule, failed: schedule });
  }

  #schedule(groups: readonly Group[], check: Check): void {
    for (const group of groups)
      if (!this.#due.some((due) => due.group === group && due.check === check)) this.#due.push({ group, check });
  }

  #beginNext(): void {
    if (this.#due.length === 0) return;
    this.#due = this.#due.filter(({ group, check }) => this.#isWanted(group, check));
    const [next] = this.#due;
    if (next === undefined || next.group.space.midEntry) return;
    this.#due.shift();
    const { group, check } = next;
    const { revision, compactRevision } = group.space;
    if (check === 'compact-hash')
      this.#compare(group, compactRevision, () => this.#agreedCompactions.set(group, compactRevision));
    else this.#compare(group, revision);
  }

  #isWanted(group: Group, check: Check): boolean {
    if (group.closed) return false;
    if (check === 'at-start') return group.stage.voters.includes(this.#host.self) && group.space.revision > 1;
    if (group.status.role !== 'leader') return false;
    return check === 'periodic' || group.space.compactRevision > (this.#agreedCompactions.get(group) ?? 0);
  }

  /** The member catches up first, because its peers may have compacted the revision at which it stopped. */
  #continueInitialCheck(group: Group): void {
    const peers = this.#peers(group);
    if (peers.length === 0) this.#initial = 'passed';
    if (this.#initial === 'due' && group.hasLeader) {
      this.#initial = 'catching-up';
      const goOn = (): void => {
        this.#initial = 'caught-up';
      };
      // A member that cannot catch up in time compares what it has.
      group.read({ ready: goOn, failed: goOn });
    }
    if (this.#initial !== 'caught-up') return;
    const { revision } = group.space;
    // An empty keyspace is at revision 1.
    this.#initial = revision > 1 ? 'comparing' : 'passed';
    if (this.#initial === 'passed') return;
    this.#exchange.compare({
      group,
      revision,
      peers,
      suffices: (digests) => digests.has(this.#host.self) && majorityOf(group, digests) !== undefined,
      done: (digests) => this.#endInitialCheck(group, revision, digests),
    });
  }

  #endInitialCheck(group: Group, revision: number, digests: Digests): void {
    const { runtime, self, options } = this.#host;
    const [own, majority] = [digests.get(self), majorityOf(group, digests)];
    if (own !== undefined && majority !== undefined && own !== majority) {
      const cause = `the data in ${options.dataDirectory} differs from that of the other members at revision ${revision}: it has ${own}, a majority has ${majority}`;
      return this.#host.fail(new StartError('data-directory-damaged', cause, JOIN_AS_NEW_MEMBER));
    }
    this.#initial = 'passed';
    if (own !== undefined && own === majority) runtime.log.log('info', 'the initial corruption check has passed', { revision });
    else runtime.log.log('warn', 'too few members confirmed the initial corruption check', this.#fields(revision, digests));
  }

  #compare(group: Group, revision: number, allAgree?: () => void): void {
    const peers = this.#peers(group);
    if (peers.length === 0) return;
    const done = (digests: Digests): void => {
      if (group.closed) return;
      if (new Set(digests.values()).size > 1) this.#onDifference(group, revision, digests);
      else if (digests.size > peers.length) allAgree?.();
    };
    this.#exchange.compare({ group, revision, peers, suffices: () => false, done });
  }

  #onDifference(group: Group, revision: number, digests: Digests): void {
    const { log } = this.#host.runtime;
    const majority = majorityOf(group, digests);
    const fields = { keyspace: group.name, ...this.#fields(revision, digests) };
    if (majority === undefined) return log.log('error', 'the data of the members differs, and no majority agrees', fields);
    for (const [member, digest] of digests) {
      if (digest === majority) continue;
      const cure =
        group.name === 'default'
          ? 'replace that member, then run  reknit alarm disarm --corrupt'
          : 'the shard replaces that replica and disarms the alarm, unless rebalancing is held back';
      group.alarmRaiser.raise(member, 'corrupt', () =>
        log.log('error', 'the data of a member differs from the majority: writes are refused', { member, ...fields, cure }),
      );
    }
  }

  #peers({ name, status }: Group): readonly NodeId[] {
    const { membership, self } = this.#host;
    const holders = name === 'default' ? membership.cluster.members.map(({ nodeId }) => nodeId) : status.stage.voters;
    return holders.filter((node) => node !== self);
  }

  #fields(revision: number, digests: Digests): { readonly revision: number; readonly answers: string } {
    const { members } = this.#host.membership.cluster;
    return { revision, answers: members.map(({ name, nodeId }) => `${name}: ${digests.get(nodeId) ?? 'none'}`).join('; ') };
  }
}

const after = (now: Millis, interval: Millis | undefined): Millis => now + (interval ?? Number.POSITIVE_INFINITY);

/** Returns the digest that more than half of all voters gave, if there is one. */
function majorityOf({ status }: Group, digests: Digests): string | undefined {
  const given = status.stage.voters.map((voter) => digests.get(voter));
  return given.find((digest) => digest !== undefined && given.filter((other) => other === digest).length > given.length / 2);
}
