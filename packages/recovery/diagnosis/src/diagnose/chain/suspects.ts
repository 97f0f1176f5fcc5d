// Decides which recent change, if any, has brought a failure about. A change must fit in time, lie near the failure, and be able to
// cause what was found. Time alone counts only if the program has not been well since. Otherwise the evidence must point at the change,
// because something has nearly always been changed lately.
import type { Millis } from '@reknit/base';
import type { RootCause } from '@reknit/model';
import { PROMPT_MS, type RecentChange, SETTLING_MS, SUSPECTED_MS } from '@reknit/model';
import type { CauseEntry } from '../causes/cause-entry.js';
import { CAUSES } from '../causes/find-root-cause.js';
import { isSpecific, type Witness } from './links.js';
import type { Lead } from './testimony.js';

/** A probe that was under way at a change may still pass. */
const OVERLAP_MS: Millis = 500;
/** Most programs are ready within this time. */
const WARM_UP_MS: Millis = 15_000;
/** A program that is well for longer than this between two failures has recovered. */
const SOON_MS: Millis = 60_000;
/** The agent reads a log this often. */
const READING_MS: Millis = 5000;
/** A failure that a restart has not cured shows in the log again within two readings. */
const CURED_MS: Millis = 2 * READING_MS;
const CODE = /^(?:cwd|command)$|^\/.*\.(?:[cm]?js|ts|py|rb|pl|php|lua|sh|jar|class)$/;

/** From the nearest to the farthest. A `user` calls the failing program or one of its callees. */
const RELATIONS = ['own', 'callee', 'user', 'job'] as const;
type Relation = (typeof RELATIONS)[number];
const JOB_FIRST: readonly Relation[] = ['job', 'own', 'callee', 'user'];

export interface Scene {
  /** From the symptom to the root. */
  readonly path: readonly Witness[];
  /** The one that shows the cause. */
  readonly failing: Witness;
  readonly cause: RootCause | undefined;
  /** All who have testified, and the neighbours that were asked for their changes. */
  readonly heard: readonly Witness[];
  /** The component that holds the lock, or most of the connections. */
  readonly consumer: string | undefined;
  readonly agoMs: Millis;
  /** An examination at the root ran out of time, and may have missed the real cause. */
  readonly isPartial: boolean;
}

export interface Suspect {
  readonly witness: Witness;
  readonly change: RecentChange;
  readonly relation: Relation;
  /** For how long the symptom's probes went on passing after it. */
  readonly survivedMs: Millis;
  /** The cause speaks of the setting or the variable that was changed. Any error has a frame in the code, so that says nothing. */
  readonly isNamed: boolean;
}

/** The file was written under a running process, which may never have read it. */
const mayBeUnread = ({ kind, writtenAt }: RecentChange): boolean => kind === 'edit' && writtenAt === undefined;

const isAbrupt = ({ survivedMs }: Suspect): boolean => survivedMs <= OVERLAP_MS;

const OF_DATA = /sql|\bERROR: {2}|constraint|\b(?:column|table|relation|view|rows?|operator does not exist)\b/i;

/** A job changes data. It runs at every release, so its time says little about a failure of another kind. */
const isAboutData = (cause: RootCause | undefined): boolean =>
  cause?.name === 'schema-mismatch' ||
  cause?.name === 'database-lock' ||
  cause?.evidence.some(({ source, text }) => source === 'log' && OF_DATA.test(text)) === true;

/** Returns the likeliest first. */
export function suspectsIn(scene: Scene): readonly Suspect[] {
  const weightOf = (each: Suspect): number =>
    4 * Number(each.witness.place.component === scene.consumer) + 2 * Number(isAbrupt(each)) + Number(each.isNamed);
  const order = isAboutData(scene.cause) ? JOB_FIRST : RELATIONS;
  const distanceOf = (each: Suspect): number => (isAbrupt(each) ? order.indexOf(each.relation) : each.survivedMs);
  return scene.heard
    .flatMap((witness) => changesOf(witness, scene))
    .filter((each) => canExplain(each, scene) || overrules(each, scene))
    .sort((a, b) => weightOf(b) - weightOf(a) || distanceOf(a) - distanceOf(b) || b.change.from - a.change.from);
}

