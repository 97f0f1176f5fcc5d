// The process has ended and nobody had announced it. The kernel's word (no such process, or a zombie) is proof and
// needs no vote. An orderly exit without an announcement is still treated here: the subject is down and nothing
// promises that it comes back; only the confidence is lower.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '../../model/check.js';
import { describeExit } from '../../model/facts.js';
import type { FaultDefinition } from './fault-class.js';
import { ANNOUNCED, FATAL_MARK, ORDERLY_EXIT, PROCESS_LIVES } from './shared/process.js';

export const CRASH: FaultDefinition = {
  name: 'crash',
  title: TEXTS['fault.crash'],
  severity: 30,
  scope: 'process',
  evidence: [
    PROCESS_LIVES,
    {
      id: 'process-gone',
      from: 'kernel',
      means: 'its process is gone or a zombie',
      weight: 6,
      finding: (f) => (f.processState === 'gone' ? `process ${f.process?.pid ?? '?'} is gone or a zombie (kernel)` : undefined),
    },
    {
      id: 'kernel-not-asked',
      from: 'kernel',
      means: 'its process is unknown, so the kernel cannot confirm its exit',
      weight: -4,
      finding: (f) =>
        f.processState === 'unknown' ? 'its process is unknown, so the kernel cannot confirm its exit' : undefined,
    },
    {
      id: 'ended-by-signal',
      from: 'exit status',
      means: 'it was killed by a signal',
      weight: 2,
      finding: (f) => (f.exit?.signal === undefined && f.exit?.oomKilled !== true ? undefined : describeExit(f.exit)),
    },
    {
      id: 'exit-code',
      from: 'exit status',
      means: 'its exit code is not 0',
      weight: 2,
      finding: (f) => ((f.exit?.code ?? 0) === 0 || f.exit?.oomKilled === true ? undefined : describeExit(f.exit)),
    },
    FATAL_MARK,
    {
      id: 'refused-at-once',
      from: 'port',
      means: 'its port refuses connections at once',
      weight: 1,
      finding: (f) => (f.connect === 'refused' ? 'its port refuses connections at once' : undefined),
    },
    {
      id: 'port-answers',
      from: 'port',
      means: 'something accepts connections on its port',
      weight: -1,
      finding: (f) => (f.connect === 'accepted' ? 'something accepts connections on its port' : undefined),
    },
    ORDERLY_EXIT,
    ANNOUNCED,
  ],
  experiments: ['connect', 'read-exit-journal', 'read-log'],
  ladder: [['restart'], ['relocate'], ['page']],
  cooldownMs: 0,
  verification: FULL_VERIFICATION,
  neighbours: ['crash-loop', 'hang', 'planned-stop', 'torn-tail', 'dependency-down'],
  suppresses: [],
  waitsFor: [],
  follows: ['dependsOn', 'sameHost'],
};
