// Words the failures of a start.
import { attempt } from '@reknit/base';
import { describeWait, type Goal, type Part } from '@reknit/host/agent';
import { describeRootCause } from '@reknit/model';
import { OperationError } from '../../common/operation-error.js';
import { readLayout } from '../layout/layout.js';

function wordsOf({ subject, reason, rootCause, next }: Part): readonly [cause: string, cure: string] {
  const cause = rootCause === undefined ? reason : `${describeRootCause(rootCause)}; ${reason}`;
  return [`${subject} cannot start: ${cause}`, rootCause?.nextStep ?? `see  ${next}`];
}

export const failureOf = (part: Part): OperationError => new OperationError(...wordsOf(part));

/** Every subject has been given up. The message is that of the first. */
export class NothingStarts extends OperationError {
  readonly goal: Goal;

  constructor(goal: Goal) {
    const { parts } = goal;
    // Everything is stopped next, and then only the logs can be asked.
    super(...wordsOf({ ...parts[0]!, next: `reknit logs ${parts[0]!.subject}` }));
    this.goal = { ...goal, state: 'failed' };
  }
}

/** Says what a start that has ended still waits for. Returns undefined if that is nothing. */
export function describeRest({ parts, awaitsStore, state }: Goal): string | undefined {
  const waiting = parts.filter(
    (part) => part.state === 'reached' && part.ready === undefined && (part.standing === 'down' || part.standing === 'starting'),
  );
  if (state === 'pending' || (waiting.length === 0 && awaitsStore !== true)) return undefined;
  const others = parts.filter((part) => !waiting.includes(part) && part.state !== 'failed');
  const rest = others.some(({ standing }) => standing === 'running') ? ' Everything else runs.' : '';
  return `still waiting for ${describeWait(waiting)}.${awaitsStore === true ? ` ${NO_LEADER}` : rest}`;
}

export const NO_LEADER = 'The store has no leader yet: it needs a majority of its members, and all of them at its first start.';

const LOSSES = { died: 'has died: starting it again', hung: 'hung: its watchdog replaces it', upgraded: 'is being upgraded' };

/** Completes the words "the agent". */
export function describeLoss(dataDir: string, how: keyof typeof LOSSES): string {
  return attempt(() => readLayout(dataDir)?.isBeingAdded) ? 'restarts to take up its store' : LOSSES[how];
}
