// Decides which conditions deserve a page, and when. The aim is one open page for each cause: a page names the conditions that it speaks
// for, and covers whatever they cause. Pure.
import type { Millis } from '@reknit/base';
import { means } from '@reknit/base/codes';
import { calleesOf } from '../conditions/changes.js';
import {
  type ConditionKind,
  causeChain,
  conditionId,
  type HealthCondition,
  isOfMachine,
  type MachineKind,
  problemsAmong,
  reasonIn,
} from '../conditions/condition.js';
import type { Alarm } from '../conditions/evidence.js';
import { failsWith, TOGETHER_MS } from '../conditions/joint-outages.js';
import { brokenBy, graceOfMachine } from './machine-pages.js';

/** Finding an outage takes up to 7 s, and its page is promised within 20 s. Most restarts are over sooner. */
const OUTAGE_GRACE_MS: Millis = 10_000;

/** How long any other condition must last. Repairs, reboots and moves get the time that they usually need. */
const GRACE_MS: Readonly<Record<Exclude<ConditionKind, MachineKind>, Millis>> = {
  host: 60_000,
  certificates: 60_000,
  proxy: 60_000,
  agent: 300_000,
  component: 300_000,
  member: 300_000,
  store: 300_000,
  keyspace: 300_000,
  backup: 300_000,
  revision: 300_000,
  schedule: 300_000,
};

/** Nothing repairs a timer or its job, so this only waits for whoever is just editing or restarting one. */
const BACKGROUND_GRACE_MS: Millis = 30_000;

/** The outcome of a run is final. This only lets an agent that has just started hear whether another host has paged it. */
const RUN_GRACE_MS: Millis = 3000;

/** The backup of a database has tried several times by then. That of the store opens incidents of its own. */
const BACKUP_PROBLEM_GRACE_MS: Millis = 45_000;

/** A host that hears no other for longer than this may be the last one that runs. */
const RELAPSE_MS_MAX: Millis = 60_000;

/** When a cause is over, its effects get this time to end too. */
export const AFTER_CAUSE_MS: Millis = 10_000;
/** Only its next clients show that a caller has recovered, and it may first have to work off those that have waited. */
const CALLER_RECOVERS_MS: Millis = 120_000;
/** A condition is over once it has stayed away this long, so that one that flaps is paged once. */
export const SETTLED_MS: Millis = 5000;

interface Episode {
  readonly since: Millis;
  readonly lastSeenAt: Millis;
  /** The last time at which a page covered it. */
  readonly coveredAt: Millis;
  /** The time of a failure that a page has told, on the clock of the conditions. Its callers may be found failing only later. */
  readonly told?: { readonly from: number; readonly to: number };
}

/** An outage is an episode of its own, beside that of the condition that has become one. */
export type Episodes = ReadonlyMap<string, Episode>;

/** Clients fail now, so the page does not wait for the usual grace period. */
export const isUrgent = ({ outage, refusesWrites, failsClients }: HealthCondition): boolean =>
  (outage ?? refusesWrites ?? failsClients) === true;
const isPressing = (condition: HealthCondition): boolean => isUrgent(condition) || condition.keepsCrashing === true;
/** A path still looks closed for a moment after an outage, so it does not continue that episode. */
const outageKey = ({ id, failsClients, refusesWrites }: HealthCondition): string =>
  `${id} ${failsClients && !refusesWrites ? 'clients' : 'outage'}`;
/** A host that keeps dropping out may stay away, which is news. That loss is timed by itself. */
const isLossInSeries = ({ kind, state, unsteady }: HealthCondition): boolean =>
  kind === 'host' && state === 'down' && unsteady !== undefined;
const lastingKey = (condition: HealthCondition): string => (isLossInSeries(condition) ? `${condition.id} lost` : condition.id);
const toldKey = (id: string): string => `${id} told`;
export const episodeOf = (episodes: Episodes, condition: HealthCondition): Episode | undefined =>
  episodes.get(isUrgent(condition) ? outageKey(condition) : lastingKey(condition));
export const isPageable = ({ state, expected }: HealthCondition): boolean => state !== 'ok' && expected !== true;

export interface Situation {
  readonly now: Millis;
  readonly conditions: readonly HealthCondition[];
  /** The pages that are open. */
  readonly alarms: readonly Alarm[];
  /** This host's own condition, if others can page for it. While it drops out, it could not agree on one page with them. */
  readonly leftToOthers?: string | undefined;
  /** It replaces the grace periods. */
  readonly isDue?: (condition: HealthCondition) => boolean;
}

