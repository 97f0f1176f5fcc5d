// The process has ended and nobody had announced it. The kernel's word (no such process, or a zombie) is proof and
// needs no vote. An orderly exit without an announcement is still treated here: the subject is down and nothing
// promises that it comes back; only the confidence is lower. That of a unit or a container is a `clean-exit`.

import { say, TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION, sayExit } from '@reknit/model';
import { type FaultDefinition, worded } from './fault-class.js';
import { ANNOUNCED, EXITED_CLEANLY, FATAL_MARK, ORDERLY_EXIT, PROCESS_LIVES } from './shared/process.js';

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
      ...worded((f) => (f.processState === 'gone' ? say('finding.gone-or-zombie', { pid: f.process?.pid || '?' }) : undefined)),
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
      ...worded((f) => (f.exit?.signal === undefined && f.exit?.oomKilled !== true ? undefined : sayExit(f.exit))),
    },
    {
      id: 'exit-code',
      from: 'exit status',
      means: 'its exit code is not 0',
      weight: 2,
      ...worded((f) => ((f.exit?.code ?? 0) === 0 || f.exit?.oomKilled === true ? undefined : sayExit(f.exit))),
    },
    FATAL_MARK,
    {
      id: 'refused-at-once',
      from: 'port',
      means: 'its port refuses connections at once',
      weight: 1,
      ...worded((f) => (f.connect === 'refused' ? say('finding.port-refuses') : undefined)),
    },
    {
      id: 'port-answers',
      from: 'port',
      means: 'something accepts connections on its port',
      weight: -1,
      ...worded((f) => (f.connect === 'accepted' ? say('finding.port-accepts') : undefined)),
    },
    { ...EXITED_CLEANLY, weight: 'rules-out' },
    ORDERLY_EXIT,
    ANNOUNCED,
  ],
  experiments: ['connect', 'read-exit-journal', 'read-log'],
  ladder: [['restart'], ['relocate'], ['page']],
  cooldownMs: 0,
  verification: FULL_VERIFICATION,
  neighbours: ['crash-loop', 'hang', 'planned-stop', 'torn-tail', 'dependency-down', 'clean-exit'],
  suppresses: [],
  waitsFor: [],
  follows: ['dependsOn', 'sameHost'],
};
