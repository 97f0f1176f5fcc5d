// The first lines of `reknit status`: the verdict, and each condition that is not ok with its reason and its next command.

import {
  describeState,
  type Health,
  type HealthCondition,
  noticesAmong,
  nounOf,
  problemsAmong,
  warningsAmong,
} from '@reknit/health';
import { describeRootCause } from '@reknit/model';
import { labelledLines, lossLines, noticeLines, rowsOfAccount } from './causes.js';
import type { Paint } from './terminal.js';

export function conditionLines(paint: Paint, health: Health, conditions: readonly HealthCondition[]): readonly string[] {
  const colour = health === 'healthy' ? paint.green : health === 'degraded' ? paint.yellow : paint.red;
  const problems = health === 'unreachable' ? [] : problemsAmong(conditions);
  const lines = [
    ...problems.flatMap((condition) => linesOf(paint, condition, problems)),
    ...noticesAmong(conditions)
      // The condition of its component tells a regression.
      .filter(({ isWeak, kind }) => !isWeak && kind !== 'regression')
      .flatMap((notice) => noticeLines(paint, notice)),
    ...warningsAmong(conditions).map((text) => `  ${paint.yellow('warning'.padEnd(STATE_WIDTH))}  ${text}`),
  ];
  // Nobody knows whether a service without a probe is healthy.
  const word = health === 'healthy' && conditions.some(({ code }) => code === 'component.unprobed') ? 'ok' : health;
  return [`  ${colour(`${word}: ${summaryOf(health, conditions, problems)}`)}`, ...(lines.length === 0 ? [] : ['', ...lines])];
}

function summaryOf(health: Health, conditions: readonly HealthCondition[], problems: readonly HealthCondition[]): string {
  const hasMembers = conditions.some(({ kind }) => kind === 'member');
  if (health === 'unreachable') return hasMembers ? 'neither a member nor an agent answers' : 'no agent answers';
  const [first] = problems;
  if (first !== undefined) return describeState(first);
  const unprobed = conditions.filter(({ code }) => code === 'component.unprobed').length;
  if (unprobed > 0) return `nothing has failed; ${unprobed} running, not probed`;
  if (conditions.every(({ kind }) => kind === 'host')) return 'no program or service is known here yet';
  return hasMembers ? 'every member answers and follows one leader' : 'every instance is running, and every condition is ok';
}

const STATE_WIDTH = 'degraded'.length;
const INDENT = ' '.repeat(STATE_WIDTH + 4);

function linesOf(paint: Paint, condition: HealthCondition, problems: readonly HealthCondition[]): readonly string[] {
  const { state, reason, next, nextOn, expected, rootCause, loss } = condition;
  const colour = expected ? paint.dim : state === 'degraded' ? paint.yellow : paint.red;
  const rows = rowsOfAccount(condition, condition.evidenceAt ?? Date.now());
  const lines = [
    `  ${colour((condition.isStopped ? 'stopped' : state).padEnd(STATE_WIDTH))}  ${paint.bold(nounOf(condition))}: ${rootCause ? describeRootCause(rootCause) : reason}`,
    ...labelledLines(paint, rootCause ? [...rows, ['state', reason]] : rows, INDENT),
    ...lossLines(paint, loss, INDENT),
  ];
  // An effect often has the command of its cause, which is printed once.
  const isFirst = problems.find((each) => each.next === next && each.nextOn === nextOn) === condition;
  if (next === null || !isFirst) return lines;
  return [...lines, `${INDENT}${paint.dim(nextOn === undefined ? 'next:' : `next, on ${nextOn}:`)}  ${next}`];
}
