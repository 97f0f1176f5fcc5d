// Describes what a drain, a rebalance or a stop will do with each instance, and how far it has come. An instance counts as moved only
// while the store has it on another host, and a fresh report of that host says that it serves.

import type { RoleReport } from '@reknit/failover';
import { lostByChange, refusalOfLoss } from '@reknit/failover';
import { isElsewhere, isOnItsWay, isReporting, isServing, stateIn } from '@reknit/health';
import { keepsHost, sayKeptFiles } from '@reknit/model';
import type { Layout } from '../placement/choose-host.js';
import type { Move, MoveRequest } from '../placement/move-record.js';
import { activeMove, ownerOf, type Place } from '../placement/place.js';
import type { FleetView } from './fleet-view.js';
import { chooseTarget, failuresOf, servicesOf, whyNotItsTurn, whyNotSource, whyStaysWithFiles } from './plan.js';
import { primariesOn, rolesOn, successorOf } from './primaries.js';

export interface MoveStep {
  readonly subject: string;
  readonly from: string;
  readonly to?: string | undefined;
  /** `stays` means that it need not move, and `failed` that it cannot. */
  readonly state: 'planned' | 'waiting' | 'moving' | 'moved' | 'stays' | 'failed';
  readonly detail: string;
}

export type Origin = Pick<MoveStep, 'subject' | 'from'>;
type Finding = Omit<MoveStep, keyof Origin>;

/** Lists what is on a host, or on its way from it. Members are left out. */
export function subjectsOn(from: string, fleet: FleetView): readonly Origin[] {
  const places = fleet.places();
  const placed = places.filter(
    (place) => fleet.serviceOf(place.subject) !== undefined && [ownerOf(place), activeMove(place)?.from].includes(from),
  );
  const reports = fleet.hosts.find(({ name }) => name === from)?.report?.subjects ?? [];
  const others = reports.filter(
    (report) =>
      report.component !== undefined &&
      !isElsewhere(report) &&
      (report.isJob || !places.some((each) => each.subject === report.subject)),
  );
  return [...placed, ...others].map(({ subject }) => ({ subject, from }));
}

export function stepsOf(origins: readonly Origin[], request: MoveRequest, fleet: FleetView): readonly MoveStep[] {
  const layout = servicesOf(fleet);
  return origins.map(({ subject, from }) => {
    const place = fleet.places().find((each) => each.subject === subject && fleet.serviceOf(subject) !== undefined);
    if (place === undefined) return { subject, from, ...ofUnmovable({ subject, from }, request, fleet) };
    const move = activeMove(place);
    if (move !== undefined) return { subject, from, ...underWay(move) };
    return { subject, from, ...(ownerOf(place) === from ? atSource(place, request, fleet, layout) : away(place, fleet)) };
  });
}

export function describeOrder(subject: string, fleet: FleetView): string {
  const policy = fleet.policyOf(subject);
  if (policy === undefined) return 'it moves';
  if (policy.whenCutOff === 'run') return 'the new process starts first, unless the old one holds its port';
  return `the old process stops first${fleet.siblingsOf(subject).length === 0 ? ', which interrupts the service' : ''}`;
}

function underWay({ phase, order, from, to }: Move): Finding {
  if (phase === 'asked') return { to, state: 'waiting', detail: 'waiting for its turn' };
  if (phase === 'offered') return { to, state: 'moving', detail: `checking ${to}` };
  const isStopping = phase === (order === 'start-first' ? 'ready' : 'accepted');
  return { to, state: 'moving', detail: isStopping ? `stopping on ${from}` : `starting and verifying on ${to}` };
}

function atSource(place: Place, request: MoveRequest, fleet: FleetView, layout: Layout): Finding {
  const { subject } = place;
  const from = ownerOf(place) ?? '';
  const report = fleet.reportOf(subject, from);
  const [failure] = Object.entries(failuresOf(place, request.id));
  const own = report && stateIn(report);
  if (own === 'finished') return { state: 'stays', detail: 'it has finished' };
  if (failure !== undefined && report !== undefined && isOnItsWay(report))
    return { state: 'waiting', detail: `starting again on ${from}` };
  if (request.cause === 'rebalance')
    return { to: failure?.[0], state: 'failed', detail: failure?.[1] ?? 'its move was superseded' };
  const isLeft = fleet.leftOn(from)?.includes(subject) === false;
  const takesTurns = isServing(report) && fleet.policyOf(subject)?.whenCutOff !== 'run';
  const obstacle = isLeft || request.cause === 'stop' ? undefined : whyNotSource(subject, from, fleet);
  const target = whyStaysWithFiles(place) ?? obstacle ?? chooseTarget(place, request, fleet, layout);
  const to = (typeof target === 'string' && takesTurns ? whyNotItsTurn(place, request, fleet) : undefined) ?? target;
  if (typeof to !== 'string') return { state: to.isPassing === true ? 'waiting' : 'failed', detail: to.text };
  layout.set(subject, to);
  const detail = isLeft ? 'it starts there' : own === 'stopped' ? 'it stays stopped' : describeOrder(subject, fleet);
  return { to, state: 'planned', detail };
}

