// Compares one group's history with those of its peers. See docs/contributing/adr/0035-forked-histories.md.
//
//  1. A report precedes the first message on a link, the first of a new leader, and the first entry that gets a mark.
//     Another follows when such an entry is applied, or a snapshot installed. A stable group sends none.
//  2. The replica hears a peer only while that peer's last report agrees with this history.
//  3. While any peer is ignored, fork-guard.ts has all of them asked again, and judges the answers.
//  4. `default` takes no further part in an epoch that a peer has left, if the member is going to follow that peer.
import { type ByteReader, EMPTY_BYTES } from '@reknit/base';
import type {
  Entry,
  Epoch,
  NodeId,
  ReconfigurableEffects,
  ReconfigurableReplica,
  ReconfigurableStatus,
  Round,
} from '@reknit/consensus';
import { groupRecordOf, writeGroupRecordLazily } from '../configuration/group-record.js';
import { Operation } from '../group/envelope.js';
import type { GroupHost, GroupOptions } from '../group/group-host.js';
import type { GroupSender } from '../group/group-messages.js';
import type { WriteWaiter } from '../group/writes.js';
import { PartKind } from '../peers/frames.js';
import { continues, History, MARKS_MAX, type Mark, markOf } from './history.js';
import { LastLeadership } from './last-leadership.js';
import { type Outline, outlineFrom, outlineOf } from './outline.js';
import { type HistoryReport, readReport, writeReport } from './report.js';
import { isIgnored, type Standing, standingOf } from './standing.js';

/** A report belongs to no epoch. */
const NO_EPOCH = 0 as Epoch;
/** A leader writes at most so many empty entries for each report of a peer that is ahead of it. */
const FILLERS_MAX = 64;
const UNAWAITED: WriteWaiter = { applied: () => undefined, failed: () => undefined };

interface ComparedGroup extends Pick<GroupOptions, 'name' | 'log' | 'space'> {
  /** The status at the end of the last turn, which fits the log. */
  readonly status: ReconfigurableStatus;
  readonly fetchesSnapshot: boolean;
  write(operation: Operation, request: Uint8Array, waiter: WriteWaiter): void;
}

type ComparedReplica = Pick<ReconfigurableReplica, 'status' | 'step'>;

export interface ComparedPeer {
  standing: Standing;
  /** Its last report on the present link. */
  report: HistoryReport | undefined;
  /** The rounds of questions since then. */
  unanswered: number;
}

interface Peer extends ComparedPeer {
  needsWhole: boolean;
  isAsked: boolean;
  /** Both have applied the same entries up to here. */
  agreed: number;
  /** Its last report fits this history, even if its plan is in doubt. */
  fitsHistory: boolean;
}

export class Comparison {
  readonly #host: GroupHost;
  readonly #group: ComparedGroup;
  readonly #sender: GroupSender;
  readonly #replica: ComparedReplica;
  readonly #history = new History();
  readonly #leadership = new LastLeadership();
  readonly #peers = new Map<NodeId, Peer>();
  /** The peers that are owed a report. */
  readonly #owed = new Set<NodeId>();
  /** A new replica has nothing to compare, and may have missed the reports that were sent before it was opened. */
  #awaitsReports: boolean;
  #lastProposed: Mark | undefined;
  /** The own time at which a snapshot was last seen to be on its way here. */
  #fetchedAt = Number.NEGATIVE_INFINITY;
  #loggedEndOf: Epoch | undefined;
  /** It is false until the first turn, in which every peer gets a report. */
  #hasBegun = false;
  #hasNewMarks = false;
  /** The majority has another history, so the replica hears nobody any more. */
  isOutvoted: boolean;

  constructor(host: GroupHost, group: ComparedGroup, sender: GroupSender, replica: ComparedReplica) {
    this.#host = host;
    this.#group = group;
    this.#sender = sender;
    this.#replica = replica;
    this.#awaitsReports = group.log.lastIndex > 0;
    this.isOutvoted = host.forks.isOutvotedIn(group.name);
    this.load();
  }

  // The own history

  /** Takes the history from the state, which has been opened or replaced. */
  load(): void {
    const { space } = this.#group;
    this.#history.load(groupRecordOf(space).history, space.applied.index);
    this.#hasNewMarks = true;
  }

