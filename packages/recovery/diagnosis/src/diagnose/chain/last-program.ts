// Finds the last supervised program of a traced chain, which is the only one that a trial restart may cure. Pure.
import type { Millis } from '@reknit/base';
import type { LastProgram, RootCause } from '@reknit/model';
import { isSkewed } from '../causes/catalogue/host.js';
import { isOnlyCallee, type Link, pointsTo, TOLERATED_MS, type Witness } from './links.js';
import { isSuspicious, isWhollyStopped, type Lead, listenersFor, type Place } from './testimony.js';

/** An error counts as current for two rounds of the failing probe, and for this long on top. */
const CURRENT_SLACK_MS: Millis = 5000;
/** A caller that passed its probes for this long after its calls had begun to fail does not need that callee. */
const DONE_WITHOUT_MS: Millis = 3000;
/** A busy agent may read the first error of a failure this late. */
const READ_LATE_MS: Millis = 20_000;
/** The clients of a database that has just been started get this long to reconnect. */
const RECONNECT_MS: Millis = 15_000;

/** The client that holds the lock or the connections brings these about. */
const HELD_BY_CLIENT: ReadonlySet<string> = new Set([
  'database-connections',
  'database-lock',
  'descriptors-exhausted',
  'overloaded',
  'slow-query',
]);

export interface TracedChain {
  /** From the symptom to the root. */
  readonly path: readonly Witness[];
  /** All who were examined. */
  readonly heard: readonly Witness[];
  readonly cause: RootCause | undefined;
  /** The component that holds the lock, or most of the connections. */
  readonly consumer: string | undefined;
  readonly places: readonly Place[];
  /** The age of the first symptom. */
  readonly agoMs: Millis;
}

export interface ChainEnd {
  /** It is absent if the chain ends at the program where the trace began. */
  readonly last?: LastProgram | undefined;
  /** The evidence is against the program where the trace began, or leads back to it, whatever its callees show. */
  readonly isImplicated: boolean;
  /** The examined instances that fail their probes, or show a fault now. */
  readonly troubled: readonly string[];
  /** The instances that were stopped on request, whether or not they were examined. */
  readonly stopped: readonly string[];
}

interface Search extends TracedChain {
  /** The age up to which an error is about the present. */
  readonly currentMs: Millis;
}

export function chainEndOf(chain: TracedChain): ChainEnd {
  const origin = chain.path[0]!;
  const search = { ...chain, currentMs: 2 * (origin.timeline?.probeEveryMs ?? 0) + CURRENT_SLACK_MS };
  const troubled = chain.heard.filter((each) => isTroubled(each, search)).map(({ place }) => place.subject);
  const stopped = chain.places.filter(({ isStopped }) => isStopped).map(({ subject }) => subject);
  return { ...followLinks(origin, search), troubled, stopped };
}

function followLinks(origin: Witness, search: Search): Pick<ChainEnd, 'last' | 'isImplicated'> {
  const links: Link[] = [];
  for (let link = linkFrom(origin, links, search); link !== undefined; link = linkFrom(link.callee, links, search)) {
    if (isImplicated(link, search)) return { last: describeLast(links, search), isImplicated: links.length === 0 };
    if (endsChain(link.callee) && !isTurnedOff(link.callee, search)) break;
    links.push(link);
  }
  if (isCircle(links, search)) return { isImplicated: true };
  const last = describeLast(links, search);
  return { last, isImplicated: last === undefined && origin.signs.ownCause === 'shows' };
}

/** A circle of calls has no last program. Each would wait for the next, unless the evidence points in one direction only. */
function isCircle(links: readonly Link[], search: Search): boolean {
  const [origin, last] = [links[0]?.caller.place, links.at(-1)?.callee];
  if (origin === undefined || last === undefined) return false;
  if (links.some(({ callee }) => callee.place.component === origin.component)) return true;
  const back = last.leads.find(({ subject, isKnown }) => isKnown && subject === origin.subject);
  if (back === undefined || last.signs.state !== 'failing' || last.signs.ownCause !== undefined) return false;
  return isPointedAt(back, search) || !links.every((each) => isFirm(each, search));
}

/** A restart would lose the data of a database or a volatile program, and a job does not serve. */
const endsChain = ({ place }: Witness): boolean => place.holdsData === true || place.job !== undefined;

/** No restart in front of it can help. While another instance serves, a caller may only be holding a stale connection. */
const isTurnedOff = ({ place }: Witness, { places }: Search): boolean =>
  place.isStopped === true && !places.some(({ component, isServing }) => component === place.component && isServing);

