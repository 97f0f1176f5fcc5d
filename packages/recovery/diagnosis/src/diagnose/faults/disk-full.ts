// Writes fail for lack of space, while reads still work. What helps is room: the history is compacted, a reserve is given
// back, the lead goes to a member that can write. A restart needs room too, and finds none.
//
// Little free space alone is no fault. Many disks are 95 % full for years; it counts when writes fail, or
// when it will be used up within the hour.

import { TEXTS } from '@reknit/base/codes';
import type { DiskSpaceSignal, Facts } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { current, storeAlarm } from './shared/current-signals.js';
import { lastWordsAbout } from './shared/member-reports.js';
import { DEAD_AND_NOT_LOOPING, isAlive } from './shared/process.js';

/** This leaves time for a human to react and for a compaction to help. */
const SOON_MS = 3_600_000;
/** This is less than one log segment. */
const NOTHING_LEFT_BYTES = 8 << 20;

const NO_SPACE = /ENOSPC|no space left on device|database space exceeded|disk quota exceeded|EDQUOT/i;

const lowDisk = (f: Facts): DiskSpaceSignal | undefined => current(f, 'disk-space').find(({ low }) => low);
const fullWithinMs = ({ freeBytes, shrinkingBytesPerSecond: rate }: DiskSpaceSignal): number =>
  rate <= 0 ? Number.POSITIVE_INFINITY : (freeBytes / rate) * 1000;

export const DISK_FULL: FaultDefinition = {
  name: 'disk-full',
  title: TEXTS['fault.disk-full'],
  severity: 41,
  scope: 'host',
  evidence: [
    DEAD_AND_NOT_LOOPING,
    {
      id: 'silent',
      from: 'kernel',
      means: 'it is alive but silent, which a full disk does not cause',
      weight: 'rules-out',
      finding: (f) => (f.silence !== undefined && isAlive(f) ? 'it is silent, which a full disk does not explain' : undefined),
    },
    {
      id: 'store-refuses-writes',
      from: 'store alarms',
      means: 'its store refuses writes for lack of space',
      weight: 6,
      finding: (f) => {
        const alarm = storeAlarm(f, 'nospace');
        return alarm === undefined ? undefined : `its store refuses writes: ${alarm.detail}`;
      },
    },
    { ...lastWordsAbout(4, 'its log reports a lack of space (ENOSPC or a quota)', NO_SPACE), id: 'words-of-no-space' },
    {
      id: 'low',
      from: 'detectors',
      means: 'the free space of its file system is below the threshold',
      weight: 2,
      finding: (f) => {
        const low = lowDisk(f);
        return low === undefined ? undefined : `${low.freeBytes} of ${low.totalBytes} bytes are free on ${low.name}`;
      },
    },
    {
      id: 'nothing-left',
      from: 'detectors',
      means: `less than ${NOTHING_LEFT_BYTES >> 20} MiB are free`,
      weight: 3,
      finding: (f) =>
        (lowDisk(f)?.freeBytes ?? NOTHING_LEFT_BYTES) < NOTHING_LEFT_BYTES ? 'almost no space is free' : undefined,
    },
    {
      id: 'full-soon',
      from: 'detectors',
      means: 'its disk will be full within an hour at this rate',
      weight: 2,
      finding: (f) => {
        const low = lowDisk(f);
        const leftMs = low === undefined ? Number.POSITIVE_INFINITY : fullWithinMs(low);
        return leftMs < SOON_MS ? `its disk will be full in ${Math.round(leftMs / 60_000)} minutes at this rate` : undefined;
      },
    },
  ],
  experiments: ['read-exit-journal', 'read-log'],
  ladder: [['compact', 'alarm'], ['hand-over'], ['page']],
  cooldownMs: 300_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash-loop', 'slow-disk', 'unhealthy'],
  suppresses: ['crash', 'crash-loop', 'slow-disk', 'overload', 'lagging', 'unhealthy'],
  waitsFor: [],
  follows: ['sameHost'],
};
