// Finds out whether this member is out of its cluster. A peer that says so may be alone with a history that the majority does not share,
// as after a restore of disks from different moments. So its word only starts the questions, and the member runs on meanwhile.
//
//   The peer is on a recovered branch, which gave this member up    stop, in a way that a person can undo
//   The peer passes a read barrier, and then lists it as removed    write the tombstone, unless the own `_system` passes one too
//   It passes one, and lacks this member or a removal known here    this member's history has forked
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { addressOfUrl } from '@reknit/runtime';
import { type Answer, type Application, askToJoin } from './join.js';
import { type Heard, heardIn, inquiryOf } from './self-heal/inquiry.js';
import type { CheckedMember } from './self-heal/self-checks.js';

/** A peer whose word is not confirmed is asked again this often. */
const ASK_EVERY: Millis = 1000;

/** What a report says about this member. A peer that only lags says `forked` too, until it has passed a read barrier. */
type Standing = 'member' | 'removed' | 'abandoned' | 'forked';

export interface RemovalOutcomes {
  /** A majority has confirmed the removal. */
  removed(reason: string): void;
  /** An unsafe recovery has continued the cluster on that branch, without this member. */
  abandoned(branch: string): void;
  /** A majority is on a history that has no place for this member's. */
  forked(): void;
}

export class RemovalCheck {
  readonly #member: CheckedMember;
  readonly #outcomes: RemovalOutcomes;
  /** What each peer has said. A link reports a refusal only once, so it stays until that peer says otherwise. */
  readonly #claims = new Map<NodeId, string>();
  /** The peers at whose address another member answers. If all do, no link ever comes up, and nobody refuses this member. */
  readonly #displaced = new Set<NodeId>();
  readonly #asking = new Set<NodeId>();
  #askAt: Millis = 0;

  constructor(member: CheckedMember, outcomes: RemovalOutcomes) {
    this.#member = member;
    this.#outcomes = outcomes;
  }

  /** A peer has refused this member as removed. */
  onTold(peer: NodeId, detail: string): void {
    this.#claims.set(peer, detail);
    this.ask(peer);
  }

  onDisplaced(peer: NodeId): void {
    this.#displaced.add(peer);
  }

  /** Call this about ten times a second. */
  tick(own: Millis): void {
    if (own < this.#askAt) return;
    this.#askAt = own + ASK_EVERY;
    for (const peer of this.#claims.keys()) this.ask(peer);
    if (this.#member.group('_system')?.lacksLeader === true) for (const peer of this.#displaced) this.ask(peer);
  }

  /** Asks whoever listens at that peer's address. */
  ask(peer: NodeId): void {
    const url = this.#member.cluster.members.find(({ nodeId }) => nodeId === peer)?.peerUrls[0];
    if (url === undefined) return this.#forget(peer);
    if (this.#asking.has(peer)) return;
    const inquiry = inquiryOf(this.#member.self.name);
    // Every version reads through a majority before it refuses an applicant that nobody has announced.
    const barrier = { ...inquiry, purpose: '' };
    const send = (application: Application, then: (heard: Heard, answer: Answer) => void): void => {
      const { runtime, options } = this.#member;
      this.#asking.add(peer);
      askToJoin(runtime, options.secret, addressOfUrl(url), application, (answer) => {
        this.#asking.delete(peer);
        const heard = heardIn(answer);
        if (!this.#member.closed && typeof heard !== 'string') then(heard, answer);
      });
    };
    const { removed = [] } = this.#member.directory.configuration ?? {};
    send(inquiry, (first, answer) => {
      const claim = this.#claims.get(peer);
      // A version without reports has taken the inquiry for such an application.
      if (hasPassedBarrier(answer) && claim !== undefined && first.nodeId === peer) return this.#confirm(claim);
      const standing = this.#standingAt(first, removed);
      if (standing === 'abandoned') return this.#outcomes.abandoned(first.genesis!.branch);
      if (standing === 'member') this.#forget(peer);
      if (standing !== 'removed' && standing !== 'forked') return;
      send(barrier, (passed, outcome) => {
        if (!hasPassedBarrier(outcome)) return;
        send(inquiry, (last) => {
          if (last.bootId !== passed.bootId || this.#standingAt(last, removed) !== standing) return;
          if (standing === 'removed') this.#confirm(claim ?? 'as its peers report');
          else this.#outcomes.forked();
        });
      });
    });
  }

  #forget(peer: NodeId): void {
    this.#claims.delete(peer);
    this.#displaced.delete(peer);
  }

  /**
   * Returns undefined if the report says nothing about this member: its sender has no store open, or is of another cluster.
   * @param known the removals that this member had applied before it asked
   */
  #standingAt({ genesis, removed, incarnations }: Heard, known: readonly NodeId[]): Standing | undefined {
    const { self, directory } = this.#member;
    if (genesis === undefined || incarnations.length === 0) return undefined;
    const isSameBranch = genesis.branch === directory.genesis?.branch;
    if (removed.includes(self.nodeId)) return isSameBranch ? 'removed' : 'abandoned';
    if (!isSameBranch) return undefined;
    return incarnations.includes(directory.identity.incarnation) && known.every((id) => removed.includes(id))
      ? 'member'
      : 'forked';
  }

  /** If both sides have a majority, they have changed their voters since they parted. This one may have acknowledged writes then. */
  #confirm(reason: string): void {
    const { options, self, reconfiguration } = this.#member;
    const system = this.#member.group('_system');
    const removed = (): void => this.#outcomes.removed(reason);
    if (system?.hasLeader !== true) return removed();
    // The barrier may bring the removal itself.
    const ready = (): void => (reconfiguration.applied?.removed.includes(self.nodeId) ? removed() : this.#outcomes.forked());
    system.read({ ready, failed: removed }, options.electionTimeout);
  }
}

const hasPassedBarrier = (answer: Answer): boolean => answer.kind === 'refused' && answer.reason === 'unknown-member';
