// Decides whether an instance may move now, and where to. It is pure, so a dry run on any host gives the answer of the source.

import { isOnItsWay, isServing, stateIn } from '@reknit/health';
import { EVERYTHING, sayKeptFiles } from '@reknit/model';
import { chooseHost, type Layout, layoutOf } from '../placement/choose-host.js';
import { whyNotTake } from '../placement/host-restraint.js';
import type { Move, MoveRequest } from '../placement/move-record.js';
import { activeMove, ownerOf, type Place } from '../placement/place.js';
import { filesKeeping } from '../placement/staying.js';
import { whyOutdated } from '../placement/unfit-hosts.js';
import { isKeptDown } from '../serving.js';
import type { FleetView } from './fleet-view.js';

export interface Obstacle {
  readonly text: string;
  /** It ends by itself, so it is waited for. */
  readonly isPassing?: boolean;
}

export const servicesOf = (fleet: FleetView): Layout => layoutOf(fleet.places().filter((each) => fleet.serviceOf(each.subject)));

export const failuresOf = ({ move }: Place, id: string): Move['failures'] => (move?.id === id ? move.failures : {});

/** Returns what keeps an operator's move from taking the instance off its host. A host that stops waits for none of this. */
export function whyNotSource(subject: string, host: string, fleet: FleetView): Obstacle | undefined {
  const report = fleet.reportOf(subject, host);
  const killSwitch = fleet.restraints.find((each) => each.host === host && each.killSwitch !== undefined)?.killSwitch;
  if (report === undefined || fleet.availabilityOf(host) === undefined) return { text: `the agent of ${host} does not report` };
  if (killSwitch !== undefined) return { text: `the kill switch of ${host} is active; release it with  rm ${killSwitch.path}` };
  if (fleet.availabilityOf(host) === 'changing') return { text: `a rollout is under way on ${host}`, isPassing: true };
  if (isOnItsWay(report)) return { text: 'it is starting', isPassing: true };
  if (isServing(report) && fleet.policyOf(subject)?.state === 'volatile')
    return { text: `it keeps its data only in memory (state: volatile); to give them up, run  reknit stop ${subject}  first` };
  if (isServing(report) || stateIn(report) === 'stopped') return undefined;
  return { text: `it does not serve (${report.problem?.text ?? stateIn(report)}); see  reknit why ${subject}` };
}

/** No planned move takes an instance away from its files. */
export function whyStaysWithFiles(place: Place): Obstacle | undefined {
  const files = filesKeeping(place);
  return files && { text: sayKeptFiles(place.subject, files).text };
}

export function whyNotTarget(place: Place, host: string, request: MoveRequest, fleet: FleetView): Obstacle | undefined {
  const ofFiles = whyStaysWithFiles(place);
  if (ofFiles !== undefined) return ofFiles;
  const failure = new Map(Object.entries(failuresOf(place, request.id))).get(host);
  const availability = fleet.availabilityOf(host);
  if (failure !== undefined) return { text: `the move to ${host} has failed: ${failure}` };
  if (availability === undefined) return { text: `host ${host} ${fleet.hasAgent(host) ? 'does not answer' : 'is down'}` };
  if (availability === 'changing' && request.cause !== 'stop')
    return { text: `a rollout is under way on ${host}`, isPassing: true };
  const [reason] = whyNotTake(place, { host, asker: 'controller' }, fleet);
  const text = reason?.text ?? (request.cause === 'stop' ? undefined : whyOutdated(place, host, fleet.hosts));
  return text === undefined ? undefined : { text };
}

