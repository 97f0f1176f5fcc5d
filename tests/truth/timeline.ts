// What was true when, as far as a history shows it. Pure. A sample is taken about once a second, so each question has two forms:
// what surely held, which obliges Reknit, and what may have held, which excuses it.
import { type Faults, faultsAfter, NO_FAULTS } from './faults.js';
import {
  type Breakage,
  type CommandStep,
  type Component,
  componentsOf,
  DECLARED,
  type Deployment,
  type History,
  type Host,
  instancesOf,
  isCommand,
  isFleet,
  KEYSPACE,
  type MadeStep,
  type ReceivedPage,
  type Sample,
  type Span,
  type Step,
} from './world.js';

/** How old the evidence of a condition may be. */
const LAG_MS = 10_000;
export const BACKUP_LAG_MS = 60_000;
/** How long the declared probe may take to call an instance failed. */
export const PROBE_WINDOW_MS: number = DECLARED.probe.failures * (DECLARED.probe.everyMs + DECLARED.probe.timeoutMs);
/** The log is stored every second. A restore that lacks older writes than this shows a backup that does not work. */
const BACKUP_STALE_MS = 15_000;
/** Nothing is sure about a longer time between two samples. */
const SAMPLE_GAP_MAX_MS = 5000;

export interface Violation {
  readonly kind:
    | 'false-healthy'
    | 'false-condition'
    | 'false-backup-claim'
    | 'false-verified'
    | 'contradiction'
    | 'missing-page'
    | 'unpaged-clients'
    | 'false-path'
    | 'needless-page'
    | 'duplicate-page'
    | 'unreadable-page'
    | 'false-resolved'
    | 'missing-resolved'
    | 'false-outcome'
    | 'false-upstreams'
    | 'harm'
    | 'not-recovered';
  readonly at: number;
  readonly text: string;
}

export interface Moment extends Sample {
  /** The faults before and after a step that was under way, or else the one set in force. */
  readonly faults: readonly Faults[];
}

/** Consecutive moments with some property. */
export interface Period {
  readonly surely: Span;
  readonly possibly: Span;
}

export interface Restore extends Span {
  /** It holds every write that was acknowledged before this time. */
  readonly completeUntil: number;
  readonly text: string;
}