  /** Puts the history into the state, which is about to be flushed. */
  store(): void {
    const { space } = this.#group;
    writeGroupRecordLazily(space, { ...groupRecordOf(space), history: this.#history.toStored() });
  }

  onApplied(entry: Entry, epoch: number): void {
    if (this.#history.add(entry, epoch)) this.#hasNewMarks = true;
  }

  /** Compares what has just been applied with the peers' last reports. */
  afterApplying(): void {
    if (!this.#hasNewMarks) return;
    this.#hasNewMarks = false;
    const own = outlineOf(this.#history, this.#group.log);
    for (const [id, peer] of this.#peers) {
      if (peer.report === undefined || peer.standing.kind !== 'agrees') continue;
      const standing = standingOf(own, this.#group.status, peer.report);
      // A suspicion needs a fresh report.
      this.#settle(id, standing.kind === 'forked' ? standing : peer.standing, peer.report);
    }
    this.#oweAll();
    this.#host.wake();
  }

  // Receiving

  /** Tells whether this peer's messages may reach the replica. */
  hears(id: NodeId): boolean {
    if (this.isOutvoted) return false;
    const peer = this.#peer(id);
    if (this.#isLeftBehind(peer.report)) return false;
    // The suspicion brings fresh reports.
    if (peer.standing.kind === 'agrees' && this.#leadsBehind(peer.report)) this.#settle(id, { kind: 'suspect' }, peer.report!);
    if (peer.standing.kind !== 'unmet')
      return (
        peer.standing.kind === 'agrees' && !this.#hasOtherPlan(id, peer.report) && !this.#host.forks.shuns(id, this.#group.name)
      );
    if (this.#awaitsReports) this.#ask(id);
    else peer.standing = { kind: 'agrees' };
    return peer.standing.kind === 'agrees';
  }

  /** The peer's answer to a campaign can arrive after others have elected this replica, although it lacks what the peer has decided. */
  #leadsBehind(report: HistoryReport | undefined): boolean {
    if (report === undefined || report.commit <= this.#group.status.commit) return false;
    const { role, epoch, round, last } = this.#replica.status();
    return role === 'leader' && report.epoch === epoch && report.round <= round && report.commit > last;
  }

  /** Members whose disks have gone back could still decide in an epoch that a snapshot is about to take this replica out of. */
  #isLeftBehind(report: HistoryReport | undefined): boolean {
    const { status, fetchesSnapshot } = this.#group;
    if (fetchesSnapshot) this.#fetchedAt = this.#host.ownTime();
    if (report?.epoch !== status.epoch || this.#host.ownTime() - this.#fetchedAt > this.#host.options.electionTimeout)
      return false;
    return [...this.#peers.values()].some(
      (peer) => peer.standing.kind === 'agrees' && (peer.report?.epoch ?? 0) > status.epoch + 1,
    );
  }

  /**
   * Tells whether the replica's epoch is over, so that its protocol's messages must be dropped. `_system` follows a peer first, and cannot
   * go back. If `default` forked before it has followed too, its majority could rest on a member that `_system` has removed.
   */
  hasEnded(epoch: Epoch): boolean {
    const { name: keyspace, status } = this.#group;
    if (keyspace !== 'default') return false;
    // A replica that hears no leader asks only the voters for the rest of its epoch.
    const peer = status.stage.voters.find((id) => this.#canFollow(id, epoch));
    if (peer === undefined) return false;
    const fields = { keyspace, peer, epoch };
    if (this.#loggedEndOf !== epoch)
      this.#host.runtime.log.log('info', 'a peer is in a later epoch, so this replica no longer votes in its own', fields);
    this.#loggedEndOf = epoch;
    return true;
  }

  #canFollow(id: NodeId, outOf: Epoch): boolean {
    const peer = this.#peers.get(id);
    if (peer?.report === undefined || peer.report.epoch <= outOf || peer.report.ignores) return false;
    return peer.fitsHistory && peer.standing.kind !== 'forked' && this.#host.links.isUp(id) && this.#host.forks.mayFollow(id);
  }

  /** The answer can change without a report of this group, because it rests on the comparison of another. */
  #hasOtherPlan(id: NodeId, report: HistoryReport | undefined): boolean {
    const { name, status } = this.#group;
    if (report === undefined || report.epoch <= status.epoch) return false;
    // A shard whose majority has followed another history's plan can only go on from there. The table then follows it.
    if (name !== '_system' && name !== 'default' && report.backed > this.#history.index) return false;
    return this.#host.forks.doubtsPlansOf(id, name);
  }

  onReport(id: NodeId, reader: ByteReader): void {
    const [report, peer] = [readReport(reader), this.#peer(id)];
    peer.unanswered = 0;
    if (report.asks) {
      peer.needsWhole = true;
      this.#owed.add(id);
    }
    if (!report.isWhole && (peer.report === undefined || peer.standing.kind !== 'agrees')) return this.#ask(id);
    if (peer.report === undefined) this.#warnIfOutOfReach(id, report.outline);
    const { log, status } = this.#group;
    const standing = standingOf(outlineOf(this.#history, log), status, report);
    peer.fitsHistory = standing.kind === 'agrees';
    this.#settle(id, peer.fitsHistory && this.#hasOtherPlan(id, report) ? { kind: 'suspect' } : standing, report);
    if (report.leads && peer.standing.kind === 'agrees') this.#endRoundIfLedAgain(id, report);
    if (report.ignores && peer.standing.kind !== 'forked') this.#fillUpTo(report.last);
    if (report.last === 0 && status.progress.some((each) => each.id === id && each.match > 0)) this.#beginAnewWith(id);
  }

  /** The replica's answer from the next round deposes that leader, and an ordinary election follows. */
  #endRoundIfLedAgain(peer: NodeId, { epoch, round }: HistoryReport): void {
    const own = this.#replica.status();
    if (!this.#leadership.isRepeatedBy(`${peer} ${this.#host.links.bootOf(peer)}`, { epoch, round }, own)) return;
    const fields = { keyspace: this.#group.name, peer, epoch, round };
    this.#host.runtime.log.log('warn', 'a round is led for the second time, as after disks went back, so it is ended', fields);
    this.#host.wake();
    this.#replica.step({ kind: 'heard-of', round: (round + 1) as Round });
  }

  /** The peer's disk has gone back to before this shard existed. It opened the replica after the link was up, so no quarantine saw that. */
  #beginAnewWith(peer: NodeId): void {
    for (const kind of ['peer-lost', 'peer-distrusted', 'peer-connected'] as const) this.#replica.step({ kind, peer });
  }

  /** Reports on the old link may have been lost, and the peer may return with another disk. */
  onLinkChanged(id: NodeId, link: 'up' | 'lost'): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.needsWhole = true;
    this.#owed.add(id);
    if (link === 'up') return;
    peer.report = undefined;
    peer.agreed = 0;
    if (peer.standing.kind !== 'agrees') peer.standing = { kind: 'unmet' };
  }

  #settle(id: NodeId, standing: Standing, report: HistoryReport): void {
    const peer = this.#peer(id);
    peer.report = report;
    if (standing.kind === 'forked' && peer.standing.kind !== 'forked') {
      const fields = { keyspace: this.#group.name, peer: id, partsAtEntry: standing.partsAt };
      this.#host.runtime.log.log('error', 'a peer has another history, so its messages are ignored', fields);
      this.#host.options.observer?.forked?.(this.#group.name, standing.partsAt);
      this.askAll();
    }
    peer.standing = standing;
    // An outvoted replica never votes again, so it backs no history.
    const isOutvoted = report.isLeaving && report.ignores && report.backed === 0;
    peer.agreed = standing.kind === 'agrees' && !isOutvoted ? Math.min(this.#history.index, report.outline.applied) : 0;
    if (standing.kind === 'agrees') return;
    this.#awaitsReports = true;
    this.#host.forks.watch();
  }

  /** A peer that is ahead of its leader can never follow it. In an idle group only these entries turn that into a proof. */
  #fillUpTo(last: number): void {
    const { status } = this.#group;
    if (status.role !== 'leader' || status.commit < status.last) return;
    for (let left = Math.min(FILLERS_MAX, last - status.last); left > 0; left--)
      this.#group.write(Operation.txn, EMPTY_BYTES, UNAWAITED);
  }

  #warnIfOutOfReach(peer: NodeId, { marks }: Outline): void {
    const { name: keyspace, log } = this.#group;
    if (log.lastIndex === 0 || marks.length < MARKS_MAX || marks[0]!.index <= log.lastIndex) return;
    this.#host.runtime.log.log('warn', 'this member has missed too many leaders to compare its history', { keyspace, peer });
  }

  // Sending

  askAll(): void {
    this.#oweAll();
    for (const [id, peer] of this.#peers) {
      peer.unanswered++;
      this.#ask(id);
    }
  }

  /** A report can arrive on a link that never comes up in both directions, and whose loss is then not announced. */
  forgetUnlinked(): void {
    for (const id of this.#peers.keys()) if (!this.#host.links.isUp(id)) this.onLinkChanged(id, 'lost');
  }

  /** Writes the reports that must precede this turn's messages. */
  beforeSending(effects: ReconfigurableEffects): void {
    if (!this.#hasBegun) this.#oweAll();
    this.#hasBegun = true;
    if (this.#leadsAnew(effects)) {
      const own = this.#replica.status();
      if (own.role === 'leader') this.#leadership.note(this.#host.self, own);
      this.#oweAll();
    }
    if (this.#owed.size === 0) return;
    let whole: Outline | undefined;
    for (const id of this.#owed) {
      const isFor = ({ to }: { readonly to: NodeId }): boolean => to === id;
      if (!this.#host.links.isUp(id) && !effects.send.some(isFor) && !effects.control.some(isFor)) continue;
      const peer = this.#peer(id);
      const report = (): HistoryReport => {
        whole ??= outlineOf(this.#history, this.#group.log, { epoch: effects.epoch, entries: effects.store?.entries ?? [] });
        return this.#reportFor(peer, whole);
      };
      if (!this.#sender.send(id, PartKind.history, (writer) => writeReport(writer, report()), NO_EPOCH)) continue;
      this.#owed.delete(id);
      peer.needsWhole = false;
      peer.isAsked = false;
    }
  }

  /** Tells whether this replica has become the leader in this turn, or proposes an entry that will get a mark. */
  #leadsAnew({ store, epoch }: ReconfigurableEffects): boolean {
    const { role } = this.#group.status;
    if (role === 'follower' || role === 'learner') return false;
    if (role !== 'leader') return this.#replica.status().role === 'leader';
    const entry = store?.entries.at(-1);
    if (entry === undefined || continues(this.#lastProposed, entry, epoch)) return false;
    this.#lastProposed = markOf(entry, epoch);
    return true;
  }

  #reportFor({ needsWhole, isAsked, agreed, standing }: Peer, whole: Outline): HistoryReport {
    const { role, epoch, round, commit, last } = this.#replica.status();
    const isWhole = needsWhole || agreed === 0;
    return {
      outline: isWhole ? whole : outlineFrom(whole, agreed),
      isWhole,
      asks: isAsked,
      ignores: standing.kind === 'suspect' || this.isOutvoted,
      isLeaving: this.#host.forks.isLeaving,
      leads: role === 'leader',
      backed: this.backed,
      handsOver: this.#group.name === '_system' ? this.#host.forks.handsOver : [],
      ...{ epoch, round, commit, last },
    };
  }

  #ask(id: NodeId): void {
    this.#peer(id).isAsked = true;
    this.#owed.add(id);
    this.#host.wake();
  }

  #oweAll(): void {
    const { voters, learners } = this.#group.status.stage;
    for (const id of [...voters, ...learners]) if (id !== this.#host.self) this.#peer(id);
    for (const [id, { report }] of this.#peers) {
      // A report can arrive just before its link is up in both directions.
      if (voters.includes(id) || learners.includes(id) || this.#host.links.isUp(id) || report !== undefined) this.#owed.add(id);
      else for (const known of [this.#peers, this.#owed]) known.delete(id);
    }
  }

  #peer(id: NodeId): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    const peer: Peer = {
      standing: { kind: 'unmet' },
      report: undefined,
      unanswered: 0,
      needsWhole: true,
      isAsked: false,
      agreed: 0,
      fitsHistory: false,
    };
    this.#peers.set(id, peer);
    this.#owed.add(id);
    return peer;
  }

  // What fork-guard.ts judges

  get peers(): ReadonlyMap<NodeId, Readonly<ComparedPeer>> {
    return this.#peers;
  }

  get ignoresAny(): boolean {
    return [...this.#peers.values()].some(({ standing }) => isIgnored(standing));
  }

  /** It differs from a peer, or may. A leaving peer that is only suspected will never be compared any further. */
  get awaitsVerdict(): boolean {
    return [...this.#peers.values()].some(
      ({ standing, report }) => standing.kind === 'forked' || (standing.kind === 'suspect' && report?.isLeaving !== true),
    );
  }

  /** The index up to which a majority of the voters is known to have applied this history. */
  get backed(): number {
    if (this.isOutvoted) return 0;
    const { voters } = this.#group.status.stage;
    const indexes = voters.map((id) => (id === this.#host.self ? this.#history.index : (this.#peers.get(id)?.agreed ?? 0)));
    return indexes.sort((left, right) => right - left)[Math.floor(voters.length / 2)] ?? 0;
  }
}