/** Instances that stop before they start elsewhere take turns, so that the others serve meanwhile. */
export function whyNotItsTurn({ subject }: Place, { cause }: MoveRequest, fleet: FleetView): Obstacle | undefined {
  const siblings = fleet.siblingsOf(subject);
  const moving = siblings.find((each) => {
    const move = activeMove(each);
    return move !== undefined && move.phase !== 'asked' && fleet.hasAgent(ownerOf(each) ?? '');
  });
  if (moving !== undefined) return { text: `${moving.subject} moves first`, isPassing: true };
  const reports = siblings.map((each) => fleet.reportOf(each.subject, ownerOf(each) ?? ''));
  if (reports.some(isServing) || reports.every(isKeptDown)) return undefined;
  const isPassing = reports.some((each) => each !== undefined && isOnItsWay(each));
  if (cause === 'stop' && !isPassing) return undefined;
  return { text: `it would stop first, and no other instance of ${fleet.serviceOf(subject)} serves`, isPassing };
}

export function chooseTarget(place: Place, request: MoveRequest, fleet: FleetView, layout: Layout): string | Obstacle {
  const others = place.hosts.filter((host) => host !== ownerOf(place));
  const candidates = others.filter((host) => whyNotTarget(place, host, request, fleet) === undefined);
  const isSilent = (host: string): boolean => fleet.reportOf(place.subject, host) === undefined;
  const isOutdated = (host: string): boolean => whyOutdated(place, host, fleet.hosts) !== undefined;
  const best = chooseHost(place.subject, candidates, layout, isSilent, isOutdated);
  if (best !== undefined) return best;
  const obstacles = others.flatMap((host) => whyNotTarget(place, host, request, fleet) ?? []);
  return {
    text: [...new Set(obstacles.map(({ text }) => text))].join('; '),
    isPassing: obstacles.some(({ isPassing }) => isPassing),
  };
}

/** An even spread is not worth overruling a pause. */
function mayRebalance(place: Place, fleet: FleetView): boolean {
  const { subject } = place;
  const host = ownerOf(place);
  if (host === undefined || activeMove(place) !== undefined || fleet.serviceOf(subject) === undefined) return false;
  const isPaused = fleet.restraints.some(
    ({ restraint, scope, host: on }) =>
      (restraint?.mode === 'maintenance' || restraint?.mode === 'observe') &&
      (scope === subject || (scope === EVERYTHING && on === host)),
  );
  return !isPaused && isServing(fleet.reportOf(subject, host)) && whyNotSource(subject, host, fleet) === undefined;
}

/** Spreads each component, and then the totals, until no move helps. It prefers moves that interrupt no service. */
export function planRebalance(request: MoveRequest, fleet: FleetView): ReadonlyMap<Place, string> {
  const layout = servicesOf(fleet);
  const planned = new Map<Place, string>();
  const possible = fleet
    .places()
    .filter((place) => mayRebalance(place, fleet))
    .flatMap((place) => {
      const { subject, hosts } = place;
      const harm = Number(fleet.policyOf(subject)?.whenCutOff !== 'run' && fleet.siblingsOf(subject).length === 0);
      const targets = hosts.filter((host) => fleet.reportOf(subject, host) && !whyNotTarget(place, host, request, fleet));
      return targets.map((to) => ({ place, service: fleet.serviceOf(subject), from: ownerOf(place), to, harm }));
    });
  for (;;) {
    const counts = new Map<string, number>();
    for (const [subject, host] of layout)
      for (const key of [`${host}/`, `${host}/${fleet.serviceOf(subject)}`]) counts.set(key, (counts.get(key) ?? 0) + 1);
    const gain = ({ from, to }: (typeof possible)[number], service = ''): number =>
      (counts.get(`${from}/${service}`) ?? 0) - (counts.get(`${to}/${service}`) ?? 0) - 1;
    const [best] = possible
      .map((each) => ({ ...each, spread: gain(each, each.service), total: gain(each) }))
      .filter(({ place, spread, total }) => !planned.has(place) && (spread > 0 || (spread === 0 && total > 0)))
      .sort((a, b) => b.spread - a.spread || a.harm - b.harm || b.total - a.total);
    if (best === undefined) return planned;
    planned.set(best.place, best.to);
    layout.set(best.place.subject, best.to);
  }
}
