// A program may keep a dead connection, or miss what it had set up in its callee, after that was restarted. Only its own restart
// cures that. Pure.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { type RootCause, SETTLING_MS } from '@reknit/model';
import { explanationOf } from '../causes/cause-entry.js';
import { isSpecific, type Link, troubleMsOf } from './links.js';

/** Calls fail from the stop of the old process on, and the first error after the start is read a little later. */
const BEFORE_START_MS: Millis = 10_000;
const AFTER_START_MS: Millis = 15_000;

/** It passes its probes, and whatever it has logged about its restart has ceased. */
function servesAgain({ caller, callee: { signs, cause, absence } }: Link): boolean {
  if (signs.state !== 'passing' || signs.isPartial || absence !== undefined || isSpecific(cause)) return false;
  return cause === undefined || (signs.causeSeenMs ?? 0) > (caller.signs.causeSeenMs ?? 0) + SETTLING_MS;
}

/** The caller's process was well before the callee's start, began to fail with it, and has logged its error since. */
function failsSinceStart({ caller, callee }: Link, agoMs: Millis): boolean {
  const [{ upMs = 0, causeSeenMs }, startMs, troubleMs] = [caller.signs, callee.signs.upMs, troubleMsOf(caller, agoMs)];
  if (startMs === undefined || causeSeenMs === undefined || upMs < Math.max(startMs, troubleMs) + AFTER_START_MS) return false;
  return troubleMs - startMs <= BEFORE_START_MS && startMs - troubleMs <= AFTER_START_MS && startMs - causeSeenMs >= SETTLING_MS;
}

/** A proxy, and whoever connects anew for each call to a program without data, keeps nothing that a restart could spoil. */
const dependsOnProcess = ({ caller, lead, callee }: Link): boolean =>
  !caller.signs.isProxy &&
  lead.isKnown &&
  lead.sign !== 'refused' &&
  lead.sign !== 'lost' &&
  (lead.usualConnections > 0 || callee.place.holdsData === true);

/** Returns the caller's unexplained error as an effect of the callee's restart, if it is one. */
export function afterRestartOf(link: Link, agoMs: Millis): RootCause | undefined {
  const { cause, place } = link.caller;
  const error = cause?.name === 'new-error' && cause.location === 'process' ? cause.values?.error : undefined;
  if (cause === undefined || typeof error !== 'string') return undefined;
  if (!dependsOnProcess(link) || !servesAgain(link) || !failsSinceStart(link, agoMs)) return undefined;
  return {
    ...cause,
    ...explanationOf({
      summary: say('cause.new-error.after-restart', { callee: link.callee.place.component, error }),
      nextStep: say('fix.new-error.after-restart', { subject: place.subject }),
    }),
  };
}