function changesOf(witness: Witness, scene: Scene): readonly Suspect[] {
  const { path, cause, agoMs } = scene;
  const { timeline } = path[0]!;
  const relation = relationOf(witness, scene);
  if (timeline === undefined || relation === undefined) return [];
  const onset = timeline.now - agoMs;
  const { wellUntil = onset, probeEveryMs = 0, failedAt = timeline.now } = timeline;
  // A program may be well for a moment after each restart. What an operator tries meanwhile is not the cause.
  const lastWell = wellUntil - onset > SOON_MS ? onset : wellUntil;
  const told = [cause?.summary, ...(cause?.evidence ?? []).flatMap(({ source, text }) => (source === 'history' ? [] : text))];
  const words = new Set(told.join(' ').split(/[^\w.-]+/));
  const hasOwnFault = witness.signs.state === 'failing' && (witness.cause !== undefined || cause?.name === 'instance-differs');
  return (witness.timeline?.changes ?? []).flatMap((change) => {
    const { kind, what, from, until = Number.POSITIVE_INFINITY } = change;
    // A rollout ends a start that never gets ready, but after an edit nothing does.
    const isStuck = (kind === 'edit' || kind === 'container') && change.until === undefined && failedAt >= from + WARM_UP_MS;
    const isSettled = kind === 'job' || hasOwnFault || isStuck || failedAt >= until + SETTLING_MS;
    // The restart that was to repair the failure is often the first to read a file.
    const isTooLate = from > (change.writtenAt === undefined ? lastWell : Math.min(lastWell, onset)) + probeEveryMs + SETTLING_MS;
    if (kind === 'restart' || !isSettled || isTooLate || lastWell - until > SUSPECTED_MS) return [];
    const isNamed = what.some(
      (name) => /^env\.|^\//.test(name) && !CODE.test(name) && words.has(name.replace(/^env\.|^.*\//, '')),
    );
    return { witness, change, relation, isNamed, survivedMs: Math.max(0, lastWell - until) };
  });
}

/** A brief call is never seen as a connection, so the address in a new error counts too. */
const isCalled = ({ isKnown, wasAway, sign }: Lead): boolean => isKnown || wasAway === true || sign === 'named';

function calleesOf({ place, leads }: Witness, heard: readonly Witness[]): readonly string[] {
  const reached = heard.filter((each) => leads.some((lead) => isCalled(lead) && lead.subject === each.place.subject));
  const optional = reached.filter((each) =>
    leads.some(({ subject, sign }) => sign === 'tolerated' && subject === each.place.subject),
  );
  return [...place.calls, ...reached.map((each) => each.place.component)].filter((name) =>
    optional.every((each) => each.place.component !== name),
  );
}

/** Returns its component, and all that this calls directly or through others. */
export function reachOf(failing: Witness, heard: readonly Witness[]): ReadonlySet<string> {
  const reach = new Set([failing.place.component]);
  for (const name of reach)
    for (const each of heard.filter(({ place }) => place.component === name))
      for (const callee of calleesOf(each, heard)) reach.add(callee);
  return reach;
}

function relationOf(witness: Witness, { path, failing, cause, heard, consumer }: Scene): Relation | undefined {
  const { subject, component, job } = witness.place;
  // The run of a job that has failed is the failure itself, and not a change before it.
  if (component === failing.place.component) return subject === failing.place.subject && job === undefined ? 'own' : undefined;
  const [reach, callees] = [reachOf(failing, heard), calleesOf(witness, heard)];
  const isUser = component === consumer || path.includes(witness) || callees.some((name) => reach.has(name));
  if (job === undefined) return reach.has(component) ? 'callee' : isUser ? 'user' : undefined;
  // The database of a migration may be a file, or a server that Reknit does not supervise.
  const mayMigrate = cause?.name === 'schema-mismatch' && callees.length + witness.leads.length === 0;
  return isUser || mayMigrate || path.some(({ place }) => place.calls.includes(component)) ? 'job' : undefined;
}

/** These say no more than that something fails. */
const SYMPTOMS: ReadonlySet<string | undefined> = new Set([
  'cause.chain.failing',
  'cause.chain.slow',
  'cause.dependency-down.errors',
  'cause.dependency-down.drops',
]);

function ruleFor(cause: RootCause | undefined): CauseEntry['afterChange'] {
  if (cause === undefined || (SYMPTOMS.has(cause.code) && cause.blamed?.kind !== 'address')) return 'any';
  return CAUSES.find(({ name }) => name === cause.name)?.afterChange;
}

export const mayFollowChange = (cause: RootCause | undefined): boolean => ruleFor(cause) !== undefined;

function canExplain(suspect: Suspect, scene: Scene): boolean {
  const { witness, relation, isNamed } = suspect;
  if (!mayFollowChange(scene.cause) || scene.failing.absence !== undefined) return false;
  if (isNamed && relation === 'own') return true;
  // A program on the path may only pass on the load of its own clients. Any other needs a while to use a server up.
  if (witness.place.component === scene.consumer)
    return suspect.survivedMs <= (scene.path.includes(witness) ? PROMPT_MS : WARM_UP_MS) || hasComeBack(suspect, scene);
  if (scene.isPartial && !isSpecific(scene.cause)) return false;
  return isAbrupt(suspect) ? explainsAtOnce(suspect, scene) : explainsLater(suspect, scene);
}

