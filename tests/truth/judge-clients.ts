// Compares the pages with what the checked clients got, and with the paths that were really closed. Pure.
import { say } from '@reknit/base/codes';
import { type Faults, isBlocked, isLinked, isOff, isRunning } from './faults.js';
import { type Moment, openPages, seconds, type Timeline, type Violation } from './timeline.js';
import {
  type Component,
  componentsOf,
  HOSTS,
  type Host,
  instancesOf,
  type ReceivedPage,
  type Request,
  type Span,
} from './world.js';

const FAILING_MS = 120_000;
/** A client keeps failing if this share of its requests fails, and some in each of these parts of the time. */
const FAILED_SHARE_MIN = 0.25;
const PARTS = 3;
/** A page is promised within this time if all paths of a client are closed. */
const PATH_PAGE_MS = 60_000;
/** How long a path may still be called closed. It covers a check of the proxy, the reading of its file and a report. */
const PATH_LAG_MS = 15_000;
/** A path that keeps closing is called so for this long after the last time. */
const FLAP_MEMORY_MS = 60_000;
/** No page about a path may come sooner. */
const CLOSED_MS_MIN = 8000;

export function judgeClients(timeline: Timeline): Violation[] {
  const { hosts, requests, pages } = timeline.history;
  if (requests === undefined) return [];
  const ofClients = hosts.flatMap((host) =>
    componentsOf(timeline.history).flatMap((component) => [
      ...judgeFailures(timeline, host, component),
      ...judgeClosedPaths(timeline, host, component),
    ]),
  );
  return [...ofClients, ...pages.flatMap((page) => (page.resolved ? [] : judgeNamedPaths(timeline, page)))];
}

/** A page about the backup tells nobody that clients fail. */
function isPaged({ history: { pages } }: Timeline, { from, to }: Span): boolean {
  const arrived = pages.filter(({ receivedAt, resolved }) => !resolved && receivedAt > from && receivedAt <= to);
  return [...openPages(pages, from), ...arrived].some(({ conditions = [] }) => !conditions[0]?.startsWith('backup'));
}

/** An operator has asked for this, or has said that nobody is to be paged. */
const isPlanned = (faults: Faults, host: Host, component: Component): boolean =>
  isOff(faults, component) || faults.stopped.includes(host) || faults.inMaintenance.length > 0;

/** Returns the first span in which the client keeps failing and which `counts` accepts. */
export function findFailingSpan(requests: readonly Request[], counts: (span: Span) => boolean): Span | undefined {
  const failed = requests.filter(({ isServed }) => !isServed);
  const within = (all: readonly Request[], from: number, ms: number): number =>
    all.filter((each) => each.from >= from && each.from < from + ms).length;
  const partMs = FAILING_MS / PARTS;
  return failed
    .map(({ from }) => ({ from, to: from + FAILING_MS }))
    .find(
      (span) =>
        // A failure at or after its end shows that it has lasted.
        Array.from({ length: PARTS + 1 }, (_, at) => within(failed, span.from + at * partMs, partMs)).every(
          (count) => count > 0,
        ) &&
        within(failed, span.from, FAILING_MS) >= FAILED_SHARE_MIN * within(requests, span.from, FAILING_MS) &&
        counts(span),
    );
}

function judgeFailures(timeline: Timeline, host: Host, component: Component): Violation[] {
  const { hosts, requests = [] } = timeline.history;
  const all = requests.filter((each) => each.host === host && each.component === component).toSorted((a, b) => a.from - b.from);
  // The client begins before the first start of the deployment has finished.
  const firstServed = all.findIndex(({ isServed }) => isServed);
  const own = all.slice(Math.max(0, firstServed));
  const span = findFailingSpan(own, (span) => {
    const faults = timeline.faultsDuring(span);
    const hasAgent = hosts.some((each) => faults.every((at) => isRunning(at, each) || at.cutOff.includes(each)));
    return hasAgent && !faults.some((each) => isPlanned(each, host, component)) && !isPaged(timeline, span);
  });
  if (span === undefined) return [];
  const made = own.filter(({ from }) => from >= span.from && from < span.to);
  const share = `${made.filter(({ isServed }) => !isServed).length} of ${made.length} requests`;
  const text = `${share} for ${component} on ${host} failed in ${seconds(FAILING_MS)}, and nobody was paged`;
  return [{ kind: 'unpaged-clients', at: span.from, text }];
}

/** The hosts on which a client can be served. */
const serversOf = ({ serving, data }: Moment, component: Component): Host[] =>
  (component === 'db' ? [data?.primary ?? ''] : instancesOf(component)).flatMap((name) => serving[name] ?? []);

const isClosed = (faults: Faults, from: Host, to: Host, component: Component): boolean =>
  !isLinked(faults, from, to) || isBlocked(faults, from, to, component);

