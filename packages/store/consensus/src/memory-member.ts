// The smallest host of one replica: its disk is a map that stores at once. It takes no snapshots. The caller is network and clock.
import type { LogReader, Outbound, Protocol, Replica, ReplicaOptions } from './replica.js';
import { type Entry, type Epoch, type HardState, type Index, type NodeId, noIndex, noRound } from './types.js';

export interface MemoryMemberOptions extends Pick<ReplicaOptions, 'self' | 'electionTimeout' | 'heartbeatInterval' | 'random'> {
  readonly voters: readonly NodeId[];
}

export interface Turn<Message> {
  readonly send: readonly Outbound<Message>[];
  readonly decided: readonly Entry[];
}

export class MemoryMember<Message> {
  readonly #protocol: Protocol<Message>;
  readonly #options: MemoryMemberOptions;
  readonly #log = new Map<number, Entry>();
  #hardState: HardState = { round: noRound, vote: undefined, history: noRound, commit: noIndex };
  #replica: Replica<Message>;

  constructor(protocol: Protocol<Message>, options: MemoryMemberOptions) {
    this.#protocol = protocol;
    this.#options = options;
    this.#replica = this.#createReplica(0);
  }

  get replica(): Replica<Message> {
    return this.#replica;
  }

  /** The stored entries by index. A Paxos log may have holes. */
  get log(): ReadonlyMap<number, Entry> {
    return this.#log;
  }

  /** Replaces the replica by one that knows only what was stored. It decides its entries again from the first. */
  restart(now: number): void {
    this.#replica = this.#createReplica(now);
  }

  /** Carries out the replica's effects until it has nothing more to store. */
  turn(): Turn<Message> {
    const turn = { send: [] as Outbound<Message>[], decided: [] as Entry[] };
    for (;;) {
      const { send, store, commit } = this.#replica.effects();
      turn.send.push(...send);
      for (const entry of commit) {
        turn.decided.push(entry);
        this.#replica.step({ kind: 'applied', index: entry.index });
      }
      if (store === undefined) return turn;
      for (const index of this.#log.keys())
        if (index >= (store.truncateFrom ?? Number.POSITIVE_INFINITY)) this.#log.delete(index);
      for (const entry of store.entries) this.#log.set(entry.index, entry);
      this.#hardState = store.hardState ?? this.#hardState;
      // A real host syncs here, before the unlocked messages leave.
      turn.send.push(...store.unlocks);
      this.#replica.step({ kind: 'stored', sequence: store.sequence });
    }
  }

  #createReplica(now: number): Replica<Message> {
    const { voters, ...options } = this.#options;
    const replica = this.#protocol.create({
      ...options,
      configuration: { epoch: 1 as Epoch, voters, learners: [] },
      log: readerOf(this.#log),
      hardState: this.#hardState,
      applied: noIndex,
    });
    replica.step({ kind: 'tick', now });
    return replica;
  }
}

function readerOf(log: ReadonlyMap<number, Entry>): LogReader {
  return {
    base: { index: noIndex, round: noRound },
    get lastIndex() {
      return [...log.keys()].reduce((last, index) => Math.max(last, index), 0) as Index;
    },
    roundAt: (index) => (index === noIndex ? noRound : log.get(index)?.round),
    ballotAt: (index) => log.get(index)?.ballot,
    read(from, to) {
      const entries: Entry[] = [];
      for (let index: number = from; index <= to; index++) {
        const entry = log.get(index);
        // A Paxos log may have holes; a read ends at the first.
        if (entry === undefined) break;
        entries.push(entry);
      }
      return entries;
    },
  };
}
