// The part of a message between agents that carries health reports.

import * as v from 'valibot';
import { HOST_REPORT, MEMBER_EVIDENCE, SHARDS_REPORT } from '../../generated/reports.js';
import { list, text, time } from './checks.js';

const HEALTH = v.object({
  report: HOST_REPORT,
  /** The agents whose reports do not reach the sender. */
  wants: v.pipe(list(text), v.readonly()),
  /** The reports that the receiver has asked for. */
  relayed: list(v.object({ agent: text, ageMs: time, report: HOST_REPORT })),
});
export type HealthViews = Readonly<v.InferOutput<typeof HEALTH>>;

const ANSWERS = v.strictObject({ members: v.optional(list(MEMBER_EVIDENCE)), shards: v.optional(SHARDS_REPORT) });

/** Checks the evidence that a command adds to these reports. */
export const areMemberAnswers = (value: unknown): boolean => v.is(ANSWERS, value);

/** Returns undefined unless every field has passed its check. */
export const healthIn = (value: unknown): HealthViews | undefined => (v.is(HEALTH, value) ? value : undefined);
