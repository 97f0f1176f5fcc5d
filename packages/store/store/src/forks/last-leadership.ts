// Once a majority of disks has gone back, a round can be led for the second time, even by the same member. A replica that has kept running
// remembers the first time: its session, how far its log agrees with the leader's, and which read barriers it has confirmed. None of that
// holds for the second leader, so the replica must not follow it in this round.

interface EpochAndRound {
  readonly epoch: number;
  readonly round: number;
}

const order = (left: EpochAndRound, right: EpochAndRound): number => left.epoch - right.epoch || left.round - right.round;

/** Remembers which process has led the latest round. */
export class LastLeadership {
  #last: (EpochAndRound & { readonly process: string }) | undefined;

  note(process: string, { epoch, round }: EpochAndRound): void {
    this.#last = { epoch, round, process };
  }

  /** Tells whether that process leads the replica's own round, which another has led before. Otherwise it notes a current leader. */
  isRepeatedBy(process: string, led: EpochAndRound, own: EpochAndRound): boolean {
    const last = this.#last;
    const lead = order(led, own);
    if (lead === 0 && last !== undefined && order(led, last) === 0) return last.process !== process;
    if (lead >= 0) this.note(process, led);
    return false;
  }
}