function away(place: Place, fleet: FleetView): Finding {
  const to = ownerOf(place);
  if (to === undefined) return { state: 'moving', detail: 'the controller is choosing a host' };
  const report = fleet.reportOf(place.subject, to);
  if (report === undefined) return { to, state: 'failed', detail: `the agent of ${to} does not report` };
  if (stateIn(report) === 'down') return { to, state: 'failed', detail: report.problem?.text ?? 'it does not serve there' };
  if (place.decisions !== undefined || isOnItsWay(report))
    return { to, state: 'moving', detail: `starting and verifying on ${to}` };
  return { to, state: 'moved', detail: isServing(report) ? 'it serves there' : `it stays ${stateIn(report)}` };
}

function ofUnmovable({ subject, from }: Origin, request: MoveRequest, fleet: FleetView): Finding {
  const host = fleet.hosts.find(({ name }) => name === from);
  const report = host?.report?.subjects.find((each) => each.subject === subject);
  if (report === undefined) return { state: 'stays', detail: 'it is no longer declared' };
  if (report.isOwned === true) return { state: 'stays', detail: 'systemd or Docker runs it' };
  if (stateIn(report) === 'finished') return { state: 'stays', detail: 'it has finished' };
  if (stateIn(report) === 'stopped' && report.isStranded !== true) return { state: 'stays', detail: 'it is stopped' };
  if (host === undefined || !isReporting(host)) return { state: 'failed', detail: `the agent of ${from} does not report` };
  if (report.isJob === true)
    return { state: stateIn(report) === 'starting' ? 'waiting' : 'stays', detail: 'it is an unfinished job' };
  const role = rolesOn(from, fleet).find((each) => each.subject === subject);
  if (role !== undefined) return ofDatabase(role, from, request, fleet);
  if (isFront(report.component, fleet)) return FRONT_STAYS;
  if (keepsHost(report.files)) return { state: 'failed', detail: sayKeptFiles(subject, report.files).text };
  return { state: 'failed', detail: `it may run on no other host; add one to its  hosts: , or run  reknit stop ${subject}` };
}

export const FRONT_STAYS: Pick<MoveStep, 'state' | 'detail'> = { state: 'stays', detail: 'every host has one' };

/** Whether this is a proxy or a sentinel that Reknit adds. Only those have no digest, and so are not among the declared components. */
const isFront = (name: string | undefined, { hosts }: Pick<FleetView, 'hosts'>): boolean =>
  /-(proxy|sentinel)$/.test(name ?? '') &&
  !hosts.some(({ report }) => report?.declaration?.components.some((each) => each.name === name));

function ofDatabase(
  { subject, component, term, inspection }: RoleReport,
  from: string,
  { id, cause }: MoveRequest,
  fleet: FleetView,
): Finding {
  const drain = fleet.drains.get(from);
  const failure = drain?.id === id ? drain.switchovers?.[subject] : undefined;
  const to = fleet.hosts.find(({ name }) => primariesOn(name, fleet).some((each) => each.component === component))?.name;
  if (to !== undefined && to !== from && typeof failure !== 'string')
    return { state: 'stays', detail: `it is a replica, and the primary of ${component} is on ${to}` };
  if (typeof failure === 'string') return { state: 'failed', detail: failure };
  if (term?.serves !== true) return { state: 'waiting', detail: `${component} has no primary yet` };
  if (failure === null) return { state: 'failed', detail: `it is the primary again; see  reknit why ${component}` };
  if (successorOf(component, fleet, from) === undefined)
    return { state: 'failed', detail: `it is the primary, and no undrained host has a replica of ${component}` };
  // Settings count only against the successor, which the primary chooses when it is asked.
  const lost = cause === 'drain' ? lostByChange(inspection, []) : [];
  if (lost.length > 0) return { state: 'failed', detail: refusalOfLoss(component, lost) };
  return { state: 'planned', detail: `it hands the role of the primary of ${component} to a replica` };
}
