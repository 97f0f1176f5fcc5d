// Computes which instances have to move, and to which host, from the store's records alone.

import type { Millis } from '@reknit/base';
import { type Said, said, say } from '@reknit/base/codes';
import type { Asker } from '@reknit/repair';
import { chooseHost, layoutOf } from './choose-host.js';
import { type Declarations, lastHostOf, mayDeclare } from './declarations.js';
import { askerOf, type HostRestraint, whyNotLeave, whyNotTake } from './host-restraint.js';
import { activeMove, type Place } from './place.js';
import { whyStaysOnLostHost } from './staying.js';

/** A host that was never there is given the time in which a person starts the next machine. */
export const FIRST_SEEN_WITHIN_MS: Millis = 60_000;
/** If no host has room, they are asked again after this time. */
const ASK_AGAIN_AFTER_MS: Millis = 30_000;
/** A host polls once a second, so an order that it has not taken within this time will not be taken. */
export const ORDER_MS: Millis = 10_000;

export interface MovesQuestion {
  readonly places: readonly Place[];
  /** The hosts that have their hold, or whose agent has shut down gracefully. */
  readonly held: ReadonlySet<string>;
  /** The held hosts that take new instances. */
  readonly open: ReadonlySet<string>;
  /** The current controller epoch. */
  readonly epoch: number;
  /** Returns how long the controller has seen this record unchanged, by its monotonic clock. */
  readonly ageMs: (place: Place) => Millis;
  /** The restraints of all hosts, including lost ones. The default is none. */
  readonly restraints?: readonly HostRestraint[];
  /** The declarations of the hosts that state one. By default none does. */
  readonly declarations?: Declarations;
  /** Returns how long the controller has seen nothing of the host. The default is long enough for anything. */
  readonly missingMs?: (host: string) => Millis;
  /** Tells whether the host would run an old release of it, or hold its start back. By default none would. */
  readonly isUnfit?: (place: Place, host: string) => boolean;
}

export interface PlannedMove {
  readonly place: Place;
  readonly from: string;
  readonly to: string;
  /** True if its host is gone and cannot record what has happened, so that the controller has to. */
  readonly isHostGone: boolean;
}

export interface Stranded {
  readonly place: Place;
  readonly reason: Said;
  /** The command that lets it run again. */
  readonly next: string;
}

export function planMoves(question: MovesQuestion): readonly PlannedMove[] {
  const layout = layoutOf(question.places);
  return question.places.flatMap((place) => {
    if (isSettled(place, question)) return [];
    const open = hostsFor(place, askerOf(place), question);
    const from = hostToLeave(place, { ...question, open });
    if (from === undefined) return [];
    const unrestrained = hostsFor(place, 'controller', question);
    const candidates = place.hosts.filter((host) => open.has(host));
    const wasTried = (host: string): boolean => host === from || place.refused?.includes(host) === true;
    const isUnfit = (host: string): boolean => question.isUnfit?.(place, host) === true;
    const to = chooseHost(place.subject, candidates, layout, wasTried, (host) => !unrestrained.has(host), isUnfit);
    if (to === undefined) return [];
    layout.set(place.subject, to);
    return [{ place, from, to, isHostGone: place.where.kind === 'at' }];
  });
}

/** Instances that some host would take, but for their files on a lost host or its other declaration, while none takes them. */
export function strandedAmong(question: MovesQuestion): readonly Stranded[] {
  const { places, open, restraints = [], declarations = new Map() } = question;
  return places.flatMap((place) => {
    if (isSettled(place, question)) return [];
    const stays = whyStaysOnLostHost(place);
    if (stays !== undefined) {
      const isWanted = place.hosts.some((host) => open.has(host) && mayDeclare(declarations.get(host), place.subject));
      // An instance that is stopped or paused would not have moved anyway.
      const isDue = isWanted && hostToLeave({ ...place, moves: 'by itself', files: undefined }, question) !== undefined;
      return isDue ? [{ place, reason: said(stays), next: stays.next }] : [];
    }
    const from = hostToLeave(place, question);
    const reasons = place.hosts
      .filter((host) => open.has(host))
      .map((host) => ({ host, all: whyNotTake(place, { host, asker: askerOf(place) }, { restraints, declarations }) }));
    const differing = reasons
      .filter(({ all }) => all.length === 1 && all[0]?.kind === 'other-declaration')
      .map(({ host }) => host);
    const isStranded = differing.length > 0 && reasons.every(({ all }) => all.length > 0);
    return isStranded && (from !== undefined || place.where.kind === 'given-up') ? [declaredOtherwise(place, differing)] : [];
  });
}

function declaredOtherwise(place: Place, differing: readonly string[]): Stranded {
  const [from, next] = [lastHostOf(place.where), `reknit resume ${place.subject}`];
  const step = `on one of them, apply the file that ${from} had with  reknit apply -f FILE , or start it as declared there with  ${next}`;
  const finding = `it runs nowhere: the hosts that could take it (${differing.join(', ')}) declare it differently than ${from} did`;
  return { place, reason: say('page.with-step', { finding, step }), next };
}

/** Nearly all places are, and asking every host about each would take a second in a large fleet. */
const isSettled = ({ where }: Place, { held }: MovesQuestion): boolean => where.kind === 'at' && held.has(where.host);

/** Returns the hosts that would start it. */
function hostsFor(
  place: Place,
  asker: Asker,
  { open, restraints = [], declarations = new Map() }: MovesQuestion,
): ReadonlySet<string> {
  return new Set([...open].filter((host) => whyNotTake(place, { host, asker }, { restraints, declarations }).length === 0));
}

/** Returns undefined if it is where it should be, is on its way, or must not be moved. */
function hostToLeave(
  place: Place,
  { held, open, epoch, ageMs, restraints = [], missingMs = () => Number.POSITIVE_INFINITY }: MovesQuestion,
): string | undefined {
  if (whyNotLeave(place, restraints).length > 0) return undefined;
  const { where, hosts, refused = [], moveAfterMs = 0 } = place;
  const age = ageMs(place);
  switch (where.kind) {
    case 'given-up': {
      const isAskedAgain = hosts.some((host) => open.has(host) && !refused.includes(host));
      return isAskedAgain || age > ASK_AGAIN_AFTER_MS ? where.from : undefined;
    }
    case 'ordered':
      return where.epoch !== epoch || age > ORDER_MS || !held.has(where.to) ? where.from : undefined;
    case 'at': {
      const isComing = where.expected === true && age < FIRST_SEEN_WITHIN_MS;
      // The target of a planned move may have started it already, and takes the place by itself.
      const move = activeMove(place);
      const isStarted = move?.phase === 'accepted' && move.order === 'start-first' && open.has(move.to);
      const isWaitedFor = isComing || isStarted || missingMs(where.host) < moveAfterMs;
      return held.has(where.host) || isWaitedFor ? undefined : where.host;
    }
  }
}
