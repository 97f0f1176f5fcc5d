// Watches the peers and this member itself. Every link carries a pulse twice per heartbeat interval, and each frame that arrives
// is a sign of life. A peer that is silent for longer than its rhythm explains is suspected, which the replicas get as a hint. A
// pulse reports how late its sender's loop has been, so that a peer short of CPU is not taken for dead. It also reports how much
// the sender blocks itself, so that a slow leader can find a better successor.
//
// Waking up costs an idle member more than its work does. So a member that leads nothing sends its pulses when its leader's arrives:
// they share a frame with the answer to the heartbeat, and all input of an interval comes at once.

import { type ByteReader, FLOOR_LEVEL, type Millis } from '@reknit/base';
import { type NodeId, nextBeat } from '@reknit/consensus';
import { type Change, FadingMax, FailureDetector, RecentQuantile } from '@reknit/failure-detector';
import type { Logger } from '@reknit/runtime';
import type { MemberMeters } from '../options.js';
import { beginPart, endPart, PartKind } from '../peers/frames.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { MemberReport } from '../shards/placement.js';
import { DEFAULT_PLACEMENT, type Placement } from '../shards/table.js';
import type { DiskSpace } from './disk-space.js';
import { LoopDelay } from './loop-delay.js';

export interface PeerMonitorOptions {
  readonly electionTimeout: Millis;
  readonly heartbeatInterval: Millis;
  /** `tick` is called this often while there is work, and otherwise at the time given to `expect`. */
  readonly tickEvery: Millis;
  readonly processorTime: (() => Millis) | undefined;
  /** The level that this member speaks. */
  readonly level: number;
  /** The pulses carry it to whichever member places replicas. */
  readonly placement?: Placement | undefined;
  readonly meters?: Pick<MemberMeters, 'peerRoundTrip'> | undefined;
}

export interface PeerMonitorHost {
  readonly groups: Iterable<MonitoredGroup>;
  readonly links: Pick<PeerLinks, 'writer' | 'upPeers'>;
  readonly diskSpace: Pick<DiskSpace, 'scarcity'>;
  /** Returns the cluster's level, as this member has stored it. */
  usedLevel(): number;
}

/** A replicated group, as far as it reacts to the monitor's findings. */
export interface MonitoredGroup {
  onPeerSuspected(peer: NodeId): void;
  onPeerTrusted(peer: NodeId): void;
  /** This member is too slow to lead, and these peers are better off. */
  handOver(successors: ReadonlySet<NodeId>): void;
}

/** The member's view of its own health, for agents and metrics. */
export interface Vitals {
  /** The worst recent delay of the event loop in ms, which fades over time. */
  readonly loopDelay: Millis;
  /** The share of the last two election time-outs in which this process's own work blocked the loop. */
  readonly lostShare: number;
  /** The worst recent write and sync of the log in ms, which fades over time. */
  readonly logSync: Millis;
  /** The 99th percentile of the last seconds' log syncs in ms, or 0 if there were none. */
  readonly logSyncP99: Millis;
  readonly suspected: readonly NodeId[];
}

/** A second pulse per heartbeat costs a few bytes and reveals silence sooner. With very short heartbeats there is only one. */
const PULSES_PER_HEARTBEAT = 2;
const PULSE_INTERVAL_MIN: Millis = 20;
/** A member waits this share of an interval longer for its leader's pulse, and then returns to its own beat. */
const PACE_SLACK = 0.1;
/**
 * With the default heartbeat of 100 ms, a steady leader is suspected about 230 ms after its last frame. See
 * docs/guide/07-detection.md.
 */
