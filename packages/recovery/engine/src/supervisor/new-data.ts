// A rebuild or a replacement gives the subject new data, and the copy may take hours. A kill or a loss of power in that time says
// nothing against the repair, so the subject is started again with what it has.

import { say } from '@reknit/base/codes';
import { type ExitStatus, type Incident, type StepRun, sameProcess, sayExit, withLastWords } from '@reknit/model';
import { lastRun, reasonOf, underWay } from '@reknit/repair';
import * as repair from './repair.js';
import * as starts from './starts.js';
import type { Step } from './step.js';

/** After this many exits the copy itself is the likely cause, for example because it needs too much memory. */
const EXITS_MAX = 4;
const SENT_BY_OTHERS: readonly string[] = ['SIGKILL', 'SIGTERM', 'SIGINT', 'SIGHUP'];

const renewsData = (run: StepRun | undefined): run is StepRun => run?.action === 'rebuild' || run?.action === 'replace';

export function hasNewData(incident: Incident): boolean {
  const run = lastRun(incident);
  return incident.phase.kind === 'verifying' && renewsData(run) && run.outcome === 'succeeded';
}

/** A process that handles its stop signal exits with code 0. The exit of an adopted one is unknown, and the next start will tell. */
const isFromOutside = ({ code = 0, signal, oomKilled }: ExitStatus = {}): boolean =>
  oomKilled ?? (signal === undefined ? code === 0 : SENT_BY_OTHERS.includes(signal));

/** @param before the state in which the process has exited */
export function wasInterrupted(
  { incident, policy, isFenced }: Step,
  before: Step['state'],
  exit: ExitStatus | undefined,
): boolean {
  const run = underWay(incident);
  const wasStartingWithThem =
    before.kind === 'starting' && before.by === 'engine' && renewsData(run) && !sameProcess(run.process, before.process);
  return (wasStartingWithThem || hasNewData(incident)) && isFromOutside(exit) && !isFenced && policy.restart !== 'never';
}

export function startAgain(step: Step, exit: ExitStatus | undefined): void {
  const { startedAt } = lastRun(step.incident)!;
  const count = step.memory.exits.filter(({ at }) => at > startedAt).length;
  const reason =
    count >= EXITS_MAX
      ? say('incident.crash-loop', { count, exit: sayExit(exit) })
      : reasonOf(step.whyNot('restart'), 'restart-budget');
  if (reason === undefined) starts.launchAfter(step, starts.nextDelay(step));
  else repair.futile(step, withLastWords(reason, step.view.lastWords()));
}
