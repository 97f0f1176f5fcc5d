// A member handles each burst of input in one *turn*, in which nothing waits. A write passes these steps, which are the numbered
// sections here and in group/group.ts:
//
//   1. Receive    api/kv.ts checks the request and queues it with `Group.write`. Messages from peers arrive in member-inbox.ts.
//                 Both only ask for a turn, so everything that arrives together shares one.
//   2. Replicate  `Group.beginTurn` proposes the queued writes, or forwards them to the leader. Each peer gets one frame a turn.
//   3. Persist    The new entries of all groups go to the log as one batch. When it is durable, the acknowledgements leave.
//   4. Apply      In a later turn, once a majority has the entry, `Group.finishTurn` applies it (group/state-machine.ts).
//   5. Reply      The member that received the write finds its waiter by the entry's envelope, and answers (group/writes.ts).
import type { BeginEffect } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { Wal } from '@reknit/wal';
import type { Readiness } from './cluster/readiness.js';
import type { Group } from './group/group.js';
import type { BegunTurn, Storing } from './group/group-host.js';
import type { GroupSet } from './group/group-set.js';
import type { DiskSpacePolicy } from './health/disk-space-policy.js';
import type { PeerMonitor } from './health/peer-monitor.js';
import type { MemberClock } from './member-clock.js';
import { CommitNotices } from './peers/commit-notices.js';
import type { PeerLinks } from './peers/peer-links.js';

interface TurnParts {
  readonly runtime: Runtime;
  readonly groups: GroupSet;
  readonly links: PeerLinks;
  readonly wal: Wal;
  readonly clock: MemberClock;
  readonly monitor: Pick<PeerMonitor, 'owesPacedPulse'>;
  readonly diskSpacePolicy: Pick<DiskSpacePolicy, 'tick'>;
  readonly readiness: Pick<Readiness, 'isReady' | 'check'>;
  /** Runs the member's tick, which ends with a turn. */
  tick(): void;
}

export class MemberTurns {
  readonly #parts: TurnParts;
  readonly #commitNotices: CommitNotices;
  #isScheduled = false;
  #closed = false;

  constructor(parts: TurnParts) {
    this.#parts = parts;
    this.#commitNotices = new CommitNotices(parts.runtime.clock, parts.links);
  }

  // 1. Receive

  schedule(): void {
    if (this.#isScheduled || this.#closed) return;
    this.#isScheduled = true;
    this.#parts.runtime.clock.soon(this.#takeScheduled);
  }

  /** After a stall the turn lets pending input in first, because the known leader and its link may be long gone. */
  readonly #takeScheduled = (): void => {
    const { runtime, clock, monitor } = this.#parts;
    if (clock.takeStop()) {
      runtime.clock.soon(this.#takeScheduled);
      return;
    }
    this.#isScheduled = false;
    if (monitor.owesPacedPulse) return this.#parts.tick();
    clock.advance();
    this.take();
  };

  take(): void {
    if (this.#closed) return;
    const { groups, links, clock, readiness } = this.#parts;
    // An idle member has at most a pulse to send.
    if (!groups.hasWork() && readiness.isReady) return links.flush();

    // 2. Replicate. A group that gets new input during this turn waits for the next one.
    const batch: { group: Group; storing: Storing }[] = [];
    const begun: { group: Group; turn: BegunTurn }[] = [];
    for (const group of groups.takeWoken()) {
      const turn = group.beginTurn();
      begun.push({ group, turn });
      if (turn.storing !== undefined) batch.push({ group, storing: turn.storing });
    }

    // 3. Persist. The disk gets its work before the frames leave, because it takes longest.
    if (batch.length > 0) this.#persist(batch);
    for (const { group, turn } of begun) if (turn.effects.begin !== undefined) this.#persistEpoch(group, turn.effects.begin);
    this.#applyAndReply(begun);
    for (const { group } of begun) groups.shards.noteDeadline(group);
    if (begun.length > 0 && !this.#closed) clock.sleepNoLonger();
    if (!readiness.isReady) readiness.check();
  }

  // 4. Apply and 5. reply, while the disk and the peers work. Only a lone write is answered before the frames leave.
  #applyAndReply(begun: readonly { readonly group: Group; readonly turn: BegunTurn }[]): void {
    const { links } = this.#parts;
    const lone = begun.length === 1 && begun[0]!.group.decidesLoneWrite(begun[0]!.turn) ? begun[0]!.group : undefined;
    if (lone === undefined) links.flush();
    for (const { group, turn } of begun) if (!this.#closed) group.finishTurn(turn);
    if (lone?.waitingWrites === 0 && !this.#closed) this.#commitNotices.defer();
    else links.flush();
  }

  /** The turn after the sync sends the acknowledgements, and applies the entries that this copy has decided. */
  #persist(batch: readonly { readonly group: Group; readonly storing: Storing }[]): void {
    const { runtime, groups, wal, clock, diskSpacePolicy } = this.#parts;
    for (const { group } of batch) groups.shards.onStoring(group);
    wal.append(batch.length === 1 ? batch[0]!.storing.appends : batch.flatMap(({ storing }) => storing.appends), () => {
      clock.advance();
      for (const { group, storing } of batch) {
        groups.shards.onStored(group);
        if (groups.wake(group)) group.onStored(storing);
      }
      diskSpacePolicy.tick(runtime.clock.now());
      this.take();
    });
  }

  /** Records the beginning of an epoch, after everything that was handed to the log before. */
  #persistEpoch(group: Group, begin: BeginEffect): void {
    const { groups, wal, clock } = this.#parts;
    const { branch } = group.log.identity;
    wal.beginEpoch({ group: group.id, branch, epoch: begin.stage.epoch }, begin.index, () => {
      clock.advance();
      if (groups.wake(group)) group.onBegun(begin);
      this.take();
    });
  }

  close(): void {
    this.#closed = true;
    this.#commitNotices.close();
  }
}
