// Says why a start has failed, or what it still waits for.
import { attempt } from '@reknit/base';
import type { AgentStatus } from '@reknit/host/agent';
import { describeRootCause } from '@reknit/recovery';
import { lastLineOf } from '../common/files.js';
import { OperationError } from '../common/operation-error.js';
import { nodeLog, readLayout } from './layout.js';

export function failureOf(
  dataDir: string,
  { subject, state, restarts, reason, rootCause, isBeingExamined }: AgentStatus['subjects'][number],
): OperationError | undefined {
  if (isBeingExamined) return undefined;
  if (state === 'halted' && rootCause !== undefined)
    return new OperationError(
      `${subject} cannot start: ${describeRootCause(rootCause)}; ${reason}`,
      `${rootCause.nextStep}; its log is below ${dataDir}`,
    );
  if (state === 'halted') return new OperationError(`${subject} cannot start: ${reason}`, `its log is below ${dataDir}`);
  if (state === 'living' || state === 'finished' || restarts === 0) return undefined;
  const log = nodeLog(dataDir, subject);
  const refusal = /^reknit node: (.*)/s.exec(lastLineOf(log))?.[1];
  return refusal === undefined ? undefined : new OperationError(`${subject} cannot start: ${refusal}`, `its log is ${log}`);
}

const LOSSES = { died: 'has died: starting it again', hung: 'hung: its watchdog replaces it', upgraded: 'is being upgraded' };

/** Completes the words "the agent". */
export function describeLoss(dataDir: string, how: keyof typeof LOSSES): string {
  return attempt(() => readLayout(dataDir)?.isBeingAdded) ? 'restarts to take up its store' : LOSSES[how];
}

export function waitingFor(subjects: AgentStatus['subjects']): string {
  const what = subjects.map(
    ({ subject, state, reason, rootCause }) => `${subject} (${rootCause ? `${rootCause.summary}; ` : ''}${reason ?? state})`,
  );
  return `still waiting for ${what.length === 0 ? 'every node to follow a leader' : what.join(', ')}`;
}