const showsFault = ({ signs: { causeSeenMs } }: Witness, { currentMs }: Search): boolean =>
  causeSeenMs !== undefined && causeSeenMs <= currentMs;

const isTroubled = (witness: Witness, search: Search): boolean =>
  witness.signs.state !== 'passing' || showsFault(witness, search);

/** The errors of a failure stay in its evidence, also after the callee that they name has recovered. */
const isPointedAt = (lead: Lead, { currentMs }: Search): boolean =>
  lead.isKnown && isSuspicious(lead) && (lead.sign !== 'named' || (lead.namedMs ?? 0) <= currentMs);

function isFirm(link: Link, search: Search): boolean {
  if (passesOnErrorsOf(link, search) && !missesService(link.callee, search)) return true;
  if (isSuspicious(link.lead)) return isPointedAt(link.lead, search);
  return link.lead.isKnown && (pointsTo(link) || isOnlyCallee(link)) && showsFault(link.caller, search);
}

/** The probe of a proxy fails, only this callee can have given the answer, and its own errors began then and keep coming. */
function passesOnErrorsOf(link: Link, search: Search): boolean {
  const { caller, callee } = link;
  const { errorMs, troubleMs = 0, causeSeenMs = 0, isPartial } = callee.signs;
  if (errorMs === undefined || isPartial || !showsFault(callee, search)) return false;
  const beganMs = Math.max(errorMs, troubleMs);
  const fitsOnset = beganMs - search.agoMs <= TOLERATED_MS && search.agoMs - beganMs <= READ_LATE_MS;
  const isOnly = isUpstream(link) && isOnlyUpstream(link, search) && !caller.callsOutside;
  return fitsOnset && beganMs > causeSeenMs && isOnly && passesErrorsOn(caller, search);
}

/** Its errors come from a database, an outside service or its host, so they do not show that the program itself is at fault. */
function missesService({ leads, cause, suspectsOutside }: Witness, search: Search): boolean {
  if (suspectsOutside || (cause?.confidence === 'confirmed' && cause.location === 'host')) return true;
  return leads.some((lead) => {
    const used = search.heard.find(({ place }) => place.subject === lead.subject);
    if (used === undefined || !endsChain(used)) return false;
    if (search.path.includes(used) && isTroubled(used, search)) return true;
    return (isSuspicious(lead) && used.signs.state !== 'passing') || (used.signs.upMs ?? RECONNECT_MS) < RECONNECT_MS;
  });
}

const isOnlyUpstream = ({ caller, callee }: Link, { places }: Search): boolean =>
  caller.leads.every(
    (lead) =>
      !lead.isKnown || places.some(({ subject, component }) => subject === lead.subject && component === callee.place.component),
  );

/** Returns the next link: that of the traced path, or else one to a callee that shows nothing itself. */
function linkFrom(caller: Witness, before: readonly Link[], search: Search): Link | undefined {
  if (hasDoneWithout(caller)) return undefined;
  const { path, heard } = search;
  const links = caller.leads.flatMap((lead) => {
    const callee = heard.find(({ place }) => place.subject === lead.subject);
    return callee === undefined || before.some((each) => each.caller === callee) ? [] : { caller, lead, callee };
  });
  const traced = path.includes(caller) ? links.find(({ callee }) => callee === path[path.indexOf(caller) + 1]) : undefined;
  const leadsToTrouble = ({ callee }: Link): boolean => path.slice(path.indexOf(callee)).some((each) => isTroubled(each, search));
  if (traced !== undefined && (leadsToTrouble(traced) || isFirm(traced, search))) return traced;
  if (caller.suspectsOutside || caller.cause?.name === 'dns-failure') return undefined;
  const pointed = caller.signs.ownCause === undefined ? links.find(({ lead }) => isPointedAt(lead, search)) : undefined;
  if (pointed !== undefined) return pointed;
  return passesErrorsOn(caller, search) ? links.find(isUpstream) : links.find((each) => givesBadAnswers(each, search));
}

/**
 * The callee shows nothing, but its change or its clock is blamed for the caller's error, so a new process would get the same answers.
 * A caller that has lost its lasting connections gets no answers, and may need a restart to connect again.
 */
function givesBadAnswers({ caller, lead, callee }: Link, { cause }: Search): boolean {
  const isSkew = cause?.name === 'clock-skew' && isSkewed(callee.signs.clockOffsetMs);
  if (!isSkew && cause?.change?.component !== callee.place.component) return false;
  const hasError = caller.cause !== undefined && caller.cause.location !== 'dependency' && caller.signs.ownCause !== 'shows';
  return hasError && lead.isKnown && !isSuspicious(lead) && (lead.connections > 0 || lead.usualConnections === 0);
}