/** Without the route, a proxy fails its clients only if it has not learnt the present primary. */
const mayBeClosed = (faults: Faults, from: Host, to: Host, component: Component): boolean =>
  isClosed(faults, from, to, component) || (component === 'db' && isBlocked(faults, from, to, 'routes'));

/** Whether a host that is heard may have had no path to one that serves. */
const hasClosedPath = (moment: Moment, component: Component): boolean =>
  moment.faults.some((faults) =>
    serversOf(moment, component).some((to) =>
      HOSTS.some((from) => isRunning(faults, from) && mayBeClosed(faults, from, to, component)),
    ),
  );

/** Whether a page about the paths to a component is true at a time: one has been closed for long, or has lately closed again. */
export function havePathsFailed(timeline: Timeline, component: Component, at: number): boolean {
  const closures = closuresOf(timeline, component).filter(({ from }) => from <= at);
  const [before, last] = [closures.at(-2), closures.at(-1)];
  if (last === undefined) return false;
  if (before !== undefined && last.from - before.to < FLAP_MEMORY_MS + PATH_LAG_MS)
    return at < last.to + FLAP_MEMORY_MS + PATH_LAG_MS;
  return Math.min(at, last.to) - last.from >= CLOSED_MS_MIN && at < last.to + PATH_LAG_MS;
}

const CLOSURES: WeakMap<Timeline, Map<Component, Span[]>> = new WeakMap();

function closuresOf(timeline: Timeline, component: Component): Span[] {
  const known = CLOSURES.get(timeline) ?? new Map<Component, Span[]>();
  if (!known.has(component)) {
    const periods = timeline.history.hasClients ? timeline.periods((moment) => hasClosedPath(moment, component)) : [];
    CLOSURES.set(
      timeline,
      known.set(
        component,
        periods.map(({ possibly }) => possibly),
      ),
    );
  }
  return known.get(component)!;
}

function judgeClosedPaths(timeline: Timeline, host: Host, component: Component): Violation[] {
  const isShutOut = (moment: Moment): boolean => {
    const servers = serversOf(moment, component);
    const isSo = (faults: Faults): boolean =>
      isRunning(faults, host) &&
      !isPlanned(faults, host, component) &&
      servers.every((to) => isClosed(faults, host, to, component));
    return servers.length > 0 && moment.faults.every(isSo);
  };
  return timeline
    .periods(isShutOut)
    .filter(({ surely: { from, to } }) => to - from >= PATH_PAGE_MS && !isPaged(timeline, { from, to: from + PATH_PAGE_MS }))
    .map(({ surely }) => ({
      kind: 'missing-page',
      at: surely.from,
      text: `${host} could not reach ${component}, and nobody was paged within ${seconds(PATH_PAGE_MS)}`,
    }));
}

/** How long ago a path that each of these texts names may have been closed. */
const NAMED_FOR_MS = { 'component.unreachable': PATH_LAG_MS, 'component.unreachable-often': PATH_LAG_MS + FLAP_MEMORY_MS };

/** Returns the paths that a text calls closed, also while the texts are nonsense. */
function pathsNamedIn(text: string, code: keyof typeof NAMED_FOR_MS): { from: Host; to: Host; component: Component }[] {
  const values = { from: 'FROM', component: 'COMPONENT', host: 'HOST', address: 'ADDRESS', error: 'ERROR', count: 'COUNT' };
  const pattern = say(code, values)
    .text.replace(/[()]/g, '\\$&')
    .replace('FROM', '(?<from>\\b[abc](?:(?:, | and )[abc])*)')
    .replace('COMPONENT', '(?<component>\\w+)')
    .replace('HOST', '(?<to>[abc])')
    .replace(/ADDRESS|ERROR|COUNT/g, '.+?');
  return [...text.matchAll(new RegExp(pattern, 'g'))].flatMap(({ groups }) =>
    groups!
      .from!.split(/, | and /)
      .map((from) => ({ from: from as Host, to: groups!.to as Host, component: groups!.component as Component })),
  );
}

/** A page that names the wrong hosts sends its reader to the wrong firewall. */
function judgeNamedPaths(timeline: Timeline, { text, receivedAt: at }: ReceivedPage): Violation[] {
  return (['component.unreachable', 'component.unreachable-often'] as const).flatMap((code) => {
    const recent = timeline.faultsDuring({ from: at - NAMED_FOR_MS[code], to: at });
    return pathsNamedIn(text, code)
      .filter(({ from, to, component }) => !recent.some((faults) => mayBeClosed(faults, from, to, component)))
      .map(({ from, to, component }) => ({ kind: 'false-path', at, text: `${from} did reach ${component} on ${to}: "${text}"` }));
  });
}
