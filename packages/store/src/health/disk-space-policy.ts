// The leader of `default` decides what to do about full disks. While a majority of voters has space, it only makes sure that one
// of them leads, so one full disk of three stops nobody. Otherwise it raises the alarm NOSPACE for the full ones, as etcd does,
// and writes are refused until an operator has made space and disarmed it.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { DiskSpace } from './disk-space.js';
import type { PeerMonitor } from './peer-monitor.js';

/** The last action has shown its effect after this time. */
const ACT_EVERY: Millis = 1000;
/**
 * If the verdict depends on silent peers, it must hold this many times in a row. A pulse may only be late, and an alarm refuses
 * all writes until an operator disarms it.
 */
const LOOKS_IN_DOUBT = 3;

export interface DiskSpacePolicyHost {
  readonly self: NodeId;
  readonly log: Logger;
  readonly groups: GroupSet;
  readonly diskSpace: DiskSpace;
  readonly monitor: Pick<PeerMonitor, 'peersWith'>;
}

export class DiskSpacePolicy {
  readonly #host: DiskSpacePolicyHost;
  #actAt: Millis = 0;
  #looksInDoubt = 0;

  constructor(host: DiskSpacePolicyHost) {
    this.#host = host;
  }

  tick(now: Millis): void {
    this.#host.diskSpace.tick(now);
    if (now < this.#actAt) return;
    this.#actAt = now + ACT_EVERY;
    const group = this.#host.groups.named('default');
    if (group?.status.role === 'leader') this.#judge(group, now);
    // A leader without space would refuse the writes that its followers can take.
    if (this.#host.diskSpace.scarcity === undefined) return;
    for (const shard of this.#host.groups.shards) shard.handOver(this.#host.monitor.peersWith('room', now));
  }

  #judge(group: Group, now: Millis): void {
    const { self, diskSpace, monitor } = this.#host;
    const withRoom = monitor.peersWith('room', now);
    const without = monitor.peersWith('no room', now);
    const { voters } = group.status.stage;
    const scarce = voters.filter((voter) => (voter === self ? diskSpace.scarcity !== undefined : without.has(voter)));
    const ample = voters.filter((voter) => !scarce.includes(voter) && (voter === self || withRoom.has(voter)));
    const certain = scarce.length >= voters.length / 2;
    const tooFew = scarce.length > 0 && ample.length <= voters.length / 2;
    this.#looksInDoubt = tooFew && !certain ? this.#looksInDoubt + 1 : 0;
    if (certain || this.#looksInDoubt >= LOOKS_IN_DOUBT) this.#alarm(group, scarce);
    else if (!tooFew && scarce.includes(self)) for (const each of this.#host.groups.core) each.handOver(withRoom);
  }

  #alarm(group: Group, scarce: readonly NodeId[]): void {
    for (const member of scarce) {
      group.alarmRaiser.raise(member, 'nospace', () =>
        this.#host.log.log('error', 'disks run full: writes are refused until there is room and the alarm is disarmed', {
          member,
          cause: this.#host.diskSpace.scarcity ?? 'it says that its disk is nearly full',
        }),
      );
    }
  }
}
