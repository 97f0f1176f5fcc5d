// What the dashboard of another host may ask of this host's logs.
import * as v from 'valibot';
import { list, number } from './fields.js';

export type LogQuery =
  /** The lines since this follower's last question, or the last `lines` if that is its first. */
  | { readonly name: string; readonly follower: string; readonly lines: number }
  /** The lines around the onset of an incident, by the wall clock. */
  | { readonly name: string; readonly onset: number; readonly end: number };

type LogLines = readonly { readonly subject: string; readonly at?: number | undefined; readonly text: string }[];

/** The lines are redacted. */
export type ReadLogs = (query: LogQuery) => Promise<LogLines>;

const name = v.pipe(v.string(), v.nonEmpty(), v.maxLength(256));

export const LOG_QUERY: v.GenericSchema<LogQuery> = v.union([
  v.object({ name, follower: name, lines: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(1000)) }),
  v.object({ name, onset: number(), end: number() }),
]);

export const LOG_LINES: v.GenericSchema<unknown, LogLines> = list(
  v.object({ subject: v.string(), at: v.optional(number()), text: v.string() }),
);
