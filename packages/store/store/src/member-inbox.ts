// Hands what a member's links report to the part that it concerns: the parts of frames, and links that come and go.
import type { ByteReader } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { ClusterCoordinator } from './cluster/coordinator.js';
import type { GroupSet } from './group/group-set.js';
import type { PeerMonitor } from './health/peer-monitor.js';
import { isHashPart } from './housekeeping/hash-exchange.js';
import type { Housekeeping } from './housekeeping/housekeeping.js';
import type { MemberClock } from './member-clock.js';
import type { MemberTurns } from './member-turns.js';
import { PartKind, readAddress } from './peers/frames.js';
import type { Shards } from './shards/shards.js';

interface InboxParts {
  readonly runtime: Runtime;
  readonly groups: GroupSet;
  readonly shards: Shards;
  readonly coordinator: ClusterCoordinator;
  readonly housekeeping: Pick<Housekeeping, 'onPart'>;
  readonly monitor: PeerMonitor;
  readonly clock: Pick<MemberClock, 'advance'>;
  readonly turns: Pick<MemberTurns, 'schedule'>;
  closed(): boolean;
}

export class MemberInbox {
  readonly #parts: InboxParts;

  constructor(parts: InboxParts) {
    this.#parts = parts;
  }

  /** @param fresh false for a frame that was duplicated or overtaken on its session */
  onPart(from: NodeId, kind: number, reader: ByteReader, fresh: boolean): void {
    const { groups, shards, coordinator, housekeeping, closed } = this.#parts;
    if (closed() || coordinator.onPart(from, kind, reader, fresh)) return;
    if (kind === PartKind.pulse) return this.#onPulse(from, reader);
    if (kind === PartKind.relay) return shards.relay.onPart(from, reader, fresh);
    if (kind === PartKind.quiet) return shards.sleep.onList(from, reader, fresh);
    const { group: id, branch, epoch } = readAddress(reader);
    const group = groups.at(id);
    if (group === undefined || group.log.identity.branch !== branch) return;
    if (!isHashPart(kind)) group.onPart(from, kind, epoch, reader, fresh);
    else if (fresh) housekeeping.onPart(from, kind, group, reader);
  }

  #onPulse(from: NodeId, reader: ByteReader): void {
    const { runtime, groups, monitor, turns } = this.#parts;
    const now = runtime.clock.now();
    monitor.onPulse(from, reader, now);
    if (groups.onlyFollows(from) && monitor.keepPace(now)) turns.schedule();
  }

  onPeerUp(peer: NodeId): void {
    const { runtime, groups, shards, coordinator, monitor, clock } = this.#parts;
    clock.advance();
    monitor.onUp(peer, runtime.clock.now());
    coordinator.onPeerUp(peer);
    shards.onPeerUp(peer);
    for (const group of groups) group.onPeerUp(peer);
  }

  onPeerLost(peer: NodeId): void {
    const { groups, shards, monitor, clock } = this.#parts;
    clock.advance();
    monitor.onLost(peer);
    for (const group of groups) group.onPeerLost(peer);
    shards.relay.onPeerLost(peer);
  }
}