const isUpstream = ({ lead, callee }: Link): boolean => lead.isKnown && !endsChain(callee);

/** A proxy fails only for the paths of the callee that fails, so this says nothing about it. */
function hasDoneWithout({ signs: { state, isProxy, errorMs = 0, troubleMs }, cause }: Witness): boolean {
  if (isProxy || state !== 'failing' || troubleMs === undefined) return false;
  return cause?.location === 'dependency' && cause.confidence !== 'confirmed' && errorMs - troubleMs > DONE_WITHOUT_MS;
}

/**
 * A proxy logs each error of its own, and passes on those of its upstreams without a word. The body of its answer is theirs too,
 * and so is an error that it has copied into its log.
 */
function passesErrorsOn(caller: Witness, search: Search): boolean {
  const { signs, cause } = caller;
  const isInBody = cause?.evidence[0]?.source === 'probe' && cause.location !== 'dependency';
  const isOfUpstream = isInBody || cause?.code === 'cause.relayed' || !showsFault(caller, search);
  return signs.isProxy === true && signs.state === 'failing' && !signs.isWaiting && isOfUpstream;
}

function isImplicated(link: Link, { cause, consumer }: Search): boolean {
  const { caller, callee } = link;
  const { component } = caller.place;
  const isDeployed = cause?.change?.kind === 'deploy' && cause.change.component === component;
  if (isDeployed || hasLeft(link)) return true;
  // A proxy has no credentials, and its connections are those of its clients.
  if (caller.signs.isProxy) return false;
  const isRefused =
    (caller.cause?.name === 'credentials-rejected' && caller.cause.location !== 'dependency') ||
    (callee.cause?.name === 'credentials-rejected' && callee.cause.code === 'cause.refuses-callers');
  return isRefused || (consumer === component && HELD_BY_CLIENT.has(cause?.name ?? ''));
}

/** The callee listens elsewhere now. No caller on another host can follow it to the loopback. */
function hasLeft({ caller, lead, callee }: Link): boolean {
  const { address } = lead;
  const { listensAt = [], isLoopbackOnly } = callee.signs;
  if (address === undefined || !isSuspicious(lead) || listensAt.length === 0) return false;
  if (listenersFor(address).some((each) => listensAt.includes(each))) return false;
  return !isLoopbackOnly || caller.place.host === callee.place.host;
}

function describeLast(links: readonly Link[], search: Search): LastProgram | undefined {
  const found = links.at(-1);
  if (found === undefined) return undefined;
  const link = withUntriedInstance(found, search);
  const { place, takesTrial = false } = link.callee;
  const state = stateOf(link, search);
  // A doubt about the far end is no reason to restart a program sooner that is further in front.
  const isBeyond = links.length > 1 && state === 'unproven' && givesBadAnswers(found, search);
  return {
    subject: place.subject,
    component: place.component,
    link: (isBeyond ? links.slice(0, -1) : links).every((each) => isFirm(each, search)) ? 'firm' : 'weak',
    state,
    ...(isWhollyStopped(place, search.places) && { isWhollyStopped: true }),
    // A caller that was never seen well may simply be declared wrongly.
    takesTrial: takesTrial && links[0]!.caller.signs.troubleMs !== undefined,
  };
}

/** The instances of a callee get their trials one after the other. */
function withUntriedInstance(link: Link, search: Search): Link {
  const { caller, callee } = link;
  if (callee.takesTrial || callee.signs.state === 'failing') return link;
  const others = caller.leads.flatMap((lead) => {
    const other = search.heard.find(({ place }) => place.subject === lead.subject);
    const isUntried = other?.takesTrial === true && other.place.component === callee.place.component;
    return isUntried && isPointedAt(lead, search) ? { caller, lead, callee: other } : [];
  });
  return others[0] ?? link;
}

function stateOf(link: Link, search: Search): LastProgram['state'] {
  const { caller, lead, callee } = link;
  if (callee.place.isStopped) return 'stopped';
  if (callee.signs.state === 'failing') return 'failing';
  if (isTroubled(callee, search) && lead.sign !== 'lost') return 'erring';
  if (lead.sign === 'refused' && callee.signs.listensAt?.length === 0) return 'erring';
  if (lead.sign === 'lost' || lead.sign === 'refused') return 'unproven';
  // A proxy tries again with each request, so it cannot be repeating an old error.
  if (isPointedAt(lead, search)) return caller.signs.isProxy || lead.sign === 'waiting' ? 'erring' : 'named';
  if (!passesErrorsOn(caller, search)) return givesBadAnswers(link, search) ? 'unproven' : 'named';
  return isOnlyUpstream(link, search) ? 'erring' : 'unproven';
}
