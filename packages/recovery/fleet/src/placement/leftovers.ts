// Handles the placement record of an instance that this host does not declare. An instance runs as long as any of its
// hosts declares it, so the record is passed on while one does, and deleted once none does.
import type { Millis } from '@reknit/base';
import { mayDeclare, withDigest } from './declarations.js';
import type { KnownPlace, PlacementStore } from './placement-store.js';
import { FIRST_SEEN_WITHIN_MS } from './plan-moves.js';
import { filesKeeping } from './staying.js';

export interface LeftoversOptions {
  readonly book: PlacementStore;
  readonly host: string;
  readonly now: () => Millis;
  readonly stamp: () => number;
  /** A process of it may live on this host, or be started here. */
  readonly mayLiveHere: (subject: string) => boolean;
  readonly tell: (subject: string, text: string) => void;
}

export class Leftovers {
  readonly #options: LeftoversOptions;
  /** The monotonic time at which this host first saw that a record expects it. */
  readonly #expectedSince: WeakMap<KnownPlace['place'], Millis> = new WeakMap();

  constructor(options: LeftoversOptions) {
    this.#options = options;
  }

  /** Rejects when the store does not answer. */
  async clear({ place, modRevision }: KnownPlace): Promise<void> {
    const { book, host, stamp, mayLiveHere, tell } = this.#options;
    const { subject, where, hosts, refused = [] } = place;
    const isHere = where.kind === 'at' && where.host === host;
    const isOrderedHere = where.kind === 'ordered' && where.to === host;
    // This host is its only one now, and its files are no longer those of the host that the record names.
    const isOutdated = where.kind === 'at' && !isHere && !mayDeclare(book.hosts.declarations.get(where.host), subject);
    if (isOutdated && place.files !== undefined && mayLiveHere(subject)) return book.remove(subject, modRevision);
    if (isHere ? mayLiveHere(subject) : !isOrderedHere && where.kind !== 'given-up') return;
    // The record stays too, so that the instance returns to its files if it is declared again.
    if (filesKeeping(place) !== undefined) return;
    const isWanted = hosts.some(
      (other) => other !== host && book.hosts.isHeld(other) && mayDeclare(book.hosts.declarations.get(other), subject),
    );
    if (!isWanted) return book.remove(subject, modRevision);
    if (where.kind === 'ordered') {
      const givenUp = { kind: 'given-up', from: where.from, since: stamp() } as const;
      await book.write({ ...place, refused: [...new Set([...refused, host])], where: givenUp }, modRevision);
    } else if (isHere && !this.#waitsForFile(place)) {
      // This host has no declaration left that another one could differ from.
      const next = withDigest({ ...place, refused: [host], where: { kind: 'given-up', from: host, since: stamp() } }, undefined);
      if (await book.write(next, modRevision))
        tell(subject, `${subject} is not declared here: it goes to a host that declares it`);
    }
  }

  /** A changed file reaches the hosts one after the other. Without this wait, the first of them would get all new instances. */
  #waitsForFile(place: KnownPlace['place']): boolean {
    if (place.where.kind !== 'at' || place.where.expected !== true) return false;
    const now = this.#options.now();
    const since = this.#expectedSince.get(place) ?? now;
    this.#expectedSince.set(place, since);
    return now - since < FIRST_SEEN_WITHIN_MS;
  }
}
