// What the dashboard of another host may ask of this host's logs.
import * as v from 'valibot';
import { list, number } from './fields.js';

const name = v.pipe(v.string(), v.nonEmpty(), v.maxLength(256));

export const LOG_QUERY = v.union([
  // The lines since this follower's last question, or the last `lines` if that is its first.
  v.object({ name, follower: name, lines: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(1000)) }),
  // The lines around the onset of an incident, by the wall clock.
  v.object({ name, onset: number(), end: number() }),
]);
export const LOG_LINES = list(v.object({ subject: v.string(), at: v.optional(number()), text: v.string() }));

export type LogQuery = Readonly<v.InferOutput<typeof LOG_QUERY>>;
/** The lines are redacted. */
export type ReadLogs = (query: LogQuery) => Promise<v.InferOutput<typeof LOG_LINES>>;
