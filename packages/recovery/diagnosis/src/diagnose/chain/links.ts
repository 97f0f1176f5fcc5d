// Decides whether the failure of a caller and what its callee shows belong together. A link needs evidence at both ends, and
// an onset that fits.
import type { Millis } from '@reknit/base';
import { type Message, means, say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { explanationOf } from '../causes/cause-entry.js';
import { CAUSES } from '../causes/find-root-cause.js';
import { isSuspicious, isWhollyStopped, type Lead, type Place, type Testimony } from './testimony.js';

export interface Witness extends Testimony {
  readonly place: Place;
}

/** A caller that stayed well for longer than this beside a failing service does not need it, unless it says so itself. */
export const TOLERATED_MS: Millis = 8000;
/** A trouble that began this much later may be an effect, but not the cause. */
const LATER_MS: Millis = 60_000;

/** These say only that something fails. */
const VAGUE: ReadonlySet<string> = new Set(['dependency-down', 'dependency-slow', 'new-error', 'recent-change']);
/** A callee that gives these answers works as it should, whatever else it suffers from. */
const VERDICTS: ReadonlySet<string> = new Set([
  'credentials-rejected',
  'schema-mismatch',
  'certificate-expired',
  'tls-failure',
  'dns-failure',
]);
/** A slow callee makes its callers run out of these. */
const BACKED_UP: ReadonlySet<string> = new Set(['descriptors-exhausted', 'threads-exhausted']);

export const isSpecific = (cause: RootCause | undefined): cause is RootCause => cause !== undefined && !VAGUE.has(cause.name);

/** No entry knows the error, but it is known to be a server's answer. */
export const isInServersWords = (cause: RootCause | undefined): boolean =>
  cause !== undefined && means({ ...cause, text: cause.summary }, 'cause.new-error.repeated', 'cause.new-error.rejected');

/** The chain ends at the callee only because nothing shows which of the two ends is at fault. */
const isUndecided = ({ chain }: RootCause): boolean =>
  ['cause.refuses-callers', 'cause.network-fault.between'].includes(chain?.at(-1)?.code ?? '');

/** Returns the callee with whose restart the failure has begun, and which serves again. */
export function restartedCalleeIn(cause: RootCause | undefined): string | undefined {
  const { code, values } = cause?.chain?.at(-1) ?? cause ?? {};
  return code === 'cause.new-error.after-restart' ? `${values?.callee}` : undefined;
}

export function explainsLess(cause: RootCause | undefined, known: RootCause): boolean {
  // What the callee has shown during its restart is over.
  if (restartedCalleeIn(cause) !== undefined && known.change === undefined && !isSpecific(known)) return false;
  if (cause?.name === known.name && isUndecided(cause) !== isUndecided(known)) return isUndecided(cause);
  if (isSpecific(known) !== isSpecific(cause)) return isSpecific(known);
  if ((cause?.change === undefined) !== (known.change === undefined) && (cause?.name === known.name || !isSpecific(known)))
    return known.change !== undefined;
  return (cause?.chain?.length ?? 0) < (known.chain?.length ?? 0);
}

export const nameOf = ({ place: { subject, host, isOnlyHost } }: Pick<Witness, 'place'>): Message | string =>
  isOnlyHost ? subject : say('instance.on-host', { subject, host });

const lookAt = ({ subject, host, isOnlyHost }: Place): Message =>
  isOnlyHost ? say('fix.chain.look-here', { subject }) : say('fix.chain.look', { subject, host });

/** The step of the catalogue, which only looks. A custom driver's cause has none. */
export function generalFixOf({ name }: RootCause): Message | undefined {
  const entry = CAUSES.find((each) => each.name === name);
  return entry && say(`fix.${entry.name}`);
}

export const likely = (name: string, summary: Message, nextStep: Message): RootCause => ({
  name,
  ...explanationOf({ summary, nextStep }),
  confidence: 'likely',
  location: 'dependency',
  restartCures: false,
  evidence: [],
});

/** Returns the callees that are worth a question. If the caller points to some, the others are left alone. */
export function leadsToFollow({ leads, signs, cause, suspectsOutside }: Testimony): readonly Lead[] {
  if (signs.ownCause === 'shows') return BACKED_UP.has(cause?.name ?? '') ? leads.filter(({ sign }) => sign === 'waiting') : [];
  const isPointed = suspectsOutside || leads.some((lead) => lead.isKnown && isSuspicious(lead) && lead.sign !== 'waiting');
  const followed = leads.filter((lead) => (isPointed ? isSuspicious(lead) : lead.sign !== 'tolerated'));
  // A proxy needs its only upstream, although it has survived an error of it.
  return signs.isProxy && !isPointed && followed.length === 0 ? leads : followed;
}

export interface Link {
  readonly caller: Witness;
  readonly lead: Lead;
  readonly callee: Witness;
}

export const usesAny = ({ ports }: Lead, among: readonly number[] = []): boolean => ports.some((port) => among.includes(port));

/**
 * Returns undefined if the two do not belong together.
 * @param root the cause at the far end of the callee's own chain
 * @param agoMs the age of the first symptom
 */
export function strengthOf(link: Link, root: RootCause, agoMs: Millis): 'firm' | 'possible' | undefined {
  const { caller, lead, callee } = link;
  const { sessions, troubleMs = agoMs } = callee.signs;
  const isEcho = isSpecific(root) && caller.signs.clues.includes(root.name);
  if (!isEcho && hasBetterReason(link, root)) return undefined;
  if (root.name === 'database-lock' && sessions !== undefined && !isEcho) {
    if (usesAny(lead, sessions.blocked)) return 'firm';
    // An examination that did not get to the caller's connections cannot tell whether they are the ones that wait.
    const isUnseen = caller.signs.isPartial === true && lead.ports.length === 0 && !pointsTo(link);
    return usesAny(lead, sessions.all) || !caller.signs.isWaiting || isUnseen ? undefined : 'possible';
  }
  if (!isEcho && !pointsTo(link)) return strengthByOnset(link, troubleMs - agoMs) ?? strengthByErrors(link, agoMs);
  // A callee that passes its probes may have had its problem for long, and without harm.
  const isOld = !isEcho && callee.signs.state === 'passing' && troubleMs - agoMs > TOLERATED_MS;
  return lead.isKnown && !isOld ? 'firm' : 'possible';
}

/** Nothing in the caller points to this callee. @param leadMs how long the callee's trouble began before the first symptom */
function strengthByOnset(link: Link, leadMs: Millis): 'firm' | 'possible' | undefined {
  if (leadMs > TOLERATED_MS || -leadMs > LATER_MS) return undefined;
  if (isOnlyCallee(link)) return link.lead.isKnown ? 'firm' : 'possible';
  const { isPartial, isProxy } = link.caller.signs;
  // The caller may have a reason of its own, which its examination did not get to. A proxy fails whenever its upstream does.
  return isPartial && !(isProxy && link.callee.signs.state === 'failing') ? undefined : 'possible';
}

/**
 * The age of a caller's trouble. Its probe may go on passing for a while on a connection that is still open, so its present error
 * counts if that began a little earlier.
 */
export const troubleMsOf = ({ signs: { errorMs = 0 } }: Witness, agoMs: Millis): Millis =>
  errorMs - agoMs <= LATER_MS ? Math.max(agoMs, errorMs) : agoMs;

/** The errors of both ends began together, although the caller's probe failed only later. */
function strengthByErrors(link: Link, agoMs: Millis): 'possible' | undefined {
  const { troubleMs = agoMs } = link.callee.signs;
  return strengthByOnset(link, troubleMs - troubleMsOf(link.caller, agoMs)) && 'possible';
}

/** A database that rejects a statement works as it should. A job sends the statements that it has brought, whatever their error. */
function isOwnStatement({ caller: { cause, place }, callee }: Link, root: RootCause): boolean {
  if (cause === undefined || cause.location === 'dependency' || callee.cause?.code !== 'cause.refuses-callers') return false;
  return root.name === 'new-error' || (root.name === 'schema-mismatch' && place.job !== undefined);
}

/** Its log tells of a refused login, but its examination has named no cause, as when time has run out. The callee answers. */
const mayBeRefused = ({ caller: { cause, signs }, callee }: Link): boolean =>
  signs.isPartial === true &&
  !signs.isProxy &&
  signs.clues.includes('credentials-rejected') &&
  !isSpecific(cause) &&
  callee.place.holdsData === true &&
  callee.signs.state !== 'failing';

/** Names the cause of a caller whose examination could not, if the log of its database tells of the refused login too. */
export function refusedLoginOf(link: Link): RootCause | undefined {
  const { caller, callee } = link;
  const name = 'credentials-rejected';
  const hasOtherCause = isSpecific(callee.cause) && callee.cause.name !== name;
  if (!mayBeRefused(link) || !callee.signs.clues.includes(name) || hasOtherCause) return undefined;
  const service = say('term.dependency', { name: callee.place.component });
  return {
    ...likely(name, say('cause.credentials-rejected', { service }), say('fix.credentials-rejected')),
    location: 'deployment',
    sharedKey: `${name} ${callee.place.component}`,
    evidence: caller.cause?.evidence.filter(({ source }) => source === 'log') ?? [],
  };
}

function hasBetterReason(link: Link, root: RootCause): boolean {
  const { cause, signs } = link.caller;
  const { callee } = link;
  if (isOwnStatement(link, root)) return true;
  if (signs.ownCause === 'says' || VERDICTS.has(cause?.name ?? '')) return true;
  if (mayBeRefused(link) && !isSpecific(root)) return true;
  if (!isSpecific(cause) || callee.signs.state !== 'passing') return false;
  const isIdle = cause.evidence.some(({ code }) => code === 'evidence.idle-sessions');
  return !isSpecific(root) && (cause.location === 'dependency' || isIdle);
}

export const pointsTo = ({ caller: { cause }, lead, callee }: Link): boolean =>
  isSuspicious(lead) || (cause?.confidence === 'confirmed' && cause.blamed?.name === callee.place.component);

/** The caller blames some service, and this is the only one known. A brief call is never seen, so the callee must show trouble too. */
export const isOnlyCallee = ({ caller: { cause, leads, callsOutside } }: Link): boolean =>
  leads.length === 1 && !callsOutside && cause?.location === 'dependency';

/** These are the answers of a database. */
const OF_DATABASE: ReadonlySet<string> = new Set(['writes-refused', 'database-connections', 'database-lock']);

/** The only callee is known to speak the protocol in which the caller was answered. */
const hasAnswered = (link: Link): boolean =>
  isOnlyCallee(link) &&
  OF_DATABASE.has(link.caller.cause?.name ?? '') &&
  link.callee.signs.serves !== undefined &&
  link.callee.signs.serves === link.caller.signs.errorProtocol;

/** True if the caller's own cause is about this callee, as with an expired certificate, of which the callee notices nothing. */
export const isAbout = (link: Link): boolean =>
  link.caller.cause?.location === 'dependency' &&
  link.caller.cause.name !== 'dns-failure' &&
  !link.caller.suspectsOutside &&
  link.callee.absence === undefined &&
  link.lead.isKnown &&
  (pointsTo(link) || link.caller.cause.blamed?.name === link.callee.place.component || hasAnswered(link));

/** True if the caller points to a callee that passes its probes, and that was not examined far enough to show more. */
export const endsUnseen = (link: Link): boolean =>
  link.callee.signs.isPartial === true && link.callee.signs.state === 'passing' && (pointsTo(link) || isOnlyCallee(link));

/** Takes the place of a caller's guess about such a callee, whose own examination would have settled the matter. */
export function unknownBehind({ caller: { cause }, callee }: Link): RootCause | undefined {
  if (cause?.location !== 'dependency' || cause.confidence === 'confirmed' || VERDICTS.has(cause.name)) return undefined;
  const summary = say('cause.chain.unexamined', { instance: nameOf(callee) });
  return { ...likely('new-error', summary, lookAt(callee.place)), evidence: cause.evidence };
}

/** Finds a fault between the two: the caller does not get through, although the callee is well on its own host. */
export function faultBetween({ caller, lead, callee }: Link, agoMs: Millis): RootCause | undefined {
  const { state, ownCause, isLoopbackOnly, isPartial, upMs = 0 } = callee.signs;
  // The caller has seen that the callee listens elsewhere.
  if (isPartial || caller.cause?.code === 'cause.not-listening.elsewhere') return undefined;
  if (state === 'failing' || callee.absence !== undefined || ownCause === 'shows' || callee.cause?.name === 'overloaded')
    return undefined;
  const ends = { from: caller.place.host, to: callee.place.host };
  if (lead.sign === 'refused' && isLoopbackOnly && ends.from !== ends.to)
    return likely('not-listening', say('cause.not-listening.loopback'), say('fix.not-listening.loopback'));
  // A callee that has just been started, or is under repair, may have refused the connection itself.
  if (lead.sign !== 'lost' && (lead.sign !== 'refused' || upMs < agoMs || !callee.place.isServing)) return undefined;
  if (lead.isDroppedHere) {
    const unsent = say('cause.network-fault.outgoing', { from: ends.from, instance: nameOf(callee) });
    return { ...likely('network-fault', unsent, say('fix.network-fault.outgoing', { from: ends.from })), location: 'host' };
  }
  const summary = say(lead.sign === 'lost' ? 'cause.network-fault.between' : 'cause.network-fault.rejected', ends);
  return likely('network-fault', summary, say('fix.network-fault'));
}

/** A stop on request explains the failure of the callers, whatever the instance has logged before. */
export function stopOf({ place, absence }: Witness, places: readonly Place[]): RootCause | undefined {
  if (!place.isStopped) return undefined;
  const reason = absence ?? say('instance.stopped', { by: say('term.operator') });
  const name = isWhollyStopped(place, places) ? place.component : place.subject;
  return likely('dependency-down', say('cause.chain.absent', { reason }), say('fix.dependency-down.stopped', { name }));
}

/** Returns what is wrong with an instance whose own cause is unknown. */
export function symptomOf({ signs: { state }, absence, place }: Witness): RootCause | undefined {
  const nextStep = lookAt(place);
  if (state === 'passing') return undefined;
  if (state === 'slow') return likely('dependency-slow', say('cause.chain.slow'), nextStep);
  return likely(
    'dependency-down',
    absence ? say('cause.chain.absent', { reason: absence }) : say('cause.chain.failing'),
    nextStep,
  );
}