export const kindOf = (id: string): string => id.split('/')[0]!;
export const hostOf = (id: string): Host => id.split('/')[1] as Host;
export const componentOf = (id: string): Component => id.split('/')[1] as Component;
export const lengthOf = ({ from, to }: Span): number => to - from;
export const lagOf = (id: string): number => LAG_MS + (kindOf(id) === 'component' ? PROBE_WINDOW_MS : 0);
export const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`;

export const isWhole = (deployment: Deployment, { stored, serving, data }: Sample): boolean =>
  stored &&
  (data?.serves ?? 'writes') === 'writes' &&
  componentsOf(deployment)
    .flatMap(instancesOf)
    .every((instance) => instance in serving);

/** The alarms that had arrived and were not resolved at a time. A repeated key counts once. */
export function openPages(pages: readonly ReceivedPage[], at: number): ReceivedPage[] {
  const open = new Map<string, ReceivedPage>();
  const seen = new Set<string>();
  for (const page of pages) {
    if (page.receivedAt > at || (!page.resolved && seen.has(page.key))) continue;
    seen.add(page.key);
    if (!page.resolved) open.set(page.key, page);
    else for (const [key, { incident }] of open) if (incident === page.incident) open.delete(key);
  }
  return [...open.values()];
}

export class Timeline {
  readonly history: History;
  readonly moments: readonly Moment[];
  readonly restores: readonly Restore[];
  /** The conditions that the samples tell about. The backup is known from the restores instead. */
  readonly ids: readonly string[];
  readonly #faults: Faults[] = [NO_FAULTS];

  constructor(history: History) {
    this.history = history;
    for (const { step } of history.steps) this.#faults.push(faultsAfter(this.#faults.at(-1)!, step));
    this.moments = history.samples.map((sample) => ({ ...sample, faults: this.faultsDuring(sample) }));
    this.restores = history.restores.map((restore) => measure(restore, history.samples));
    // Nobody reports on a single host that is away, and its member is the store.
    const fleet = isFleet(history) ? history.hosts : [];
    this.ids = [
      'store',
      ...fleet.map((host) => `host/${host}`),
      ...componentsOf(history).map((component) => `component/${component}`),
      ...(history.store === 'members' ? fleet.map((host) => `member/${host}`) : []),
      ...(history.workload === 'keyspaces' ? [`keyspace/${KEYSPACE}`] : []),
    ];
  }

  /** The steps that were under way at some time in a span. One that only touches it came before or after. */
  stepsDuring({ from, to }: Span): readonly Step[] {
    return this.history.steps.filter((made) => made.to > from && made.from < to).map(({ step }) => step);
  }

  /** Every set of faults that may have been in force during a span. */
  faultsDuring({ from, to }: Span): readonly Faults[] {
    const { steps } = this.history;
    const ended = steps.filter((step) => step.to < from).length;
    const faults = [this.#faults[ended]!];
    for (const made of steps.slice(ended)) if (made.from <= to) faults.push(faultsAfter(faults.at(-1)!, made.step));
    return faults;
  }

  /** The faults that were in force when a step began. */
  faultsBefore(made: MadeStep): Faults {
    const { steps } = this.history;
    return this.#faults[steps.slice(0, steps.indexOf(made)).filter(({ to }) => to <= made.from).length]!;
  }

  /** The commands about a component that may have been running during a span. Those that move instances are about all. */
  commandsDuring(span: Span, component: Component): readonly CommandStep[] {
    return this.stepsDuring(span)
      .filter(isCommand)
      .filter((step) => step.component === component || step.kind === 'drain' || step.kind === 'rebalance');
  }

  /** A `stop` or `scale` to 0 that has failed or missed a host leaves instances, and a rollout or the start of a host brings them back. */
  isSurelyOff(component: Component, at: number): boolean {
    const made = this.history.steps.findLast(
      ({ step, from }) => (step.kind === 'stop' || step.kind === 'scale-to-zero') && step.component === component && from <= at,
    );
    if (made?.succeeded !== true || (made.unfinished ?? []).length > 0) return false;
    // A virtual host starts within one instant.
    return !this.stepsDuring({ from: made.from, to: at + 1 }).some(
      (step) => step.kind === 'start-hosts' || (step.kind === 'apply' && step.component === component),
    );
  }

  /** How the program of an instance may have been broken on a host during a span. */
  breakageOf(instance: string, host: Host, span: Span): Breakage | undefined {
    const breaks = this.history.steps.flatMap(({ step, from }) => (step.kind === 'break-program' && from <= span.to ? step : []));
    const last = breaks.findLast(({ component }) => instancesOf(component).includes(instance));
    if (last === undefined || last.only?.includes(instance) === false) return undefined;
    return this.faultsDuring(span).some(({ broken }) => broken[last.component].includes(host)) ? last.how : undefined;
  }

  /** A host is `changing` while it is being ended or started, and a component while it may be scaled to 0. */
  stateOf(id: string, moment: Moment): 'ok' | 'degraded' | 'down' | 'changing' {
    if (id === 'store') return moment.stored ? 'ok' : 'down';
    if (kindOf(id) === 'member') return moment.stored && moment.members.includes(hostOf(id)) ? 'ok' : 'down';
    if (kindOf(id) === 'host') {
      const away = moment.faults.filter(({ lost, stopped }) => [...lost, ...stopped].includes(hostOf(id)));
      return away.length === 0 ? 'ok' : away.length === moment.faults.length ? 'down' : 'changing';
    }
    const hasData = kindOf(id) === 'keyspace' || componentOf(id) === 'db';
    if (hasData && moment.data?.serves !== 'writes') return moment.data?.serves === 'reads' ? 'degraded' : 'down';
    if (kindOf(id) === 'keyspace') return moment.members.length < this.history.hosts.length ? 'degraded' : 'ok';
    if (moment.faults.some(({ scaledDown }) => scaledDown.includes(componentOf(id)))) return 'changing';
    const instances = instancesOf(componentOf(id));
    const serving = instances.filter((instance) => instance in moment.serving);
    return serving.length === instances.length ? 'ok' : serving.length === 0 ? 'down' : 'degraded';
  }

  /** The host on which an instance last served. */
  homeOf(instance: string, at: number): Host | undefined {
    return this.moments.findLast(({ from, serving }) => from <= at && instance in serving)?.serving[instance];
  }

  periods(holds: (moment: Moment) => boolean): Period[] {
    const { moments } = this;
    const marks = moments.map(holds);
    const joins = (at: number): boolean =>
      marks[at] === true && marks[at + 1] === true && moments[at + 1]!.to - moments[at]!.to <= SAMPLE_GAP_MAX_MS;
    const periods: Period[] = [];
    for (let first = 0, last = 0; first < moments.length; first = ++last) {
      if (!marks[first]) continue;
      while (joins(last)) last++;
      periods.push({
        surely: { from: moments[first]!.to, to: moments[last]!.from },
        possibly: { from: (moments[first - 1] ?? moments[first]!).from, to: (moments[last + 1] ?? moments[last]!).to },
      });
    }
    return periods;
  }

  /** Whether something surely held during a whole span. */
  held(span: Span, holds: (moment: Moment) => boolean): boolean {
    const first = this.moments.findLastIndex(({ to }) => to <= span.from);
    const last = this.moments.findIndex(({ from }) => from >= span.to);
    if (first === -1 || last === -1) return false;
    return this.moments
      .slice(first, last + 1)
      .every((moment, at, all) => holds(moment) && (at === 0 || moment.to - all[at - 1]!.to <= SAMPLE_GAP_MAX_MS));
  }

  /** The periods in which every restore failed or lacked old writes. The last restore of each only began in it. */
  backupOutages(): Span[] {
    const outages: Span[] = [];
    let from: number | undefined;
    for (const restore of this.restores) {
      const isBad = restore.completeUntil < restore.from - BACKUP_STALE_MS;
      if (isBad && from !== undefined) outages.pop();
      from = isBad ? (from ?? restore.to) : undefined;
      if (from !== undefined) outages.push({ from, to: restore.from });
    }
    return outages;
  }
}

function measure({ from, to, restored }: History['restores'][number], samples: readonly Sample[]): Restore {
  const never = Number.NEGATIVE_INFINITY;
  if (!restored.ok) return { from, to, completeUntil: never, text: `a restore fails: ${restored.error}` };
  if (restored.foreign) return { from, to, completeUntil: never, text: "a restore gives a trial's data" };
  const writes = new Set(restored.writes);
  const lost = samples.find(({ stored, write }) => stored && !writes.has(write));
  if (lost === undefined) return { from, to, completeUntil: Number.POSITIVE_INFINITY, text: 'a restore gives all writes' };
  const lack = lost.to < from ? `lacks a write acknowledged ${seconds(from - lost.to)} before it` : 'gives all earlier writes';
  return { from, to, completeUntil: lost.to, text: `a restore ${lack}` };
}
