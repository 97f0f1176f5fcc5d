// Evidence from a member's reports on its own data: the alarm that it raised, and its message when it could not start.
import type { StoreAlarm } from '@reknit/model';
import type { EvidenceRule } from '../fault-class.js';
import { saying, storeAlarm } from './current-signals.js';

/** An alarm is direct evidence: a checksum, or a comparison of indexes or identities, has failed. */
export const alarmed = (weight: number, means: string, ...alarms: readonly StoreAlarm[]): EvidenceRule => ({
  id: `alarm-${alarms[0]}`,
  from: 'store alarms',
  means,
  weight,
  finding: (f) => {
    const alarm = storeAlarm(f, ...alarms);
    return alarm === undefined ? undefined : `alarm ${alarm.alarm}: ${alarm.detail}`;
  },
});

/** Searches the exit journal or last line of an ended process, or the alarming log lines of a living one. */
export const lastWordsAbout = (weight: number, means: string, pattern: RegExp): EvidenceRule => ({
  id: 'words',
  from: 'log',
  means,
  weight,
  finding: (f) => {
    const words = saying(f, pattern);
    return words === undefined ? undefined : `it says "${words}"`;
  },
});
