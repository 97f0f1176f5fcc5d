// Brings a goal up to date. It is pure.
import type { Millis } from '@reknit/base';
import type { Goal, GoalFacts } from './goal.js';
import { advanceOrder } from './order-goal.js';
import { advanceRun } from './run-goal.js';

/** @param passedMs the time since it was last advanced */
export const advanceGoal = (goal: Goal, facts: GoalFacts, passedMs: Millis): Goal =>
  goal.aim.kind === 'order' ? advanceOrder(goal, goal.aim, facts, passedMs) : advanceRun(goal, goal.aim, facts, passedMs);
