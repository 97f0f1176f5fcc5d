// A state from another member takes the place of this one's: it is fetched and becomes current, and then the log gives way to it.

import type { Millis } from '@reknit/base';
import type { Index, NodeId, ReconfigurableInput, Round, SnapshotOffer } from '@reknit/consensus';
import type { AppliedPosition } from '@reknit/mvcc';
import { type EpochRecord, groupRecordOf } from '../configuration/group-record.js';
import { PartKind } from '../peers/frames.js';
import type { CopyLimit } from './copy-pace.js';
import { holds } from './fit-log.js';
import type { GroupHost, GroupOptions } from './group-host.js';
import type { GroupSender } from './group-messages.js';
import type { LogWriter } from './log-writer.js';
import { type PieceChannel, Snapshots } from './snapshots.js';

export interface InstallerCallbacks {
  /** Returns this member's round, or 0 if it is in another epoch. */
  roundIn(epoch: number): number;
  /** A peer wants the state, so it should be flushed soon. */
  flushSoon(): void;
  /** The state cannot be sent. */
  damaged(damage: string): void;
  /** Returns how far a peer's log reaches, if this member leads. */
  matched(peer: NodeId): number | undefined;
  /** Everything derived from the old state is void. Returns the epoch in force at the new one. */
  replaced(position: AppliedPosition): EpochRecord;
  step(input: ReconfigurableInput): void;
}

export class SnapshotInstaller {
  readonly snapshots: Snapshots;
  readonly #host: GroupHost;
  readonly #options: Pick<GroupOptions, 'name' | 'log' | 'space'>;
  readonly #writer: LogWriter;
  readonly #callbacks: InstallerCallbacks;
  #offer: SnapshotOffer | undefined;
  #beganAt: Millis = 0;

  constructor(
    host: GroupHost,
    options: Pick<GroupOptions, 'name' | 'log' | 'space'>,
    writer: LogWriter,
    sender: GroupSender,
    callbacks: InstallerCallbacks,
  ) {
    const { space } = options;
    this.#host = host;
    this.#options = options;
    this.#writer = writer;
    this.#callbacks = callbacks;
    this.snapshots = new Snapshots(space, {
      roundIn: (epoch) => callbacks.roundIn(epoch),
      damaged: (damage) => callbacks.damaged(damage),
      flushSoon: () => callbacks.flushSoon(),
      matched: (peer) => callbacks.matched(peer),
      request: (to, transfer, piece) => sender.send(to, PartKind.snapshotRequest, (bytes) => bytes.u32(transfer).u32(piece)),
      connect: (to, onOpen) => this.#connect(sender, to, onOpen),
      pause: (bytes, rate, then) => this.#pause(bytes, rate, then),
      unreadable: (cause) => host.runtime.log.log('warn', 'a snapshot could not be read', { keyspace: options.name, cause }),
      acknowledge: (to, transfer, piece) =>
        sender.sendAtOnce(to, PartKind.snapshotAck, (bytes) => bytes.u32(transfer).u32(piece)),
      beforeInstall: (position) => writer.installNotes.begin(position, space.flushed),
      installed: (position, heard) => this.#onInstalled(position, heard as Round),
      failed: (cause, isUsual) => this.#onFailed(cause, isUsual ? 'info' : 'warn'),
      sent: (took) => host.options.meters?.snapshotSent?.(took),
    });
  }

  get isFetching(): boolean {
    return this.#offer !== undefined;
  }

  begin(offer: SnapshotOffer): void {
    const { runtime } = this.#host;
    this.#offer = offer;
    this.#beganAt = runtime.clock.now();
    runtime.log.log('info', 'fetching a snapshot', { keyspace: this.#options.name, from: offer.from, index: offer.index });
    this.snapshots.fetch(offer.from, offer.index, this.#host.ownTime());
  }

  #connect(sender: GroupSender, to: NodeId, onOpen: () => void): PieceChannel {
    const channel = this.#host.links.openCopy(to, onOpen);
    // Nothing reaches a node that is no peer any more.
    if (channel === undefined) return { send: () => undefined, close: () => undefined };
    return { send: (write) => sender.sendPiece(channel, write), close: () => channel.close() };
  }

  #pause(bytes: number, rate: CopyLimit | undefined, then: () => void): void {
    const { clock } = this.#host.runtime;
    const now = clock.now();
    const pause = Math.max(this.#host.copyPace.spend(bytes, now), rate?.spend(bytes, now) ?? 0);
    if (pause > 0) clock.after(pause, then);
    else clock.soon(then);
  }

  #onInstalled(position: AppliedPosition, heard: Round): void {
    const { name, log, space } = this.#options;
    const { index, round } = position;
    const outcome = holds(log, position) ? 'kept' : 'replaced';
    this.#offer = undefined;
    const at = this.#callbacks.replaced(position);
    this.#writer.beginAtSnapshot(position, at, outcome);
    // The observer is told first, because the next step may decide entries beyond the snapshot.
    this.#host.options.observer?.installed(name, index);
    // The replica must learn at once that its log has changed. Until that is durable, the install note covers a crash.
    const { stage, start } = at;
    this.#callbacks.step({
      kind: 'installed',
      index: index as Index,
      round: round as Round,
      stage,
      start: start as Index,
      heard,
    });
    this.#host.runtime.log.log('info', 'snapshot installed', { keyspace: name, index, epoch: stage.epoch });
    this.#host.options.meters?.snapshotInstalled?.(this.#host.runtime.clock.now() - this.#beganAt);
    this.#host.damage.replaced(name);
    this.#host.epochChanged();
    const { configuration } = groupRecordOf(space);
    if (configuration !== undefined) this.#host.configurationChanged(configuration);
    this.#host.wake();
  }

  #onFailed(cause: string, level: 'info' | 'warn'): void {
    const offer = this.#offer;
    this.#offer = undefined;
    this.#host.wake();
    if (offer === undefined) return;
    this.#host.runtime.log.log(level, 'a snapshot could not be fetched', { keyspace: this.#options.name, cause });
    this.#writer.installNotes.giveUp(this.#options.space.flushed);
    this.#callbacks.step({ kind: 'install-failed', index: offer.index });
  }
}
