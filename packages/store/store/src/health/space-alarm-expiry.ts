// Ends the alarm NOSPACE once there is room again, however late. Only a supervised member does so, because etcd leaves that to an
// operator. The leader of each group decides, by the rule that raises the alarm: a majority of voters has room, and so has the quota.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import type { DiskSpace } from './disk-space.js';
import type { PeerMonitor } from './peer-monitor.js';

interface ExpiryHost {
  readonly self: NodeId;
  readonly log: Logger;
  readonly groups: Iterable<Group>;
  readonly diskSpace: Pick<DiskSpace, 'scarcity'>;
  readonly monitor: Pick<PeerMonitor, 'peersWith'>;
}

const LOOK_EVERY: Millis = 1000;
/** The room must be there at this many looks in a row, so that a disk at its limit does not switch the alarm all the time. */
const LOOKS_WITH_ROOM = 10;

export class SpaceAlarmExpiry {
  readonly #host: ExpiryHost;
  #lookAt: Millis = 0;
  #looks = new Map<Group, number>();

  constructor(host: ExpiryHost) {
    this.#host = host;
  }

  tick(now: Millis): void {
    if (now < this.#lookAt) return;
    this.#lookAt = now + LOOK_EVERY;
    const looks = new Map<Group, number>();
    for (const group of this.#host.groups) {
      if (!group.alarms.raised.some(({ kind }) => kind === 'nospace') || !this.#leadsWithRoom(group, now)) continue;
      const times = (this.#looks.get(group) ?? 0) + 1;
      if (times < LOOKS_WITH_ROOM) looks.set(group, times);
      else this.#disarm(group);
    }
    this.#looks = looks;
  }

  #leadsWithRoom(group: Group, now: Millis): boolean {
    const { self, diskSpace, monitor } = this.#host;
    if (group.status.role !== 'leader' || !group.isWithinQuota) return false;
    const { voters } = group.status.stage;
    const peers = monitor.peersWith('room', now);
    return (
      voters.filter((voter) => (voter === self ? diskSpace.scarcity === undefined : peers.has(voter))).length > voters.length / 2
    );
  }

  #disarm(group: Group): void {
    for (const alarm of group.alarms.raised.filter(({ kind }) => kind === 'nospace'))
      group.alarmRaiser.disarm(alarm, () =>
        this.#host.log.log('info', 'there is room again: the alarm NOSPACE is disarmed', {
          keyspace: group.name,
          member: alarm.member,
        }),
      );
  }
}