/**
 * Returns the episodes after this look at the conditions.
 * @param fresh the pages that were not open at the last look. They cover all that they name, even if their cause has just ended.
 */
export function followEpisodes(before: Episodes, { now, conditions, alarms }: Situation, fresh: readonly Alarm[]): Episodes {
  const after = new Map(
    [...before].filter(([, { lastSeenAt, told }]) => now - lastSeenAt < (told === undefined ? SETTLED_MS : CALLER_RECOVERS_MS)),
  );
  for (const condition of conditions.filter(isPageable)) {
    const isNamed = fresh.some((alarm) => alarm.conditions.includes(condition.id) && (alarm.isOutage || !condition.outage));
    const isCovered = isNamed || alarms.some((alarm) => covers(alarm, condition, conditions));
    for (const key of [condition.id, isUrgent(condition) ? outageKey(condition) : lastingKey(condition)]) {
      const { since = now, coveredAt = Number.NEGATIVE_INFINITY } = after.get(key) ?? {};
      after.set(key, { since, lastSeenAt: now, coveredAt: isCovered ? now : coveredAt });
    }
    // The root may be a stop on request, which only the page of a caller tells.
    if (isCovered) for (const each of causeChain(condition, conditions)) noteTold(after, each, now);
  }
  return after;
}

function noteTold(episodes: Map<string, Episode>, { id, kind, since, evidenceAt: to }: HealthCondition, now: Millis): void {
  if (kind !== 'component' || since === undefined || to === null) return;
  // Its restart begins another state, but no other failure.
  const earlier = episodes.get(toldKey(id));
  const from = earlier?.told && now - earlier.lastSeenAt < SETTLED_MS ? Math.min(since, earlier.told.from) : since;
  episodes.set(toldKey(id), { since: now, lastSeenAt: now, coveredAt: now, told: { from, to } });
}

/** An outage needs a page that says so. A component is covered through its present cause only, because it may have failed anew. */
export function covers(alarm: Alarm, condition: HealthCondition, all: readonly HealthCondition[]): boolean {
  if (condition.outage === true && !alarm.isOutage && !isOtherLink(alarm, condition, all)) return false;
  if (isLossInSeries(condition) && alarm.alertCode === 'host.unsteady-now') return false;
  const [, ...causes] = causeChain(condition, all);
  if (alarm.conditions[0] === condition.id) return true;
  if (condition.kind !== 'component' && alarm.conditions.includes(condition.id)) return true;
  if (brokenBy(condition, all).some((each) => alarm.conditions.includes(each.id) || covers(alarm, each, all))) return true;
  // The warning about a disk has told why a service is degraded, as long as its clients are served.
  if (!isPressing(condition) && all.some(({ id, breaks }) => id === alarm.conditions[0] && breaks?.includes(condition.id)))
    return true;
  // A dependency that still serves is covered while it explains what the page is about.
  const isBlamed = all.some(
    ({ id, causedBy, rootCause }) => causedBy === condition.id && rootCause && alarm.conditions.includes(id),
  );
  if (isBlamed && !isUrgent(condition) && alarm.conditions.includes(condition.id)) return true;
  if (sharesRoot(alarm, condition, all)) return true;
  const isLostStore = condition.kind === 'store' && condition.outage === true;
  return !isLostStore && causes.some(({ id }) => alarm.conditions.includes(id));
}

/** The links of one chain fail different shares of their clients, and the page about any of them is critical already. */
const isOtherLink = (
  { conditions: [lead] }: Alarm,
  { id, failsClients }: HealthCondition,
  all: readonly HealthCondition[],
): boolean => failsClients === true && lead !== id && all.some((each) => each.id === lead && each.failsClients);

/** The failure that the page is about was traced to this condition, or to its cause. */
function sharesRoot(alarm: Alarm, condition: HealthCondition, all: readonly HealthCondition[]): boolean {
  const lead = all.find(({ id }) => id === alarm.conditions[0]);
  if (lead?.rootCause?.sharedKey === causeOf(condition, all)) return true;
  // The watch finds a failed mount a moment after the unit that needs it.
  if (lead?.rootCause?.name === 'bound-service' && lead.causedBy === condition.id) return true;
  if (condition.closedLinks?.every((link) => lead?.closedLinks?.includes(link))) return true;
  // The lost host that has taken the store's majority may have had its own page before, and is then not named in this one.
  if (lead?.kind === 'store' && lead.outage && condition.kind === 'component' && causeOf(lead, all) === causeOf(condition, all))
    return true;
  if (lead && outsideServiceOf(lead) !== undefined) return causeOf(lead, all) === causeOf(condition, all);
  // The links of one chain are found down one after another, and their findings differ for a while. A database pages for itself.
  const isOneChain =
    lead && condition.roles === undefined && (failsWith(lead, condition, all) || failsWith(condition, lead, all));
  if (isOneChain && causeOf(lead, all) === causeOf(condition, all)) return true;
  if (lead?.rootCause?.chain === undefined || lead.causedBy === undefined || condition.kind !== 'component') return false;
  return lead.rootCause.name === condition.rootCause?.name && causeOf(lead, all) === causeOf(condition, all);
}

