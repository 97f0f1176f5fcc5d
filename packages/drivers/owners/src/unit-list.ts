// Lists the units that may be worth watching. Only the timers, and the enabled services that do not run, cost a further question.
import type { ListedService } from './owner.js';
import { askSystemd, type Environment, isUnitName, nameOf, type Properties, showUnits, textOf, typeOf } from './systemctl.js';
import { TIMER_PROPERTIES, timerOf } from './timers.js';
import {
  type EnabledUnits,
  enabledUnits,
  hasRun,
  isLocal,
  isWantedNow,
  PURPOSE_PROPERTIES,
  type Surroundings,
  wasSkipped,
} from './unit-purpose.js';
import { phaseOf } from './unit-state.js';

/** A device or a slice never fails. */
const TYPES = 'service,socket,timer,path,mount,automount,swap,scope,target';

export type UnitRow = Readonly<Record<'id' | 'load' | 'active' | 'sub', string>>;

export interface UnitRows {
  readonly rows: ReadonlyMap<string, UnitRow>;
  readonly enabled: EnabledUnits;
}

const unloaded = (id: string): UnitRow => ({ id, load: 'loaded', active: 'inactive', sub: 'dead' });

export async function listRows(env: Environment): Promise<UnitRows> {
  const text = await askSystemd(env, ['list-units', `--type=${TYPES}`, '--all', '--plain', '--full', '--no-legend']);
  const lines = [...text.matchAll(/(\S+\.[a-z]+) +(\S+) +(\S+) +(\S+).*/g)];
  const rows = new Map(lines.map(([, id = '', load = '', active = '', sub = '']) => [id, { id, load, active, sub }]));
  const enabled = enabledUnits();
  for (const id of enabled.keys()) if (/\.(?:service|timer)$/.test(id) && isUnitName(id)) rows.getOrInsert(id, unloaded(id));
  return { rows, enabled };
}

export async function listUnits(env: Environment): Promise<readonly ListedService[]> {
  const { rows, enabled } = await listRows(env);
  const around: Surroundings = { enabled, isActive: (id) => rows.get(id)?.active === 'active' };
  const isAsked = ({ id, load, active }: UnitRow): boolean =>
    typeOf(id) === 'timer'
      ? active !== 'inactive' || enabled.has(id)
      : typeOf(id) === 'service' && active === 'inactive' && enabled.has(id) && !['not-found', 'masked'].includes(load);
  const ids = [
    ...rows
      .values()
      .filter(isAsked)
      .map(({ id }) => id),
  ].filter(isUnitName);
  const units = await showUnits(env, ids, [...new Set([...TIMER_PROPERTIES, ...PURPOSE_PROPERTIES, 'Result'])]);
  const isTimer = (unit: Properties): boolean => typeOf(textOf(unit, 'Id')) === 'timer';
  const missed = new Set(units.filter((unit) => !isTimer(unit) && mayBeMissed(unit, around)).map((unit) => textOf(unit, 'Id')));
  const jobs = new Map<string, NonNullable<ListedService['timer']>>();
  const spokenFor = new Set<string>();
  for (const unit of units.filter(isTimer)) {
    const [{ name, state }, job] = [timerOf(unit, around), textOf(unit, 'Triggers')];
    if (state === 'off') continue;
    const load = rows.get(job)?.load;
    // A job speaks for its timer. Masking the job is a way to turn both off.
    if (typeOf(job) === 'service' && load !== 'not-found' && load !== 'masked') {
      const other = jobs.get(job);
      jobs.set(job, {
        isLocal: isLocal(unit) || other?.isLocal === true,
        isActive: state === 'active' && other?.isActive !== false,
      });
      spokenFor.add(name);
    } else if (state === 'inactive' && load !== 'masked') missed.add(name);
  }
  const all = [
    ...rows.values(),
    ...jobs
      .keys()
      .filter((id) => !rows.has(id))
      .map(unloaded),
  ];
  return all.flatMap((row): readonly ListedService[] => {
    const { id, active } = row;
    const [phase, timer] = [phaseOf(row), jobs.get(id)];
    const isOfInterest = typeOf(id) === 'service' || missed.has(id) || (active === 'failed' && !spokenFor.has(id));
    if (phase === 'missing' || !isOfInterest) return [];
    return [
      {
        name: nameOf(id),
        phase,
        hasFailed: active === 'failed',
        ...(missed.has(id) && { shouldRun: true }),
        ...(timer && { timer }),
      },
    ];
  });
}

/** A one-shot is inactive by design, unless it is declared to remain. */
function mayBeMissed(unit: Properties, around: Surroundings): boolean {
  const isLasting = textOf(unit, 'Type') !== 'oneshot' || textOf(unit, 'RemainAfterExit') === 'yes';
  return (
    isLasting && textOf(unit, 'LoadState') !== 'not-found' && !wasSkipped(unit) && (hasRun(unit) || isWantedNow(unit, around))
  );
}

/**
 * Returns a text that differs whenever the list may have something new. A run of a job, a login and the mounts of a container leave it
 * as it is, so that they cause no search for services.
 */
export function digestOf({ rows, enabled }: UnitRows, marks: ReadonlyMap<string, string>, jobs: ReadonlySet<string>): string {
  const partOf = ({ id, active, sub }: UnitRow): string | readonly string[] => {
    const type = typeOf(id);
    if (type === 'service' && !jobs.has(id)) return marks.get(id)!;
    if (type === 'timer') return `${id} ${active} ${sub === 'elapsed'} ${enabled.has(id)}`;
    return active === 'failed' || (type === 'service' && sub === 'exited') ? `${id} ${sub}` : [];
  };
  return [...rows.values()].flatMap(partOf).join();
}
