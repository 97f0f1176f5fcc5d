// The incident of an instance that was killed although it was well, because another host might have started it. It has no diagnosis
// and no plan, and spends no budget. It is resolved once the instance is verified here again, and expires if it moves.
import { say } from '@reknit/base/codes';
import type { ExitStatus } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import { patientOf } from './contract.js';
import * as record from './incident-record.js';
import { noteGone } from './starts.js';
import type { Step } from './step.js';

const BY_WATCHDOG = 'by the fencing watchdog: the agent did not renew its deadline, so another host might have started it';

/** An agent that has stood still may find that its watchdog was faster. */
export function recordFence(step: Step, process: ProcessIdentity, reason: string): void {
  open(step, process, step.view.isGone(process) && step.view.wasFenced(process) ? BY_WATCHDOG : `by the agent: ${reason}`);
}

/** Records the end of a process if the fencing watchdog has caused it, and returns whether it has. */
export function noteWatchdogFence(step: Step, process: ProcessIdentity, exit: ExitStatus | undefined): boolean {
  if (exit?.code !== undefined || !step.view.wasFenced(process)) return false;
  open(step, process, BY_WATCHDOG);
  noteGone(step, process, exit, 'requested');
  return true;
}

function open(step: Step, process: ProcessIdentity, how: string): void {
  if (step.isFenced) return;
  if (step.open !== undefined) record.expire(step, `it was fenced ${how}`);
  record.detect(step, {
    onset: step.now,
    onsetSource: step.state.kind === 'looking' ? 'found dead' : 'signal',
    evidence: say('incident.fenced', { subject: step.subject, how }),
    patient: patientOf({ process, boot: step.memory.boot }),
  });
}
