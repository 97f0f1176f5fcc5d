// The log ends in half a write that was never acknowledged, because a power cut or a kill came between two sectors. It is
// cut off when the member starts, and nothing is lost. Damage anywhere else, or to data that are marked as acknowledged,
// is corruption.
//
// This applies only to a dead process. One that serves has already cut the tail.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { alarmed, lastWordsAbout } from './shared/member-reports.js';
import { ANNOUNCED, PROCESS_LIVES } from './shared/process.js';

export const TORN_TAIL: FaultDefinition = {
  name: 'torn-tail',
  title: TEXTS['fault.torn-tail'],
  severity: 31,
  scope: 'process',
  evidence: [
    PROCESS_LIVES,
    alarmed(7, 'its log ends in a torn write after the last acknowledged entry', 'torn'),
    lastWordsAbout(4, 'its last log line reports a torn tail', /torn (tail|end|write)/i),
    ANNOUNCED,
  ],
  experiments: ['read-exit-journal', 'read-log'],
  ladder: [['restart'], ['rebuild'], ['page']],
  cooldownMs: 60_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash', 'corruption', 'lost-write'],
  suppresses: ['crash'],
  waitsFor: [],
  follows: ['sameHost'],
};
