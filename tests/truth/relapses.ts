// Finds the series of failures of a host and of a primary that a history may have had. Pure.
import { type Faults, isIsolated, isRunning } from './faults.js';
import { hostOf, kindOf, lagOf, lengthOf, type Moment, type Timeline } from './timeline.js';
import { HOSTS, type Host, instancesOf, isCommand, type Span } from './world.js';

/** Failures belong together within this time, and their page stays open for as long after the last one. */
export const SERIES_MS = 600_000;
/** A series is news for this long after each of its failures. */
export const RELAPSE_MS = 30_000;
/** The others miss a host that is away for this long. */
const DROPOUT_MS_MIN = 4000;
/** A fault has ended a primary after this time. It covers a lease, and the probe that finds a hang. */
const EFFECT_MS = 20_000;

/** While the third host is away, nobody can tell which of the last two has lost its link. */
const isLeftAlone = (faults: Faults, host: Host): boolean =>
  faults.cutOff.length > 0 && isRunning(faults, host) && HOSTS.every((other) => other === host || !isRunning(faults, other));

const dropoutsOf = (timeline: Timeline, id: string): Span[] =>
  timeline
    .periods(({ faults }) =>
      faults.some((each) => each.lost.includes(hostOf(id)) || isIsolated(each, hostOf(id)) || isLeftAlone(each, hostOf(id))),
    )
    .map(({ possibly }) => possibly)
    .filter((span) => lengthOf(span) >= DROPOUT_MS_MIN);

/** An outage may fall between two samples, and then shows only in the primary's new process. Commands alone cause none. */
function outagesOf(timeline: Timeline): Span[] {
  const { moments } = timeline;
  const keyOf = ({ data, processes }: Moment): string | undefined =>
    data?.serves === 'writes' && data.primary !== undefined ? `${data.primary} ${processes?.[data.primary]}` : undefined;
  const led = moments.filter((moment) => keyOf(moment) !== undefined);
  const changes = led.flatMap((moment, at) => {
    const next = led[at + 1];
    const isLast = next === undefined && moment !== moments.at(-1);
    return isLast || (next !== undefined && keyOf(next) !== keyOf(moment))
      ? { from: moment.from, to: (next ?? moments.at(-1)!).to }
      : [];
  });
  return changes.filter(({ from, to }) => {
    const span = { from: from - EFFECT_MS, to };
    const isStruck = timeline
      .stepsDuring(span)
      .some((step) => !isCommand(step) && 'instance' in step && instancesOf('db').includes(step.instance));
    const hasFault = timeline
      .faultsDuring(span)
      .some(
        ({ lost, cutLink, isStoreLost, strain, broken }) =>
          lost.length + broken.db.length > 0 || isStoreLost || (cutLink ?? strain) !== undefined,
      );
    return isStruck || hasFault;
  });
}

const FOUND: WeakMap<Timeline, Map<string, Span[]>> = new WeakMap();

function failuresOf(timeline: Timeline, id: string): Span[] {
  const found = FOUND.get(timeline) ?? new Map<string, Span[]>();
  if (!found.has(id)) FOUND.set(timeline, found.set(id, id === 'component/db' ? outagesOf(timeline) : dropoutsOf(timeline, id)));
  return found.get(id)!;
}

/** Whether a host or the database has failed often enough for a page, the last time at most `withinMs` ago. */
export function hasRelapsed(timeline: Timeline, id: string, at: number, withinMs: number): boolean {
  if (id !== 'component/db' && kindOf(id) !== 'host') return false;
  const failures = failuresOf(timeline, id).filter(({ from }) => from <= at);
  const last = failures.at(-1);
  if (last === undefined || at > last.to + withinMs + lagOf(id)) return false;
  const count = failures.filter(({ to }) => last.from - to <= SERIES_MS).length;
  // Two dropouts are enough for a host beside a primary that keeps failing.
  return count >= (id === 'component/db' || hasRelapsed(timeline, 'component/db', at, SERIES_MS) ? 2 : 3);
}
