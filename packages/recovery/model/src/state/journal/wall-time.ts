// An agent keeps the times of its incidents in its stamp, so that durations survive a change of the wall clock. Whatever leaves the
// agent has wall-clock times: events, answers and the store's records. All times of a record move together.
import type { Millis } from '@reknit/base';
import type { Incident } from '../../incident.js';
import type { Decision } from './entries.js';

/** The fields that hold a point in time, at any depth of an incident. */
const TIME_FIELDS: ReadonlySet<string> = new Set(
  ['at', 'until', 'since', 'expiresAt', 'startedAt', 'endedAt', 'closedAt', 'changedAt'].concat([
    'onset',
    'alarm',
    'detected',
    'firstAction',
    'servedAgain',
    'redundancyRestored',
  ]),
);

/** Marks a record whose times are stamps with how far the wall clock is ahead of them. */
export function withSkew(incident: Incident, skewMs: Millis): Incident {
  if (skewMs !== 0) return { ...incident, skewMs };
  if (incident.skewMs === undefined) return incident;
  const { skewMs: _, ...unmarked } = incident;
  return unmarked;
}

/** @param skewMs by default the one at the record's last change, so that a later change of the clock leaves old records alone */
export const onWallClock = (incident: Incident, skewMs: Millis = incident.skewMs ?? 0): Incident =>
  shifted(withSkew(incident, 0), skewMs);

/** Converts a record from the store, or from an earlier agent, into the stamp of an agent with this skew. */
export const inStamp = (incident: Incident, skewMs: Millis): Incident =>
  withSkew(shifted(onWallClock(incident), -skewMs), skewMs);

export const decisionOnWallClock = ({ wallAt, ...decision }: Decision): Decision => ({ ...decision, at: wallAt ?? decision.at });

function shifted(incident: Incident, byMs: Millis): Incident {
  if (byMs === 0) return incident;
  // A plan has no times: its `since` counts attempts.
  const { plan, ...timed } = incident;
  return { ...(shiftedValue(timed, byMs) as Incident), ...(plan === undefined ? {} : { plan }) };
}

function shiftedValue(value: unknown, byMs: Millis): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => shiftedValue(item, byMs));
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [
      name,
      typeof field === 'number' && TIME_FIELDS.has(name) ? field + byMs : shiftedValue(field, byMs),
    ]),
  );
}
