// Carries clients' calls over the peer links, to members that hold their shard. This file only keeps the channels; the two ends of a
// call are in api/keyspaces.
import { ByteReader, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import { Channel, type ChannelHandlers, type ChannelHost, Side } from './channel.js';

const CHECK_EVERY: Millis = 500;
/** Channels that wait for their link try again this often. */
const PUMP_AFTER: Millis = 2;

export interface RelayHost extends Pick<ChannelHost, 'links' | 'ownTime' | 'wake'> {
  readonly runtime: Pick<Runtime, 'clock' | 'random'>;
  /** A call ends if its peer has said nothing about it for this long. */
  readonly silentMax: Millis;
}

/** Returns the server's end of a new call. It may use the channel from its first signal on. */
export type Acceptor = (channel: () => Channel) => ChannelHandlers;

/** The channels with one peer, for each side of this member. */
type PeerChannels = readonly [Map<number, Channel>, Map<number, Channel>];

export class Relay {
  /** A member without client services leaves this unset, and its peers' calls time out. */
  acceptor: Acceptor | undefined;
  /** The bytes that wait in all channels. */
  queuedBytes = 0;
  readonly #host: RelayHost;
  readonly #channelHost: ChannelHost;
  readonly #peers = new Map<NodeId, PeerChannels>();
  /** The calls that should not wait for a peer that hangs. */
  readonly #impatient = new Set<Channel>();
  #blocked = new Set<Channel>();
  #nextId: number | undefined;
  #checkAt: Millis = 0;

  constructor(host: RelayHost) {
    this.#host = host;
    this.#channelHost = {
      ...host,
      blocked: (channel) => this.#onBlocked(channel),
      queued: (bytes) => {
        this.queuedBytes += bytes;
      },
      forget: (channel) => {
        this.#channelsOf(channel.peer)[channel.side]!.delete(channel.id);
        this.#impatient.delete(channel);
      },
    };
  }

  /** The number of open calls, in both directions. */
  get calls(): number {
    return [...this.#peers.values()].reduce((sum, [called, served]) => sum + called.size + served.size, 0);
  }

  /** @param onSuspicion what becomes of the call when the peer is suspected of hanging */
  open(peer: NodeId, handlers: ChannelHandlers, onSuspicion: 'breaks' | 'waits'): Channel {
    // The ids begin at random, so that an answer to an earlier process fits no call of this one.
    this.#nextId ??= Math.floor(this.#host.runtime.random.next() * 2 ** 52);
    const channel = new Channel(this.#channelHost, { peer, side: Side.caller, id: this.#nextId++ }, handlers);
    this.#channelsOf(peer)[Side.caller].set(channel.id, channel);
    if (onSuspicion === 'breaks') this.#impatient.add(channel);
    return channel;
  }

  /** @param fresh false for a frame that was duplicated or overtaken. It is dropped, so that no call is submitted twice. */
  onPart(from: NodeId, reader: ByteReader, fresh: boolean): void {
    if (!fresh) return;
    const side = reader.u8() === Side.caller ? Side.server : Side.caller;
    const id = reader.u64();
    const channels = this.#channelsOf(from)[side];
    const known = channels.get(id);
    if (known !== undefined) return known.onPart(reader);
    const rest = reader.rawView(reader.remaining);
    if (side !== Side.server || this.acceptor === undefined || new ByteReader(rest).u32() !== 1) return;
    const channel: Channel = new Channel(
      this.#channelHost,
      { peer: from, side, id },
      this.acceptor(() => channel),
    );
    channels.set(id, channel);
    channel.onPart(new ByteReader(rest));
  }

  onPeerLost(peer: NodeId): void {
    for (const channels of this.#peers.get(peer) ?? []) for (const channel of [...channels.values()]) channel.break();
  }

  onPeerSuspected(peer: NodeId): void {
    for (const channel of [...this.#impatient]) if (channel.peer === peer) channel.break();
  }

  tick(own: Millis): void {
    if (own < this.#checkAt) return;
    this.#checkAt = own + CHECK_EVERY;
    for (const channels of [...this.#peers.values()].flat())
      for (const channel of [...channels.values()]) channel.tick(own, this.#host.silentMax);
  }

  close(): void {
    this.acceptor = undefined;
    for (const peer of [...this.#peers.keys()]) this.onPeerLost(peer);
  }

  #channelsOf(peer: NodeId): PeerChannels {
    const known = this.#peers.get(peer);
    if (known !== undefined) return known;
    const channels: PeerChannels = [new Map(), new Map()];
    this.#peers.set(peer, channels);
    return channels;
  }

  #onBlocked(channel: Channel): void {
    if (this.#blocked.size === 0) this.#host.runtime.clock.after(PUMP_AFTER, () => this.#pumpBlocked());
    this.#blocked.add(channel);
  }

  #pumpBlocked(): void {
    const blocked = this.#blocked;
    this.#blocked = new Set();
    for (const channel of blocked) channel.pump();
  }
}
