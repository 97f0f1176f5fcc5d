// These faults hit a member's disk and its wall clock.
import type { Millis } from '@reknit/base';
import { laterHalfOfLog, middleOfLog } from '../../cluster/log-files.js';
import { DATA_DIRECTORY, type SupervisedMember } from '../supervised-member.js';
import { type HealingFault, othersIn } from './healing-fault.js';

const SLOW_MS: Millis = 12_000;
/** A sync takes a quarter of a millisecond on a healthy disk, and seconds on this one. */
const SLOW_FACTOR = 3000;
const FULL_MS: Millis = 8000;
/** This is room for a batch or two. */
const ROOM_BYTES = 4096;
const UNMOUNTED = '/unmounted';
const OFFSET_MS: Millis = 5 * 60_000;
const WRONG_MS: Millis = 8000;

export const SLOW_DISK: HealingFault = {
  kind: 'slow-disk',
  right: 'slow-disk',
  response: 'outlast',
  passesAfter: SLOW_MS,
  strike: ({ victim: { member }, after }) => {
    const { disk } = member.machine;
    disk.slowFactor = SLOW_FACTOR;
    after(SLOW_MS, () => {
      disk.slowFactor = 1;
    });
  },
};

export const FULL_DISK: HealingFault = {
  kind: 'full-disk',
  right: 'disk-full',
  response: 'outlast',
  passesAfter: FULL_MS,
  strike: ({ victim: { member }, after }) => {
    const { disk } = member.machine;
    member.excuseFailures();
    disk.capacityBytes = disk.usedBytes() + ROOM_BYTES;
    after(FULL_MS, () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  },
};

/** The member must exit at once, because the page cache cannot be trusted after a failed sync. */
export const FAILED_SYNC: HealingFault = {
  kind: 'failed-sync',
  right: 'crash',
  response: 'heal',
  strike: ({ victim: { member } }) => {
    member.excuseFailures();
    member.machine.disk.failNextSync();
  },
};

/** The half-written data were never acknowledged. The next start truncates them and logs that. */
export const TORN_TAIL: HealingFault = {
  kind: 'torn-tail',
  right: 'torn-tail',
  fromOutside: 'crash',
  response: 'heal',
  // A segment that is being prepared has another name.
  strike: ({ victim: { member } }) => member.machine.disk.tearNextWrite('.log', () => member.kill()),
};

/** Long-acknowledged data are damaged while the member is down. */
export const ROT: HealingFault = {
  kind: 'rot',
  right: 'corruption',
  response: 'heal',
  strike: ({ victim: { member } }) => {
    member.kill();
    const { path, offset } = middleOfLog(member.machine);
    member.machine.disk.corrupt(path, offset, 0xff);
  },
};

/** A log file is truncated in the middle while the member is down. */
export const CUT_LOG: HealingFault = {
  kind: 'cut-log',
  right: 'corruption',
  response: 'heal',
  strike: ({ victim: { member } }) => {
    member.kill();
    const { path, offset } = middleOfLog(member.machine);
    member.machine.disk.cut(path, offset);
  },
};

/** Acknowledged data never reached the disk, so the log ends before the position that the leader knows. */
export const LOST_WRITE: HealingFault = {
  kind: 'lost-write',
  right: 'lost-write',
  response: 'heal',
  strikes: 'follower',
  strike: ({ victim: { member } }) => {
    member.kill();
    const { path, sectors } = laterHalfOfLog(member.machine);
    for (const sector of sectors) member.machine.disk.eraseSector(path, sector);
  },
};

/** The disk is not mounted when the member starts again. */
export const LOST_DISK: HealingFault = {
  kind: 'lost-disk',
  right: 'disk-lost',
  response: 'heal',
  strike: ({ victim }) => loseData(victim),
};

/**
 * Two of three members lose their data for good. The survivor was the leader, so it holds everything acknowledged. A human
 * must confirm that and give the others up, and may be asked about those two first.
 */
export const LOST_MAJORITY: HealingFault = {
  kind: 'lost-majority',
  right: 'quorum-lost',
  alsoRight: ['disk-lost', 'crash'],
  response: 'outlast',
  spreads: 'to others',
  strikes: 'leader',
  approved: true,
  strike: (scene) => {
    for (const other of othersIn(scene)) loseData(other);
  },
};

function loseData({ member }: SupervisedMember): void {
  member.kill();
  member.machine.disk.tree.rename(DATA_DIRECTORY, UNMOUNTED);
  member.forgetPages();
}

export const WRONG_CLOCK: HealingFault = {
  kind: 'wrong-clock',
  right: 'clock-jump',
  response: 'outlast',
  passesAfter: WRONG_MS,
  strike: ({ victim: { member }, after }) => {
    member.machine.wallOffsetMs += OFFSET_MS;
    after(WRONG_MS, () => {
      member.machine.wallOffsetMs -= OFFSET_MS;
    });
  },
};
