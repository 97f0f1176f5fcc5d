// When the conditions of a machine are paged. They are warnings, and one that has broken a service is told by the page of that. Pure.
import type { Millis } from '@reknit/base';
import type { HealthCondition } from '../conditions/condition.js';

/** The outage that a full disk or a kill causes is usually found within this time, and its page then tells both. */
const OUTAGE_FIRST_MS: Millis = 40_000;
/** A renewal that has just been loaded is seen within this time. */
const CERTIFICATE_GRACE_MS: Millis = 20_000;
/** Whoever was warned this recently needs no second message. */
const FRESH_WARNING_MS: Millis = 10 * 60_000;
const DAY_MS: Millis = 86_400_000;

export function graceOfMachine({ kind, code }: HealthCondition): Millis {
  // A trend has lasted already, and the time that is left may be short.
  if (code === 'disk.filling') return 0;
  return kind === 'tls' ? CERTIFICATE_GRACE_MS : OUTAGE_FIRST_MS;
}

export const brokenBy = ({ breaks }: HealthCondition, all: readonly HealthCondition[]): readonly HealthCondition[] =>
  breaks === undefined ? [] : all.filter(({ id }) => breaks.includes(id));

/** Returns the turn of a further page, if what an old warning has announced has come, or is a day away. */
export function turnOfReminder(lead: HealthCondition, { pagedAt, wall }: Record<'pagedAt' | 'wall', number>): string | undefined {
  const { state, since = wall, endsAt = Number.POSITIVE_INFINITY, breaks, expected } = lead;
  if (breaks !== undefined || expected) return undefined;
  if (state === 'down') return since - pagedAt >= FRESH_WARNING_MS && wall - since >= OUTAGE_FIRST_MS ? 'arrived' : undefined;
  return state === 'degraded' && endsAt - wall < DAY_MS && wall - pagedAt >= DAY_MS ? 'last-day' : undefined;
}
