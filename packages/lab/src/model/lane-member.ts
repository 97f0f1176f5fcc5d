// One member of a lane: a production replica, the state of its process, and what the page shows of both.
import { type Entry, type Input, MemoryMember, type NodeId, type Protocol } from '@reknit/consensus';
import { Prng } from '@reknit/runtime/simulated';
import { textOf } from './agreement.js';
import { nameOf } from './faults.js';
import { ELECTION_TIMEOUT_MS, type EntryView, HEARTBEAT_MS, MEMBERS, type MemberView } from './lane-view.js';
import { isVote, type Message } from './messages.js';

export const idOf = (member: number): NodeId => nameOf(member) as NodeId;

export class LaneMember {
  readonly id: number;
  readonly host: MemoryMember<Message>;
  state: MemberView['state'] = 'up';
  /** What has arrived while it is frozen, as in the buffers of its sockets. */
  readonly backlog: Input<Message>[] = [];
  /** The stored entries as of the last `refresh`. */
  stored: ReadonlyMap<number, Entry> = new Map();
  view: MemberView;
  #votes = { round: 0, from: new Set<NodeId>() };

  constructor(protocol: Protocol<Message>, id: number, seed: number) {
    // The key leaves out the protocol, so that a member draws the same timeouts in every lane.
    const random = new Prng(`${seed}/${nameOf(id)}`);
    this.id = id;
    this.host = new MemoryMember(protocol, {
      self: idOf(id),
      voters: MEMBERS.map(idOf),
      electionTimeout: ELECTION_TIMEOUT_MS,
      heartbeatInterval: HEARTBEAT_MS,
      random: () => random.next(),
    });
    this.view = this.#describe([]);
  }

  /** When the replica needs its next tick. */
  get deadline(): number {
    return this.host.replica.nextDeadline?.() ?? Number.NEGATIVE_INFINITY;
  }

  step(input: Input<Message>, now: number): void {
    if (input.kind === 'message' && isVote(input.message) && input.message.round >= this.#votes.round) {
      if (input.message.round > this.#votes.round) this.#votes = { round: input.message.round, from: new Set() };
      this.#votes.from.add(input.from);
    }
    if (input.kind !== 'tick') this.host.replica.advance(now);
    this.host.replica.step(input);
  }

  /** Brings `view` and `stored` up to date. Frames share an unchanged log, which keeps a long run small. */
  refresh(): void {
    const { log, replica } = this.host;
    const { commit } = replica.status();
    const shown = this.view.log;
    const isSame = log.size === this.stored.size && [...log].every(([index, entry]) => this.stored.get(index) === entry);
    if (isSame && shown.findLastIndex((entry) => entry?.committed) + 1 === commit) {
      this.view = this.#describe(shown);
      return;
    }
    this.stored = new Map(log);
    const length = Math.max(0, ...log.keys());
    this.view = this.#describe(Array.from({ length }, (_, at) => describeEntry(log.get(at + 1), commit)));
  }

  #describe(log: MemberView['log']): MemberView {
    const { id, state, deadline } = this;
    const { role, round } = this.host.replica.status();
    const waits = state === 'up' && role !== 'leader' && Number.isFinite(deadline);
    const others = this.#votes.round === round ? this.#votes.from.size : 0;
    const votes = role === 'leader' || role === 'candidate' ? 1 + others : 0;
    return { id, state, role, round, timeoutAt: waits ? Math.ceil(deadline) : undefined, votes, log };
  }
}

function describeEntry(entry: Entry | undefined, commit: number): EntryView | undefined {
  if (entry === undefined) return undefined;
  const { round, ballot, index } = entry;
  return { value: textOf(entry), round, ballot: ballot === round ? undefined : ballot, committed: index <= commit };
}
