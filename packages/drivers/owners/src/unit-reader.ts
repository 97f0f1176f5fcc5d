// Makes the states of units from their properties. It asks systemd and the journal for whatever else they need, for all at once.
import { JobRuns } from './job-runs.js';
import { lastWordsAbout } from './journal.js';
import type { ServiceState } from './owner.js';
import { setupFailureOf } from './setup-failure.js';
import { askSystemd, type Environment, isUnitName, type Properties, showUnits, textOf, wordsOf } from './systemctl.js';
import { isJob, timedJobOf, timersOf } from './timed-job.js';
import { Periods, TIMER_PROPERTIES, timerOf } from './timers.js';
import { dependencyBehind } from './unit-bindings.js';
import { enabledUnits, expectationOf, isLocal, type Surroundings, unitsAround } from './unit-purpose.js';
import { jobsIn, phaseIn, stateOf } from './unit-state.js';

interface Batch extends Surroundings {
  readonly others: ReadonlyMap<string, Properties>;
  /** What systemd has been asked to do with each unit. */
  readonly orders: ReadonlyMap<string, ServiceState['job']>;
}

const hasOrder = (unit: Properties): boolean => textOf(unit, 'Job') !== '';

export class UnitReader {
  readonly runs: JobRuns;
  readonly #env: Environment;
  readonly #periods: Periods;
  readonly #isFollowed: (name: string) => boolean;

  /** @param isFollowed true if the journal's lines about that service are passed to `runs` */
  constructor(env: Environment, isFollowed: (name: string) => boolean) {
    this.#env = env;
    this.#isFollowed = isFollowed;
    this.runs = new JobRuns(env);
    this.#periods = new Periods(env);
  }

  async statesOf(names: readonly string[], units: readonly Properties[]): Promise<readonly ServiceState[]> {
    const batch = await this.#surroundingsOf(units);
    const states: ServiceState[] = [];
    for (const [index, unit] of units.entries()) states.push(await this.#stateOf(names[index]!, unit, batch));
    return states;
  }

  async #surroundingsOf(units: readonly Properties[]): Promise<Batch> {
    const orders = jobsIn(units.some(hasOrder) ? await askSystemd(this.#env, ['list-jobs', '--full', '--no-legend']) : '');
    const enabled = enabledUnits();
    const ids = units.flatMap((unit) => [
      ...timersOf(unit, enabled).flatMap((timer) => [timer, ...(enabled.get(timer) ?? [])]),
      ...(phaseIn(unit) === 'down' && textOf(unit, 'ActiveState') !== 'failed' ? unitsAround(unit, enabled) : []),
    ]);
    const asked = [...new Set(ids)].filter(isUnitName);
    const others = new Map((await showUnits(this.#env, asked, TIMER_PROPERTIES)).map((other, at) => [asked[at]!, other]));
    return { orders, enabled, others, isActive: (id) => others.get(id)?.get('ActiveState')?.[0] === 'active' };
  }

  async #stateOf(name: string, unit: Properties, batch: Batch): Promise<ServiceState> {
    const env = this.#env;
    const [id, phase] = [textOf(unit, 'Id'), phaseIn(unit)];
    // A job that has ended between the two questions was still pending in this state.
    const order = hasOrder(unit)
      ? (batch.orders.get(id) ?? (phase === 'starting' || phase === 'down' ? 'start' : 'stop'))
      : undefined;
    const said = phase === 'down' ? await lastWordsAbout(env, id).catch(() => []) : [];
    const own = stateOf(name, unit, order, { said, dependency: await dependencyBehind(env, unit, said) });
    if (phase === 'missing') return own;
    const setup = await setupFailureOf(env, unit, own.end?.exit?.code);
    const expected = phase === 'down' ? expectationOf(unit, batch) : undefined;
    const state: ServiceState = {
      ...own,
      ...(setup && { end: { ...own.end!, setup } }),
      ...(expected && { expected }),
      ...(isLocal(unit) && { isLocal: true }),
      ...(batch.enabled.has(id) && { isEnabled: true }),
    };
    // A timer that only has its name may start another unit.
    const timerUnits = timersOf(unit, batch.enabled)
      .flatMap((timer) => batch.others.get(timer) ?? [])
      .filter((timer) => [id, undefined].includes(wordsOf(timer, 'Triggers')[0]));
    const timers = timerUnits.map((timer) => timerOf(timer, batch));
    if (!isJob(unit, timers, batch.enabled)) return state;
    let runs: ReturnType<JobRuns['of']> | undefined;
    const timed = await timedJobOf(state, {
      ...{ unit, timers, timerUnits, isOnRecord: said.length > 0 },
      runs: () => (runs ??= this.runs.of(id, { keep: this.#isFollowed(name) })),
      periodMs: () => this.#periods.of(timerUnits),
    });
    return { ...state, timed };
  }
}
