import type { PlanUnderWay } from '@reknit/client';

/** Says what the plan changes, its phase, and what it waits for. */
export const planSentence = ({ what, phase, missing }: PlanUnderWay): string =>
  `${what.replace(/ \([^)]*\)$/, '')}: ${phase}${missing.length > 0 ? `, ${missing[0]}` : ''}`;