/** Returns the conditions of each page that is due. The first one leads: the page is about it, and ends with it. */
export function duePages(episodes: Episodes, situation: Situation): readonly (readonly HealthCondition[])[] {
  const { now, conditions, alarms } = situation;
  const open = problemsAmong(conditions)
    .filter((condition) => isPageable(condition) && !isLeftToOutage(condition, episodes, conditions))
    .filter((condition) => !alarms.some((alarm) => covers(alarm, condition, conditions)));
  const isDue = (condition: HealthCondition): boolean =>
    (hasLasted(episodes.get(lastingKey(condition)), graceOf(condition), now) ||
      (isUrgent(condition) && hasLasted(episodes.get(outageKey(condition)), OUTAGE_GRACE_MS, now))) &&
    !mayBeRecovering(condition, episodes, situation);
  const causes = new Set(
    open
      .filter((each) => (situation.isDue ?? isDue)(each) && !isLeftToOthers(each, episodes, situation))
      .map((condition) => causeOf(condition, conditions)),
  );
  return [...causes].map((cause) => {
    const group = open.filter((condition) => causeOf(condition, conditions) === cause);
    // A store that still serves is left out, so that its loss is news later.
    const named = group.filter(({ kind, outage }) => kind !== 'store' || outage === true);
    const lostStore = named.filter(({ kind }) => kind === 'store');
    const members = lostStore.length === 0 ? [] : open.filter(({ kind }) => kind === 'member');
    return named.length === 0 ? group : [...new Set([...lostStore, ...named, ...members])];
  });
}

/** The page of what it has broken is on its way. A kill is an event, so it needs no page once one has told of it. */
function isLeftToOutage(condition: HealthCondition, episodes: Episodes, all: readonly HealthCondition[]): boolean {
  if (condition.kind === 'memory' && Number.isFinite(episodes.get(condition.id)?.coveredAt)) return true;
  return brokenBy(condition, all).some((each) => isPageable(each) && isPressing(each));
}

/** The other hosts page for this one if it keeps dropping out. That speaks for what it sees whenever it is cut off again. */
function isLeftToOthers(condition: HealthCondition, episodes: Episodes, situation: Situation): boolean {
  const { now, conditions, alarms, leftToOthers: own } = situation;
  if (conditions.find(({ id }) => id === own)?.unsteady === undefined) return false;
  if (condition.failsClients && causeChain(condition, conditions).some(({ id }) => id === own)) return true;
  const isCutOff = conditions.every(({ kind, id, state }) => kind !== 'host' || id === own || state === 'down');
  const isPaged = alarms.some((alarm) => alarm.conditions.includes(own!));
  const since = episodes.get(conditions.find(({ kind, id }) => kind === 'host' && id !== own)?.id ?? '')?.since ?? now;
  return isCutOff && isPaged && now - since < RELAPSE_MS_MAX && causeOf(condition, conditions) === 'host';
}

function graceOf(condition: HealthCondition): Millis {
  const { kind, name, backup, keepsCrashing, roles, isBackground } = condition;
  if (kind === 'disk' || kind === 'tls' || kind === 'memory') return graceOfMachine(condition);
  // Each write that the primary takes meanwhile makes the choice between the copies dearer.
  if (roles?.some(({ isKept }) => isKept)) return OUTAGE_GRACE_MS;
  if (keepsCrashing) return 0;
  if (kind === 'schedule' && condition.state === 'degraded') return RUN_GRACE_MS;
  // An installation may enable a service minutes before it starts it.
  if (isBackground && !means(reasonIn(condition), 'owner.never-started')) return BACKGROUND_GRACE_MS;
  // A fall-back does not end by itself.
  if (kind === 'revision' && name !== 'fleet') return 0;
  return backup?.problem ? BACKUP_PROBLEM_GRACE_MS : GRACE_MS[kind];
}