const PAUSE_HEARTBEATS = 1.25;
const DEVIATION_MIN_HEARTBEATS = 0.1;
/** The acceptable pause already covers a peer that is this late. Beyond it, its lateness counts twice. */
const USUAL_LATENESS_HEARTBEATS = 0.5;
/** A stall of this length is almost noticed by the peers. */
const STALL_HEARTBEATS = 1.5;
/** A leader waits this long for its disk, too. Something that is stuck for so long will not recover soon. */
const WINDOW_ELECTION_TIMEOUTS = 2;
/** A leader that loses half of its time is blocked; a successor must lose at most a quarter of that. */
const BLOCKED_SHARE = 0.5;
const SUCCESSOR_SHARE_OF_OWN = 0.25;
const SHARE_UNIT = 1000;
/** A member that was short of CPU some seconds ago may be so again. */
const ADMITTED_HALF_LIFE: Millis = 3000;
/** A longer delay was an outage, and must not make the peers more patient with the next one. */
const ADMITTED_MAX_HEARTBEATS = 2.5;
/** A slow sync hardly matters a minute later. */
const LOG_SYNC_HALF_LIFE: Millis = 5000;

/** A busy log syncs thousands of times. The newest samples are enough to tell one slow sync from a slow disk. */
const LOG_SYNCS_MAX = 256;
const LOG_SYNCS_WINDOW: Millis = 10_000;

interface Pulse extends MemberReport {
  readonly at: Millis;
  readonly lostShare: number;
  /** The level that the sender speaks; see configuration/upgrade.ts. */
  readonly level: number;
  /** The sender's clock, as `timestamp` encodes it, or 0 if it sent none. */
  readonly sentAt: number;
}

export class PeerMonitor {
  readonly #options: PeerMonitorOptions;
  readonly #log: Logger;
  readonly #host: PeerMonitorHost;
  readonly #detector: FailureDetector<NodeId>;
  readonly #loop: LoopDelay;
  readonly #lateness = new FadingMax(ADMITTED_HALF_LIFE);
  readonly #logSync = new FadingMax(LOG_SYNC_HALF_LIFE);
  readonly #logSyncs = new RecentQuantile(LOG_SYNCS_MAX, LOG_SYNCS_WINDOW);
  readonly #window: Millis;
  /** The last pulse of each peer whose link is up. */
  readonly #pulses = new Map<NodeId, Pulse>();
  /** These outlast a link, because a member's stored level never falls. */
  readonly #usersOfFloor = new Set<NodeId>();
  readonly #pulseInterval: Millis;
  #pulseAt: Millis;
  /** The own time at which a leader's pulse last caused this member's. */
  #pacedAt: Millis = Number.NEGATIVE_INFINITY;
  /** No hand-over is tried before this time, so that the last one can show its effect. */
  #handOverAfter: Millis;

