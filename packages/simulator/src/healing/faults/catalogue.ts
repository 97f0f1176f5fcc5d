// This table names all faults that a healing run can inject.
import { BAD_CHANGE, COMPONENT_CRASH, DEPENDENCY_DOWN, PORT_TAKEN } from './components.js';
import type { HealingFault } from './healing-fault.js';
import { ISOLATION, ONE_LINK, ONE_WAY, SLOW_LINKS } from './links.js';
import { LEAKED_LOCK } from './locks.js';
import {
  CUT_LOG,
  FAILED_SYNC,
  FULL_DISK,
  LOST_DISK,
  LOST_MAJORITY,
  LOST_WRITE,
  ROT,
  SLOW_DISK,
  TORN_TAIL,
  WRONG_CLOCK,
} from './machines.js';
import {
  BLOCKED_LOOP,
  CONFIG_ERROR,
  CRASH,
  CRASH_ALL,
  CRASH_LOOP,
  HANG,
  NOTHING,
  SHORT_PAUSE,
  TWO_AT_ONCE,
} from './processes.js';

export const HEALING_FAULT_KINDS = [
  'crash',
  'crash-all',
  'hang',
  'blocked-loop',
  'crash-loop',
  'config-error',
  'two-at-once',
  'isolation',
  'one-link',
  'one-way',
  'slow-disk',
  'full-disk',
  'failed-sync',
  'torn-tail',
  'rot',
  'lost-write',
  'lost-disk',
  'lost-majority',
  'wrong-clock',
  'leaked-lock',
  'component-crash',
  'dependency-down',
  'port-taken',
  'bad-change',
  'short-pause',
  'slow-links',
  'nothing',
  'cut-log',
] as const;
export type HealingFaultKind = (typeof HEALING_FAULT_KINDS)[number];

export const HEALING_FAULTS: Readonly<Record<HealingFaultKind, HealingFault>> = {
  crash: CRASH,
  'crash-all': CRASH_ALL,
  hang: HANG,
  'blocked-loop': BLOCKED_LOOP,
  'crash-loop': CRASH_LOOP,
  'config-error': CONFIG_ERROR,
  'two-at-once': TWO_AT_ONCE,
  isolation: ISOLATION,
  'one-link': ONE_LINK,
  'one-way': ONE_WAY,
  'slow-disk': SLOW_DISK,
  'full-disk': FULL_DISK,
  'failed-sync': FAILED_SYNC,
  'torn-tail': TORN_TAIL,
  rot: ROT,
  'cut-log': CUT_LOG,
  'lost-write': LOST_WRITE,
  'lost-disk': LOST_DISK,
  'lost-majority': LOST_MAJORITY,
  'wrong-clock': WRONG_CLOCK,
  'leaked-lock': LEAKED_LOCK,
  'component-crash': COMPONENT_CRASH,
  'dependency-down': DEPENDENCY_DOWN,
  'port-taken': PORT_TAKEN,
  'bad-change': BAD_CHANGE,
  'short-pause': SHORT_PAUSE,
  'slow-links': SLOW_LINKS,
  nothing: NOTHING,
};

/** Returns undefined if the fault hits a member. */
export const componentStruckBy = (kind: HealingFaultKind | 'power-loss'): string | undefined =>
  kind === 'power-loss' ? undefined : HEALING_FAULTS[kind].subject;
