// The leader of each group decides what to do about full disks. While a majority of voters has space, it only makes sure that one
// of them leads, so one full disk of three stops nobody. Otherwise it raises the alarm NOSPACE for the full ones, as etcd does,
// and writes are refused until it is disarmed. `_system` gets no alarm, because the repair and the page need its few writes.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { MemberOptions } from '../options.js';
import type { DiskSpace } from './disk-space.js';
import type { PeerMonitor } from './peer-monitor.js';
import { SpaceAlarmExpiry } from './space-alarm-expiry.js';

/** Peers report their disks with each pulse, and clients go on writing until the alarm is raised. */
const JUDGE_EVERY: Millis = 100;
/** The last hand-over has shown its effect after this time. */
const HAND_OVER_EVERY: Millis = 1000;
/**
 * If the verdict depends on silent peers, it must hold this long. A pulse may only be late, and an alarm refuses all writes until
 * it is disarmed.
 */
const DOUBT_FOR: Millis = 2500;

export interface DiskSpacePolicyHost {
  readonly self: NodeId;
  readonly log: Logger;
  readonly groups: GroupSet;
  readonly diskSpace: DiskSpace;
  readonly monitor: Pick<PeerMonitor, 'peersWith'>;
}

export class DiskSpacePolicy {
  readonly #host: DiskSpacePolicyHost;
  readonly #expiry: SpaceAlarmExpiry | undefined;
  #judgeAt: Millis = 0;
  #handOverAt: Millis = 0;
  /** The number of verdicts in a row that depended on silent peers. Unlike time, it does not grow during a stall. */
  #doubts = new Map<Group, number>();

  constructor(host: DiskSpacePolicyHost, { supervised }: Pick<MemberOptions, 'supervised'> = {}) {
    this.#host = host;
    this.#expiry = supervised === true ? new SpaceAlarmExpiry(host) : undefined;
  }

  tick(now: Millis): void {
    const { self, diskSpace, monitor } = this.#host;
    const hadRoom = diskSpace.scarcity === undefined;
    diskSpace.tick(now);
    this.#expiry?.tick(now);
    const hasRoom = diskSpace.scarcity === undefined;
    if (now < this.#judgeAt && hasRoom === hadRoom) return;
    this.#judgeAt = now + JUDGE_EVERY;
    const full = monitor.peersWith('no room', now);
    if (hasRoom && full.size === 0) this.#doubts.clear();
    else this.#judge(hasRoom ? full : new Set([self, ...full]), now);
  }

  #judge(full: ReadonlySet<NodeId>, now: Millis): void {
    const { self, groups, monitor } = this.#host;
    const withRoom = monitor.peersWith('room', now);
    const handsOver = full.has(self) && now >= this.#handOverAt;
    if (handsOver) this.#handOverAt = now + HAND_OVER_EVERY;
    const doubts = new Map<Group, number>();
    for (const group of [...groups].filter(({ status }) => status.role === 'leader')) {
      const { voters } = group.status.stage;
      const scarce = voters.filter((voter) => full.has(voter));
      const ample = voters.filter((voter) => !full.has(voter) && (voter === self || withRoom.has(voter)));
      if (ample.length <= voters.length / 2 && scarce.length > 0) {
        const times = (this.#doubts.get(group) ?? 0) + 1;
        doubts.set(group, times);
        if (scarce.length >= voters.length / 2 || times * JUDGE_EVERY >= DOUBT_FOR) this.#alarm(group, scarce);
      } else if (handsOver) group.handOver(withRoom);
    }
    this.#doubts = doubts;
  }

  #alarm(group: Group, scarce: readonly NodeId[]): void {
    if (group.name === '_system') return;
    for (const member of scarce) {
      group.alarmRaiser.raise(member, 'nospace', () =>
        this.#host.log.log('error', 'disks are nearly full: writes are refused until there is room and the alarm is disarmed', {
          keyspace: group.name,
          member,
          cause: this.#host.diskSpace.scarcity ?? 'it says that its disk is nearly full',
        }),
      );
    }
  }
}
