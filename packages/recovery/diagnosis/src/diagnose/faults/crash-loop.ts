// It ends again and again in the same way: the cause is still there, and one more start at once would only meet it again. So
// a human is asked unless it can run elsewhere, and it is started again with pauses of up to a minute. A healthy soak between
// two ends starts the count anew: a process that is killed once an hour crashes, it does not loop.

import { say, TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import { type FaultDefinition, worded } from './fault-class.js';
import { ANNOUNCED, PROCESS_LIVES, sayLastEnd } from './shared/process.js';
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
      ...worded((f) =>
        repeatedExitCount(f) < LOOP_EXITS
          ? say('finding.few-exits', { count: repeatedExitCount(f), needed: LOOP_EXITS })
          : undefined,
      ),
    },
    {
      id: 'ends-alike',
      from: 'past ends',
      means: `it exited ${LOOP_EXITS} times with the same code or signal within ${LOOP_WITHIN_MS / 1000} s, with no healthy soak between`,
      weight: 8,
      ...worded((f) =>
        repeatedExitCount(f) < LOOP_EXITS
          ? undefined
          : say('finding.many-exits', { count: repeatedExitCount(f), exit: sayLastEnd(f), seconds: LOOP_WITHIN_MS / 1000 }),
      ),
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
