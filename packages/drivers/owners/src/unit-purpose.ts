// Reads from a unit's settings whether it should be running while it is not.
import { readdirSync } from 'node:fs';
import { attempt } from '@reknit/base';
import type { ServiceState } from './owner.js';
import { type Properties, textOf, typeOf, wordsOf } from './systemctl.js';

/** `systemctl enable` links a unit into the first of these, and generators link into the others. */
const LINK_ROOTS = ['/etc/systemd/system', '/run/systemd/system', '/run/systemd/generator', '/run/systemd/generator.late'];
const OF_PACKAGE = /^\/(?:usr\/)?lib\/|^\/run\/systemd\/generator/;
/** `systemd-run` and Podman make up such names. */
const MADE_UP = /^run-|^[\da-f]{32}/;
/** A script that runs once at the boot often has no `Type=oneshot`, but it has exited by this time. */
const SCRIPT_US_MAX = 600e6;

export const PURPOSE_PROPERTIES: readonly string[] = [
  ...['Type', 'RemainAfterExit', 'Restart', 'FragmentPath', 'TriggeredBy', 'Conflicts', 'ConflictedBy'],
  ...['ConditionResult', 'ConditionTimestampMonotonic', 'InactiveExitTimestampMonotonic', 'InactiveEnterTimestampMonotonic'],
];

/** The units that want each enabled unit. */
export type EnabledUnits = ReadonlyMap<string, readonly string[]>;

/** The links cost no question to systemd, and they also show the units that it has not loaded. */
export function enabledUnits(): EnabledUnits {
  const list = (path: string): readonly string[] => attempt(() => readdirSync(path)) ?? [];
  const enabled = new Map<string, string[]>();
  for (const root of LINK_ROOTS)
    for (const directory of list(root)) {
      const wanting = /^(.+)\.(?:wants|requires)$/.exec(directory)?.[1];
      if (wanting !== undefined) for (const id of list(`${root}/${directory}`)) enabled.getOrInsert(id, []).push(wanting);
    }
  return enabled;
}

/** What is known of the units around one unit. */
export interface Surroundings {
  readonly enabled: EnabledUnits;
  isActive(id: string): boolean;
}

/** True if somebody has written it for this machine. */
export const isLocal = (unit: Properties): boolean =>
  !OF_PACKAGE.test(textOf(unit, 'FragmentPath') || '/lib/') && !MADE_UP.test(textOf(unit, 'Id'));

/** The result is also `no` while the conditions have never been tested. */
export const wasSkipped = (unit: Properties): boolean =>
  (textOf(unit, 'ConditionResult') === 'no' && Number(textOf(unit, 'ConditionTimestampMonotonic')) > 0) ||
  textOf(unit, 'Result') === 'exec-condition';

export const hasRun = (unit: Properties): boolean => Number(textOf(unit, 'InactiveExitTimestampMonotonic')) > 0;

/** A unit that is enabled for another target, such as that of the shutdown, is not meant to run now. */
export const isWantedNow = (unit: Properties, { enabled, isActive }: Surroundings): boolean =>
  enabled.get(textOf(unit, 'Id'))?.some(isActive) === true;

const triggersOf = (unit: Properties): readonly string[] => wordsOf(unit, 'TriggeredBy');
const rivalsOf = (unit: Properties): readonly string[] =>
  [...wordsOf(unit, 'Conflicts'), ...wordsOf(unit, 'ConflictedBy')].filter((id) => typeOf(id) === 'service');

/** Returns the units whose state `expectationOf` asks for. */
export const unitsAround = (unit: Properties, enabled: EnabledUnits): readonly string[] => [
  ...triggersOf(unit),
  ...(enabled.has(textOf(unit, 'Id')) ? [...enabled.get(textOf(unit, 'Id'))!, ...rivalsOf(unit)] : []),
];

/** @param unit one that is down */
export function expectationOf(unit: Properties, around: Surroundings): ServiceState['expected'] {
  const type = textOf(unit, 'Type');
  if (wasSkipped(unit) || type === 'dbus' || triggersOf(unit).some(around.isActive)) return 'idle';
  if (type === 'oneshot' || textOf(unit, 'Job') !== '' || !isWantedNow(unit, around)) return undefined;
  if (rivalsOf(unit).some(around.isActive)) return undefined;
  const ranUs = Number(textOf(unit, 'InactiveEnterTimestampMonotonic')) - Number(textOf(unit, 'InactiveExitTimestampMonotonic'));
  // Packages also use `Restart=on-failure` to repeat a task that is meant to end.
  const isDaemon = ranUs >= SCRIPT_US_MAX || (isLocal(unit) && !['no', ''].includes(textOf(unit, 'Restart')));
  return isDaemon || !hasRun(unit) ? 'running' : undefined;
}
