// The one rule by which a failover, a planned move and a new instance get their host.
import { componentOf } from '@reknit/model';
import { activeMove, ownerOf, type Place } from './place.js';

/** The host of each instance once the moves under way are over. */
export type Layout = Map<string, string | undefined>;
type Drawback = (host: string) => boolean;

export const nextHostOf = (place: Place): string | undefined =>
  activeMove(place)?.to ?? (place.where.kind === 'ordered' ? place.where.to : ownerOf(place));

export const layoutOf = (places: readonly Place[]): Layout => new Map(places.map((each) => [each.subject, nextHostOf(each)]));

/** Avoids each drawback in turn. Then the fewest instances of its component decide, the fewest of all, and the order of `hosts`. */
export function chooseHost(subject: string, hosts: readonly string[], layout: Layout, ...avoid: Drawback[]): string | undefined {
  const others = [...layout].filter(([each]) => each !== subject);
  const siblings = others.filter(([each]) => componentOf(each) === componentOf(subject));
  const loads = [siblings, others].map((some) => (host: string) => some.filter(([, on]) => on === host).length);
  return [...avoid, ...loads].reduce((left, costOf) => {
    const costs = left.map((host) => Number(costOf(host)));
    const least = Math.min(...costs);
    return left.filter((_, at) => costs[at] === least);
  }, hosts)[0];
}