/** True for a caller whose failure belongs to a page of a short while ago: that covered it, or told of a callee that failed with it. */
function mayBeRecovering(condition: HealthCondition, episodes: Episodes, { now, conditions }: Situation): boolean {
  const { name, since, failsClients, calls, keepsCrashing } = condition;
  if (!failsClients || calls === undefined || keepsCrashing || !means(reasonIn(condition), 'instance.fails-clients'))
    return false;
  if (now - (episodeOf(episodes, condition)?.coveredAt ?? Number.NEGATIVE_INFINITY) < CALLER_RECOVERS_MS) return true;
  return calleesOf(name, conditions).some((callee) => {
    const { told, lastSeenAt = now } = episodes.get(toldKey(conditionId('component', callee))) ?? {};
    // While the callee's page is open, a caller that it does not cover has a cause of its own.
    if (told === undefined || since === undefined || lastSeenAt === now) return false;
    return since >= told.from - TOGETHER_MS && since <= told.to + AFTER_CAUSE_MS;
  });
}

const hasLasted = (episode: Episode | undefined, graceMs: Millis, now: Millis): boolean =>
  episode !== undefined && now - episode.since >= graceMs && now - episode.coveredAt >= AFTER_CAUSE_MS;

/** Components that fail on one service outside the fleet have one cause. A variable's name may stand for another address in each. */
function outsideServiceOf({ rootCause }: HealthCondition): string | undefined {
  const { confidence, blamed, name } = rootCause ?? {};
  return confidence === 'confirmed' && blamed?.kind === 'address' && /^[\w.:[\]-]+$/.test(blamed.name)
    ? `${name} ${blamed.name}`
    : undefined;
}

/** Hosts that are lost together have one cause, such as a cut. So have certificates, proxies or agents that fail together. */
function causeOf(condition: HealthCondition, all: readonly HealthCondition[]): string {
  const root = causeChain(condition, all).at(-1) ?? condition;
  if (['host', 'certificates', 'proxy', 'agent'].includes(root.kind)) return root.kind;
  if (isOfMachine(root) || root.code === 'schedule.missed') return `${root.kind} ${root.code}`;
  if (root.closedLinks !== undefined) return root.closedLinks.join();
  // The cause in a dependency that passes its probes is known only to its callers.
  const found = root.rootCause ?? all.find(({ causedBy, rootCause }) => causedBy === root.id && rootCause?.chain)?.rootCause;
  return found?.sharedKey ?? outsideServiceOf(root) ?? root.id;
}

/** Whether it has lasted as long as an outage must before it is paged. */
export const isLasting = (condition: HealthCondition, episodes: Episodes, now: Millis): boolean =>
  isPageable(condition) && now - (episodeOf(episodes, condition)?.since ?? now) >= OUTAGE_GRACE_MS;

/** Returns the other components that a page about this one speaks for. */
export function effectsOf(own: HealthCondition | undefined, all: readonly HealthCondition[]): readonly HealthCondition[] {
  if (own?.kind !== 'component') return [];
  const isAlike = (each: HealthCondition): boolean =>
    own.rootCause !== undefined && isPageable(each) && each.id !== own.causedBy && causeOf(each, all) === causeOf(own, all);
  return all.filter((each) => each !== own && each.kind === 'component' && (each.causedBy === own.id || isAlike(each)));
}

/**
 * Whether what a page reported is gone at this moment.
 * @param isComplete all hosts report, so a condition that is absent is no longer declared
 */
export function isCleared(alarm: Alarm, conditions: readonly HealthCondition[], isComplete: boolean): boolean {
  const lead = conditions.find(({ id }) => id === alarm.conditions[0]);
  if (lead === undefined) return isComplete;
  // A relapse continues the page. One about an outage or a plan must not go on for long once that is over.
  if (lead.unsteady === 'now' || (lead.unsteady === 'lately' && !alarm.isOutage && alarm.subject === lead.id)) return false;
  if (conditions.some((each) => alarm.conditions.includes(each.id) && failsInside(each, lead))) return false;
  // An outage is over once clients are served, even if something is still missing.
  return lead.state === 'ok' || (alarm.isOutage && lead.state === 'degraded' && !isUrgent(lead));
}

/** A restart makes a program look well for a while, but its caller is still down for an error in it. */
const failsInside = ({ outage, causedBy, rootCause }: HealthCondition, callee: HealthCondition): boolean =>
  outage === true &&
  causedBy === callee.id &&
  callee.roles === undefined &&
  rootCause?.chain !== undefined &&
  rootCause.name !== 'dependency-down';
