// Connects a group's writes and leases to its replica, its peers and its member.
import type { Millis } from '@reknit/base';
import type { ReconfigurableReplica, ReconfigurableStatus } from '@reknit/consensus';
import type { KeySpace } from '@reknit/mvcc';
import type { GroupName } from '../options.js';
import type { Alarms } from './alarms.js';
import type { GroupHost, GroupOptions } from './group-host.js';
import type { GroupSender } from './group-messages.js';
import { GroupLeases } from './leases/leases.js';
import type { Quota } from './quota.js';
import type { ReadWaiter } from './reads.js';
import { narrower } from './write-admission.js';
import { Writes } from './writes.js';

interface Wiring {
  readonly host: GroupHost;
  readonly shard: GroupOptions['shard'];
  readonly replica: ReconfigurableReplica;
  readonly sender: GroupSender;
}

export function createWrites({ host, shard, replica, sender }: Wiring, alarms: Alarms, quota: Quota | undefined): Writes {
  return new Writes(host.self, host.origin, {
    epoch: () => replica.epoch,
    admits: (wanted) => narrower(alarms.admits, replica.status().role === 'leader' ? host.diskSpace.admits(wanted) : 'all'),
    withinQuota: () => (quota !== undefined && replica.status().role === 'leader' ? quota.admission() : undefined),
    propose: (payloads) => {
      const proposed = replica.propose(payloads);
      if (proposed.accepted) quota?.onProposed(payloads, proposed.last);
      return proposed;
    },
    forward: (leader, payloads) => sender.forward(leader, payloads),
    refuse: (origin, sequences) => sender.refuse(origin, sequences),
    memoryShare: host.options.memoryShare,
    shared: host.budget?.writes,
    graceUntil: shard && (() => host.ownTime() + host.options.electionTimeout / 2),
  });
}

interface LeasedGroup {
  readonly name: GroupName;
  readonly space: KeySpace;
  readonly requestTimeout: Millis;
  readonly status: ReconfigurableStatus;
  read(waiter: ReadWaiter): void;
}

export function createLeases({ host, shard, replica, sender }: Wiring, group: LeasedGroup): GroupLeases {
  return new GroupLeases(group.space, {
    self: host.self,
    origin: host.origin,
    requestTimeout: group.requestTimeout,
    opensAt: shard?.opensAt,
    clock: host.leaseClock,
    electionTimeout: host.options.electionTimeout,
    tellsRenewals: host.usesFloor,
    onAge: (id, age) => host.options.observer?.leaseAge?.(group.name, { id, age }, group.status.round, group.status.epoch),
    now: () => host.runtime.clock.now(),
    ownTime: host.ownTime,
    wake: host.wake,
    status: () => group.status,
    read: (waiter) => group.read(waiter),
    propose: (payloads) => replica.propose(payloads),
    send: (to, kind, write) => sender.send(to, kind, write),
  });
}