function explainsAtOnce({ witness, change, relation }: Suspect, { cause, consumer, path }: Scene): boolean {
  const rule = ruleFor(cause);
  // A lock ends with the session that holds it.
  if (cause?.name === 'database-lock') return consumer === undefined && change.kind === 'job' && change.until === undefined;
  if (rule === 'any') return true;
  if (relation === 'own') return !mayBeUnread(change) || cause?.location === 'deployment' || cause?.confidence !== 'confirmed';
  if (rule === 'load') return consumer === undefined || relation !== 'user';
  if (rule === 'own') return false;
  if (relation === 'job') return cause?.location === 'deployment';
  if (relation === 'user') return path.includes(witness) && cause?.code === 'cause.refuses-callers';
  return path.includes(witness) || cause?.name === 'credentials-rejected';
}

/** These belong to what was deployed, and do not come about while it runs. A rare request may be the first to meet them. */
const BUILT_IN: ReadonlySet<string | undefined> = new Set(['missing-variable', 'wrong-runtime', 'instance-differs']);

const OF_LIMITS: ReadonlySet<string | undefined> = new Set(['out-of-memory', 'descriptors-exhausted', 'threads-exhausted']);

const isBuiltIn = ({ what }: RecentChange, cause: RootCause | undefined): boolean =>
  BUILT_IN.has(cause?.name) || (OF_LIMITS.has(cause?.name) && what.includes('limits'));

/** The symptom's probes have passed with this change, so it is blamed only for what takes time or a rare request to show. */
function explainsLater(suspect: Suspect, scene: Scene): boolean {
  const { witness, change, relation, survivedMs } = suspect;
  const { cause, consumer, isPartial, path } = scene;
  const rule = ruleFor(cause);
  const isLoaded = relation === 'own' && !mayBeUnread(change);
  if (cause?.name === 'schema-mismatch') return relation === 'job';
  if (relation === 'job' && !isAboutData(cause)) return false;
  // A program may pass a probe or two before it first logs in with what it has read at its start.
  if (cause?.name === 'credentials-rejected') return isLoaded && change.kind === 'edit' && survivedMs <= WARM_UP_MS;
  const isPrompt = survivedMs <= PROMPT_MS || errsSince(change, scene);
  if (rule === 'own' || cause?.name === 'pool-exhausted') {
    const isShown = isPrompt || isBuiltIn(change, cause) || hasComeBack(suspect, scene);
    return isLoaded && consumer === undefined && isShown;
  }
  if (rule !== 'any' || isPartial) return false;
  // Clients would have met an error of the change long ago.
  if (change.isProven && relation === 'own') return false;
  if (isPrompt) return !(relation === 'user' && path.includes(witness));
  return isLoaded && cause?.code === 'cause.new-error' && hasComeBack(suspect, scene);
}

/** The error began with the change, although the probes took longer to fail. */
function errsSince({ from, until = from }: RecentChange, { failing, path }: Scene): boolean {
  const { errorMs } = failing.signs;
  const readAt = (failing.timeline ?? path[0]!.timeline!).now - (errorMs ?? 0);
  return errorMs !== undefined && readAt >= from && readAt <= until + READING_MS;
}

/**
 * New code has failed, was cured by a restart, and has failed again. If instead the same code no longer gets well, something else
 * has changed since, such as its data.
 */
function hasComeBack({ change: { what, from }, witness }: Suspect, { path }: Scene): boolean {
  const { wellUntil = Number.POSITIVE_INFINITY } = path[0]?.timeline ?? {};
  // A shallow probe passes after each start, so a restart has cured only if the symptom stayed away. Without a probe, the time
  // at which a program was last well may date from an earlier process.
  const hasCured = (at: number): boolean => wellUntil - at >= CURED_MS || (witness === path[0] && wellUntil < at);
  const [, ...restarts] = (witness.timeline?.goodStarts ?? []).filter((at) => at >= from);
  return what.some((name) => CODE.test(name)) && restarts.some(hasCured);
}

/** A program uses these words for its own settings and files, but also for an answer that it does not understand. */
const AMBIGUOUS: ReadonlySet<string | undefined> = new Set(['bad-configuration', 'corrupt-data', 'missing-variable']);

/** True if the change takes the place of the cause: that is a mere symptom, or rests on a word in a log. */
export function overrules(suspect: Suspect, scene: Scene): boolean {
  const { cause, failing } = scene;
  if (cause === undefined || SYMPTOMS.has(cause.code)) return canExplain(suspect, scene);
  if (!isAbrupt(suspect) || suspect.relation === 'own' || cause.confidence === 'confirmed') return false;
  // The callee was down for its deploy, and serves again.
  if (cause.code === 'cause.dependency-down' || cause.code === 'cause.dependency-down.unreachable')
    return suspect.relation === 'callee' && suspect.witness.signs.state === 'passing' && cause.blamed?.kind !== 'address';
  return failing.signs.ownCause === 'says' && AMBIGUOUS.has(cause.name);
}
