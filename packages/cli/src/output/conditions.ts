// The first lines of `reknit status`: the verdict, and each condition that is not ok with its reason and its next command.

import {
  blamesOn,
  describeBlame,
  describeState,
  type Health,
  type HealthCondition,
  isOfMachine,
  noticesToShow,
  nounOf,
  problemsAmong,
  summarizeHealth,
  warningsAmong,
} from '@reknit/health';
import { describeRootCause } from '@reknit/model';
import { labelledLines, lossLines, noticeLines, rowsOfAccount } from './causes.js';
import type { Paint } from './terminal.js';

export function conditionLines(paint: Paint, health: Health, conditions: readonly HealthCondition[]): readonly string[] {
  const has = (code: string): boolean => health === 'healthy' && conditions.some((each) => each.code === code);
  // Nobody knows whether a service is healthy that has no probe, or that keeps logging new errors.
  const word = has('component.unprobed') || has('component.serving') || has('component.logs-errors') ? 'ok' : health;
  const colour =
    health === 'degraded' || has('component.logs-errors') ? paint.yellow : health === 'healthy' ? paint.green : paint.red;
  const problems = health === 'unreachable' ? [] : problemsAmong(conditions);
  const lines = [
    ...problems.flatMap((condition) => linesOf(paint, condition, problems)),
    ...blamesOn(conditions, conditions).map((each) => `  ${paint.yellow('suspect'.padEnd(STATE_WIDTH))}  ${describeBlame(each)}`),
    ...noticesToShow(conditions).flatMap((notice) => noticeLines(paint, notice)),
    ...warningsAmong(conditions).map((text) => `  ${paint.yellow('warning'.padEnd(STATE_WIDTH))}  ${text}`),
  ];
  return [`  ${colour(`${word}: ${summarizeHealth(health, conditions)}`)}`, ...(lines.length === 0 ? [] : ['', ...lines])];
}

const STATE_WIDTH = 'degraded'.length;
const INDENT = ' '.repeat(STATE_WIDTH + 4);

function linesOf(paint: Paint, condition: HealthCondition, problems: readonly HealthCondition[]): readonly string[] {
  const { state, reason, next, nextOn, expected, rootCause, loss } = condition;
  const colour = expected ? paint.dim : state === 'degraded' ? paint.yellow : paint.red;
  const rows = rowsOfAccount(condition, condition.evidenceAt ?? Date.now());
  const lines = [
    `  ${colour((condition.isStopped ? 'stopped' : state).padEnd(STATE_WIDTH))}  ${paint.bold(isOfMachine(condition) ? describeState(condition) : nounOf(condition))}: ${rootCause ? describeRootCause(rootCause) : reason}`,
    ...labelledLines(paint, rootCause ? [...rows, ['state', reason]] : rows, INDENT),
    ...lossLines(paint, loss, INDENT),
  ];
  // An effect often has the command of its cause, which is printed once.
  const isFirst = problems.find((each) => each.next === next && each.nextOn === nextOn) === condition;
  if (next === null || !isFirst) return lines;
  return [...lines, `${INDENT}${paint.dim(nextOn === undefined ? 'next:' : `next, on ${nextOn}:`)}  ${next}`];
}