  constructor(options: PeerMonitorOptions, log: Logger, host: PeerMonitorHost, now: Millis) {
    const { electionTimeout, heartbeatInterval, tickEvery, processorTime } = options;
    this.#options = options;
    this.#log = log;
    this.#host = host;
    this.#window = WINDOW_ELECTION_TIMEOUTS * electionTimeout;
    const stallMin = STALL_HEARTBEATS * heartbeatInterval;
    this.#loop = new LoopDelay({ tickEvery, stallMin, window: this.#window, processorTime }, now);
    this.#pulseInterval = pulseInterval(heartbeatInterval);
    this.#pulseAt = now;
    this.#handOverAfter = now + this.#window;
    // Deviations below the tick interval cannot be measured.
    this.#detector = new FailureDetector(
      {
        interval: this.#pulseInterval,
        checkEvery: tickEvery,
        acceptablePause: PAUSE_HEARTBEATS * heartbeatInterval,
        deviationMin: Math.max(tickEvery, DEVIATION_MIN_HEARTBEATS * heartbeatInterval),
        selfDoubt: electionTimeout,
      },
      now,
    );
  }

  onUp(peer: NodeId, now: Millis): void {
    this.#detector.watch(peer, now);
  }

  onLost(peer: NodeId): void {
    this.#detector.forget(peer);
    this.#pulses.delete(peer);
  }

  /** Call this before acting on anything in the frame. */
  onFrame(peer: NodeId, now: Millis): void {
    const refuted = this.#detector.heard(peer, now);
    if (refuted === undefined) return;
    this.#report('a silent peer is heard again', refuted);
    for (const group of this.#host.groups) group.onPeerTrusted(peer);
  }

  onPulse(peer: NodeId, reader: ByteReader, now: Millis): void {
    const lostShare = reader.u32() / SHARE_UNIT;
    this.#detector.admitted(peer, 2 * Math.max(0, reader.u32() - USUAL_LATENESS_HEARTBEATS * this.#options.heartbeatInterval));
    const hasRoom = reader.bool();
    const level = reader.u32();
    // Version 0.7.0 sends fewer fields until it has stored the level of its cluster, and a newer one may send more.
    const sentAt = reader.remaining === 0 ? 0 : reader.u32();
    const echo = reader.remaining === 0 ? 0 : reader.u32();
    const placement =
      reader.remaining === 0 ? DEFAULT_PLACEMENT : { weight: Math.max(1, reader.u32()), domain: reader.string() || undefined };
    if (reader.remaining > 0 && reader.u32() >= FLOOR_LEVEL) this.#usersOfFloor.add(peer);
    this.#pulses.set(peer, { at: now, lostShare, hasRoom, level, sentAt, placement });
    if (echo !== 0) this.#options.meters?.peerRoundTrip?.(peer, Math.max(0, (timestamp(now) - echo) | 0) / 1000);
  }

  /** Call this at the leader's pulse. Returns true if this member's pulse has become due, which needs a tick. */
  keepPace(now: Millis): boolean {
    const own = this.ownTime(now);
    // Two members that take each other for the leader must not answer each other without a pause.
    if (own - this.#pacedAt < this.#pulseInterval / 2) return false;
    this.#pacedAt = own;
    this.#pulseAt = own;
    return true;
  }

  get owesPacedPulse(): boolean {
    return this.#pulseAt === this.#pacedAt;
  }

  onLogSynced(took: Millis, now: Millis): void {
    this.#logSync.add(took, now);
    this.#logSyncs.add(took, now);
  }

  /** Returns how late this tick is, in ms. */
  tick(now: Millis): Millis {
    const late = this.#loop.tick(now);
    if (late <= ADMITTED_MAX_HEARTBEATS * this.#options.heartbeatInterval) this.#lateness.add(late, now);
    for (const change of this.#detector.check(now)) {
      this.#report('a peer fell silent', change);
      for (const group of this.#host.groups) group.onPeerSuspected(change.subject);
    }
    const own = this.ownTime(now);
    if (own >= this.#pulseAt) {
      // Pulses leave on the beat of the groups' heartbeats, so that both share their frames.
      this.#pulseAt = this.owesPacedPulse ? own + this.#pulseInterval * (1 + PACE_SLACK) : nextBeat(own, this.#pulseInterval);
      for (const peer of this.#host.links.upPeers) this.#sendPulse(peer, now);
    }
    this.#handOverIfBlocked(now);
    return late;
  }

  /** The next tick will come then. */
  expect(at: Millis): void {
    this.#loop.expect(at);
    this.#detector.expect(at);
  }

  /** Returns the time before which a tick would do nothing, whatever arrives. */
  quietUntil(now: Millis): Millis {
    const until = this.#detector.quietUntil(now, now + this.#pulseAt - this.ownTime(now));
    return until > now ? until : now + this.#options.tickEvery;
  }

  /** Returns the time without this member's stalls. Use it to judge a peer's silence. */
  ownTime(now: Millis): Millis {
    return this.#detector.ownTime(now);
  }

  vitals(now: Millis): Vitals {
    return {
      loopDelay: this.#detector.ownLateness(now),
      lostShare: this.#loop.lostShare(),
      logSync: this.#logSync.value(now),
      logSyncP99: this.#logSyncs.value(0.99, now),
      suspected: [...this.#pulses.keys()].filter((peer) => this.#detector.isSuspected(peer)),
    };
  }

  /** Returns the level in the peer's last pulse, or undefined while it is not linked. */
  levelOf(peer: NodeId): number | undefined {
    return this.#pulses.get(peer)?.level;
  }

  /** Tells whether the peer has said that it uses all features of the floor. */
  usesFloor(peer: NodeId): boolean {
    return this.#usersOfFloor.has(peer);
  }

  /** Returns undefined while the peer is not linked. */
  reportOf(peer: NodeId): MemberReport | undefined {
    return this.#pulses.get(peer);
  }

  /** Returns the recently heard peers whose disks have, or lack, free space. */
  peersWith(room: 'room' | 'no room', now: Millis): ReadonlySet<NodeId> {
    const peers = new Set<NodeId>();
    for (const [peer, { at, hasRoom }] of this.#pulses)
      if (now - at < this.#options.electionTimeout && hasRoom === (room === 'room')) peers.add(peer);
    return peers;
  }

  #sendPulse(peer: NodeId, now: Millis): void {
    const writer = this.#host.links.writer(peer);
    if (writer === undefined) return;
    const lengthAt = beginPart(writer, PartKind.pulse);
    writer
      .u32(Math.round(this.#loop.lostShare() * SHARE_UNIT))
      .u32(Math.round(this.#lateness.value(now)))
      .bool(this.#host.diskSpace.scarcity === undefined)
      .u32(this.#options.level);
    const { meters, placement = DEFAULT_PLACEMENT } = this.#options;
    if (meters?.peerRoundTrip === undefined) writer.u32(0).u32(0);
    else writer.u32(timestamp(now)).u32(this.#echo(peer, now));
    writer.u32(placement.weight).string(placement.domain ?? '');
    writer.u32(Math.max(FLOOR_LEVEL, this.#host.usedLevel()));
    endPart(writer, lengthAt);
  }

  /** Returns the peer's last timestamp plus the time that it was held here, so that the peer's clock is ahead by one round trip. */
  #echo(peer: NodeId, now: Millis): number {
    const last = this.#pulses.get(peer);
    return last === undefined || last.sentAt === 0 ? 0 : (last.sentAt + timestamp(now - last.at)) >>> 0;
  }

  #handOverIfBlocked(now: Millis): void {
    if (now < this.#handOverAfter || this.#loop.lostShare() < BLOCKED_SHARE) return;
    const successors = this.#successors(now);
    if (successors.size === 0) return;
    this.#handOverAfter = now + this.#window;
    for (const group of this.#host.groups) group.handOver(successors);
  }

  /** Returns the recently heard peers that are blocked much less than this member. */
  #successors(now: Millis): ReadonlySet<NodeId> {
    const lostShareMax = this.#loop.lostShare() * SUCCESSOR_SHARE_OF_OWN;
    const successors = new Set<NodeId>();
    for (const [peer, { at, lostShare }] of this.#pulses) {
      const fresh = now - at < this.#options.electionTimeout && !this.#detector.isSuspected(peer);
      if (fresh && lostShare <= lostShareMax) successors.add(peer);
    }
    return successors;
  }

  #report(what: string, { subject, phi, silence }: Change<NodeId>): void {
    this.#log.log('info', what, { peer: subject, phi: Math.round(phi * 10) / 10, silence: Math.round(silence) });
  }
}

/** Returns microseconds modulo 2^32. The difference of two timestamps is right for up to half an hour. */
const timestamp = (time: Millis): number => Math.round(time * 1000) >>> 0;

/** A heartbeat interval is always a whole number of pulse intervals. */
function pulseInterval(heartbeatInterval: Millis): Millis {
  const often = heartbeatInterval / PULSES_PER_HEARTBEAT;
  return often >= PULSE_INTERVAL_MIN ? often : heartbeatInterval;
}
