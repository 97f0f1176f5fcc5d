// Follows the dependencies along which systemd passes on stops and restarts. Its journal words such a stop like one that somebody
// has asked for, so only the records of the other units tell the two apart.
import { type JournalEntry, lastWordsAbout } from './journal.js';
import type { ServiceEnd } from './owner.js';
import { type Environment, nameOf, type Properties, showUnits, textOf, wordsOf } from './systemctl.js';

/** A unit is stopped whenever one of these becomes inactive, also by a crash. */
const BOUND_TO = ['BindsTo', 'StopPropagatedFrom'];
/** A unit is not started if the start of one of these fails. */
const REQUIRED = ['Requires', 'Requisite', 'BindsTo'];
/** A unit is stopped whenever one of these gets a stop job. */
export const DEPENDENCY_PROPERTIES: readonly string[] = [...new Set([...BOUND_TO, ...REQUIRED, 'PartOf'])];
/** The same dependencies, seen from their other end. */
const DEPENDANT_PROPERTIES = ['RequiredBy', 'RequisiteOf', 'BoundBy', 'ConsistsOf', 'PropagatesStopTo'];
/** Nearly every unit requires these, and they last as long as the machine runs. */
const PERMANENT = /^(?:sysinit\.target|-\.mount|.*\.slice)$/;
/** This bounds the cost of a walk. */
const UNITS_MAX = 64;
/** A job waits for those that are ordered before it, and each of them for 90 s by default. */
const QUEUED_US_MAX = 300e6;
/** systemd logs the end of a unit a moment after it has left the active state. */
const LOGGED_WITHIN_US = 100e3;

type Dependency = NonNullable<ServiceEnd['dependency']>;

interface Walk {
  /** The properties that lead to further units. */
  readonly along: readonly string[];
  readonly goesThrough?: (unit: Properties) => boolean;
}

/** Returns the units that are reached from this one, the nearest first. */
async function walk(env: Environment, from: Properties, { along, goesThrough }: Walk): Promise<readonly Properties[]> {
  const seen = new Set([textOf(from, 'Id')]);
  const found: Properties[] = [];
  for (let level: readonly Properties[] = [from]; level.length > 0 && found.length < UNITS_MAX; found.push(...level)) {
    const ids = [...idsIn(level, along).difference(seen)].filter((id) => !PERMANENT.test(id));
    for (const id of ids) seen.add(id);
    const units = await showUnits(env, ids, ['Id', 'ActiveState', 'ActiveExitTimestampMonotonic', ...along]);
    level = goesThrough === undefined ? units : units.filter(goesThrough);
  }
  return found;
}

const idsIn = (units: readonly Properties[], keys: readonly string[]): Set<string> =>
  new Set(units.flatMap((unit) => keys.flatMap((key) => wordsOf(unit, key))));

const isActive = (unit: Properties): boolean => ['active', 'reloading'].includes(textOf(unit, 'ActiveState'));

/** Returns the active services that systemd restarts or stops together with this unit. */
export async function dependantsOfUnit(env: Environment, id: string): Promise<readonly string[]> {
  const [unit] = await showUnits(env, [id], ['Id', ...DEPENDANT_PROPERTIES]);
  const found = await walk(env, unit!, { along: DEPENDANT_PROPERTIES, goesThrough: isActive });
  const ids = found.map((each) => textOf(each, 'Id'));
  return ids.filter((each) => each.endsWith('.service')).map(nameOf);
}

const isKind =
  (...kinds: readonly string[]) =>
  ({ event }: JournalEntry): boolean =>
    kinds.includes(event?.kind ?? '');

/**
 * Returns the unit whose failure or exit has made systemd stop this one, or fail its start.
 * @param said systemd's last lines about this unit, which is down
 */
export async function dependencyBehind(
  env: Environment,
  unit: Properties,
  said: readonly JournalEntry[],
): Promise<Dependency | undefined> {
  const start = said.findLastIndex(isKind('start'));
  const sinceStart = said.slice(start + 1);
  const refusal = sinceStart.findLast(({ lacksDependency }) => lacksDependency);
  if (refusal !== undefined) return await findUnstarted(env, unit, refusal.monotonicUs);
  const stop = sinceStart.find(isKind('stop-request', 'stop'));
  if (stop === undefined) return undefined;
  const span = { fromUs: Math.max(said[start]?.monotonicUs ?? 0, stop.monotonicUs - QUEUED_US_MAX), toUs: stop.monotonicUs };
  const reached = await walk(env, unit, { along: DEPENDENCY_PROPERTIES });
  const bound = idsIn([unit, ...reached], BOUND_TO);
  for (const other of reached.filter((each) => bound.has(textOf(each, 'Id')))) {
    const found = ownEndOf(other, await lastWordsAbout(env, textOf(other, 'Id')), span);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Returns how a unit has left the active state within this span, unless a job had asked for that. */
function ownEndOf(
  unit: Properties,
  said: readonly JournalEntry[],
  { fromUs, toUs }: { readonly fromUs: number; readonly toUs: number },
): Dependency | undefined {
  const isEnd = (entry: JournalEntry): boolean => isKind('exit', 'failure')(entry) || entry.event?.isSuccess === true;
  const logged = said.filter((each) => isEnd(each) && each.monotonicUs <= toUs + LOGGED_WITHIN_US);
  // A device that vanishes is not logged, and an exit with code 0 only after the unit's own stop command.
  const leftUs = Number(textOf(unit, 'ActiveExitTimestampMonotonic'));
  const moments = [...logged.map(({ monotonicUs }) => monotonicUs), ...(leftUs <= toUs ? [leftUs] : [])];
  const endUs = Math.max(0, ...moments);
  if (endUs <= fromUs) return undefined;
  const start = said.findLastIndex((each) => isKind('start')(each) && each.monotonicUs < endUs);
  const next = said.findIndex((each, at) => at > start && isKind('start')(each));
  const lines = said.slice(start + 1, next < 0 ? undefined : next);
  const hasFailed = lines.some(isKind('exit', 'failure'));
  const first = lines.find(isKind('exit', 'failure', 'stop-request'));
  // A stop that takes no time, such as that of a socket, is logged only when it is done.
  const wasRequested = first === undefined ? lines.some(isKind('stop')) : isKind('stop-request')(first);
  return wasRequested ? undefined : { name: nameOf(textOf(unit, 'Id')), hasFailed };
}

/** The start of a unit fails at once when that of a required unit has failed, or if a `Requisite=` is inactive. */
async function findUnstarted(env: Environment, unit: Properties, refusedUs: number): Promise<Dependency | undefined> {
  const reached = await walk(env, unit, { along: REQUIRED });
  for (const id of reached.map((each) => textOf(each, 'Id'))) {
    const isCause = (entry: JournalEntry): boolean =>
      entry.isFailedStart === true && !entry.lacksDependency && Math.abs(entry.monotonicUs - refusedUs) <= 10 * LOGGED_WITHIN_US;
    if ((await lastWordsAbout(env, id)).some(isCause)) return { name: nameOf(id), hasFailed: true };
  }
  const inactive = reached.findLast((each) => !isActive(each));
  return inactive && { name: nameOf(textOf(inactive, 'Id')), hasFailed: false };
}
