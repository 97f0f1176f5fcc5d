// The outgoing messages of a replica, separated by whether they promise durability.
//
// A promise made in this turn travels with the turn's store effect (`unlocks`). If the turn stores nothing because the promised
// data is already being written, the message waits here for that earlier effect.
import type { Outbound } from './replica.js';
import type { NodeId } from './types.js';

/** The most promises that wait for a stalled disk. Beyond it the oldest are dropped, as a network may drop them. */
const HELD_MAX = 256;

interface Held<Message> {
  readonly sequence: number;
  readonly outbound: Outbound<Message>;
}

export class Outbox<Message> {
  private free: Outbound<Message>[] = [];
  private promises: Outbound<Message>[] = [];
  private readonly held: Held<Message>[] = [];

  /** Sends a message that promises only what is already durable. */
  send(to: NodeId, message: Message): void {
    this.free.push({ to, message });
  }

  /** Sends a message once everything that was handed out for storing up to the end of this turn is durable. */
  sendOnceStored(to: NodeId, message: Message): void {
    this.promises.push({ to, message });
  }

  /** Whether no message of this turn is waiting to leave. */
  get isEmpty(): boolean {
    return this.free.length === 0 && this.promises.length === 0 && this.held.length === 0;
  }

  get hasPromises(): boolean {
    return this.promises.length > 0;
  }

  /** The promises of this turn, for the store effect that this turn makes. */
  takeUnlocks(): readonly Outbound<Message>[] {
    const promises = this.promises;
    this.promises = [];
    return promises;
  }

  /** Called if this turn stores nothing. Its promises wait for the newest effect under way, or leave at once if there is none. */
  settlePromises(newestUnderWay: number | undefined): void {
    for (const outbound of this.promises) {
      if (newestUnderWay === undefined) this.free.push(outbound);
      else this.held.push({ sequence: newestUnderWay, outbound });
    }
    this.promises = [];
    if (this.held.length > HELD_MAX) this.held.splice(0, this.held.length - HELD_MAX);
  }

  acknowledge(sequence: number): void {
    while (this.held.length > 0 && this.held[0]!.sequence <= sequence) this.free.push(this.held.shift()!.outbound);
  }

  takeFree(): readonly Outbound<Message>[] {
    const free = this.free;
    this.free = [];
    return free;
  }
}
