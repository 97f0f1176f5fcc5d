// What systemd says of a timer: whether it will start its job again, and how often.
import type { JobTimer } from './owner.js';
import { type Environment, type Properties, runTool, spanMs, textOf } from './systemctl.js';
import { isLocal, isWantedNow, type Surroundings, wasSkipped } from './unit-purpose.js';

export const TIMER_PROPERTIES: readonly string[] = [
  ...['Id', 'LoadState', 'ActiveState', 'SubState', 'Job', 'Triggers', 'FragmentPath', 'TimersMonotonic', 'TimersCalendar'],
  ...['ConditionResult', 'ConditionTimestampMonotonic', 'LastTriggerUSecMonotonic', 'ActiveEnterTimestampMonotonic'],
];

const settingsOf = (timer: Properties, key: string, pattern: RegExp): readonly string[] =>
  (timer.get(key) ?? []).flatMap((line) => pattern.exec(line)?.[1] ?? []);

const intervalsOf = (timer: Properties): readonly number[] =>
  settingsOf(timer, 'TimersMonotonic', /OnUnit(?:Active|Inactive)USec=(.*?) ;/).map(spanMs);

/** Without a wildcard, a calendar names single days. */
const calendarsOf = (timer: Properties): readonly string[] => settingsOf(timer, 'TimersCalendar', /OnCalendar=(.*\*.*?) ;/);

export function timerOf(timer: Properties, around: Surroundings): JobTimer {
  const [name, active] = [textOf(timer, 'Id'), textOf(timer, 'ActiveState')];
  const repeats = intervalsOf(timer).length + calendarsOf(timer).length > 0;
  // An image may mask `timers.target` to silence the timers of its packages. Whoever enables one of their own means it to run.
  const isWanted = isWantedNow(timer, around) || (isLocal(timer) && around.enabled.get(name)?.includes('timers.target') === true);
  const stateOf = (): JobTimer['state'] => {
    if (active === 'failed') return 'failed';
    if (active === 'active') return repeats && textOf(timer, 'SubState') === 'elapsed' ? 'elapsed' : 'active';
    // At the boot, a calendar's timer waits until the clock has been set.
    if (textOf(timer, 'Job') !== '') return 'active';
    return isWanted && !wasSkipped(timer) && !['masked', 'not-found'].includes(textOf(timer, 'LoadState')) ? 'inactive' : 'off';
  };
  return { name, state: stateOf(), repeats, activeSinceMs: Number(textOf(timer, 'ActiveEnterTimestampMonotonic')) / 1000 };
}

/** Returns when it has started its job, by the monotonic clock, if that run is not over. */
export const triggeredAtMs = (timer: Properties): number | undefined =>
  textOf(timer, 'SubState') === 'running' ? spanMs(textOf(timer, 'LastTriggerUSecMonotonic')) || undefined : undefined;

/** Reads `systemd-analyze calendar`. The gaps of a calendar may differ, and the longest one is the most patient. */
export function longestGapIn(text: string): number | undefined {
  const lines = text.matchAll(/^ *(?:Next elapse|Iter\S* #\d+): \w+ (\S+) (\S+) UTC$/gm);
  const times = [...lines].map(([, day, time]) => Date.parse(`${day}T${time}Z`));
  return times.length < 2 ? undefined : Math.max(...times.slice(1).map((time, at) => time - times[at]!));
}

/** Finds the time between two runs. systemd evaluates each calendar, once. */
export class Periods {
  readonly #env: Environment;
  readonly #ofCalendars: Map<string, Promise<number | undefined>> = new Map();

  constructor(env: Environment) {
    this.#env = env;
  }

  /** Returns undefined if none of these timers repeats. */
  async of(timers: readonly Properties[]): Promise<number | undefined> {
    const gaps = await Promise.all(timers.flatMap(calendarsOf).map((calendar) => this.#ofCalendar(calendar)));
    const periods = [...timers.flatMap(intervalsOf), ...gaps.filter((gap) => gap !== undefined)];
    return periods.length === 0 ? undefined : Math.min(...periods);
  }

  #ofCalendar(calendar: string): Promise<number | undefined> {
    return this.#ofCalendars.getOrInsertComputed(calendar, () =>
      runTool(this.#env, 'systemd-analyze', ['calendar', '--iterations=5', '--', calendar]).then(
        ({ stdout }) => longestGapIn(stdout),
        () => void this.#ofCalendars.delete(calendar),
      ),
    );
  }
}
