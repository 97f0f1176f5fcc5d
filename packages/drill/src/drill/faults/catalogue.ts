import { FAILED_SYNC, FULL_DISK, ROT, SLOW_DISK, TORN_TAIL } from './disks.js';
import type { DrillFault } from './drill-fault.js';
import { BLOCKED_LOOP, CRASH_LOOP, WRONG_CLOCK } from './in-process.js';
import { ISOLATION, ONE_LINK, ONE_WAY, SLOW_LINKS } from './links.js';
import { CONFIG_ERROR, DEPENDENCY_DOWN, TWO_AT_ONCE } from './sample-services.js';
import { CRASH, CRASH_ALL, HANG, NOTHING, SHORT_PAUSE } from './signals.js';

/** Each of these faults has one correct diagnosis. */
export const FAULTS: readonly DrillFault[] = [
  CRASH,
  HANG,
  BLOCKED_LOOP,
  CRASH_LOOP,
  CRASH_ALL,
  ISOLATION,
  ONE_LINK,
  ONE_WAY,
  SLOW_DISK,
  FULL_DISK,
  FAILED_SYNC,
  TORN_TAIL,
  ROT,
  WRONG_CLOCK,
  CONFIG_ERROR,
  DEPENDENCY_DOWN,
  TWO_AT_ONCE,
];

/** The engine must do nothing about these. */
export const HARMLESS_FAULTS: readonly DrillFault[] = [SHORT_PAUSE, NOTHING, SLOW_LINKS];
