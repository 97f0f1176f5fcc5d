// The invariants that are checked after each turn of any replica of a sandbox.
import type { Entry, Index, NodeId, ReplicaStatus, Round } from '../../src/index.js';

export class SafetyViolation extends Error {}

export interface Decision {
  readonly id: NodeId;
  /** The replica's current round. */
  readonly round: Round;
  readonly entry: Entry;
  readonly majority: number;
}

/**
 * Checks, within one configuration, that an entry which a ready leader did not know is never decided. Clients have been told that
 * it failed, and have written and read since.
 */
export class Past {
  /** The highest round that had a ready leader, and the commit index when it became ready. */
  private ready = { round: 0 as Round, commit: 0 as Index };

  observeStatus({ ready, round, commit }: ReplicaStatus): void {
    if (ready && round > this.ready.round) this.ready = { round, commit };
  }

  observeDecided({ index, round }: Entry): void {
    const { ready } = this;
    if (index <= ready.commit || round >= ready.round) return;
    throw new SafetyViolation(`${index}@${round} is decided, and the leader of round ${ready.round} was ready without it`);
  }
}

export class Invariants {
  readonly leaders = new Map<Round, NodeId>();
  readonly decided = new Map<Index, Entry>();
  /** The round that its first known decider was in: that of the leader who decided it. */
  readonly decidedIn = new Map<Index, Round>();
  highestDecided = 0 as Index;
  private readonly past = new Past();

  /** Election safety: a round has at most one leader. */
  observeStatus(id: NodeId, status: ReplicaStatus): void {
    const { role, round } = status;
    if (role !== 'leader') return;
    const known = this.leaders.get(round) ?? id;
    if (known !== id) throw new SafetyViolation(`round ${round} is led by ${known} and ${id}`);
    this.leaders.set(round, id);
    this.past.observeStatus(status);
  }

  /**
   * State-machine safety, and that a decision rests on durable copies.
   * @param copies how many voters hold the entry durably, by the sandbox's own look at the logs
   */
  observeDecided({ id, round, entry, majority }: Decision, copies: (entry: Entry) => number): void {
    const known = this.decided.get(entry.index);
    if (known !== undefined) {
      if (known.round !== entry.round) {
        throw new SafetyViolation(`index ${entry.index} is decided in rounds ${known.round} and, at ${id}, ${entry.round}`);
      }
      return;
    }
    this.past.observeDecided(entry);
    const held = copies(entry);
    if (held < majority) throw new SafetyViolation(`${id} decided ${entry.index}@${entry.round} with ${held} durable copies`);
    this.decided.set(entry.index, entry);
    this.decidedIn.set(entry.index, round);
    if (entry.index > this.highestDecided) this.highestDecided = entry.index;
  }
}
