// It ends again and again in the same way: the cause is still there, and one more start at once would only meet it again. So
// a human is asked unless it can run elsewhere, and it is started again with pauses of up to a minute. A healthy soak between
// two ends starts the count anew: a process that is killed once an hour crashes, it does not loop.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '../../model/check.js';
import type { FaultDefinition } from './fault-class.js';
import { ANNOUNCED, lastEnd, PROCESS_LIVES } from './shared/process.js';
import { LOOP_EXITS, LOOP_WITHIN_MS, repeatedExitCount } from './shared/repeated-exits.js';

export const CRASH_LOOP: FaultDefinition = {
  name: 'crash-loop',
  title: TEXTS['fault.crash-loop'],
  severity: 40,
  scope: 'process',
  evidence: [
    PROCESS_LIVES,
    {
      id: 'too-few-ends',
      from: 'past ends',
      means: `it has exited in the same way fewer than ${LOOP_EXITS} times since its last healthy soak`,
      weight: 'rules-out',
      finding: (f) =>
        repeatedExitCount(f) < LOOP_EXITS
          ? `recent exits: ${repeatedExitCount(f)} (a crash loop needs ${LOOP_EXITS})`
          : undefined,
    },
    {
      id: 'ends-alike',
      from: 'past ends',
      means: `it exited ${LOOP_EXITS} times with the same code or signal within ${LOOP_WITHIN_MS / 1000} s, with no healthy soak between`,
      weight: 8,
      finding: (f) =>
        repeatedExitCount(f) < LOOP_EXITS
          ? undefined
          : `it exited ${repeatedExitCount(f)} times (${lastEnd(f)}) within ${LOOP_WITHIN_MS / 1000} s, without a stable run in between`,
    },
    ANNOUNCED,
  ],
  experiments: ['connect', 'read-exit-journal', 'read-log'],
  ladder: [['relocate'], ['page']],
  cooldownMs: 60_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash', 'config-error', 'disk-full', 'lost-write', 'disk-lost', 'dependency-down', 'flapping'],
  suppresses: ['crash'],
  waitsFor: [],
  follows: ['dependsOn', 'sameHost'],
};
