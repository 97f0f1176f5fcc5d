// Remembers how many keys follow a page of a paginated range. A client asks for the next page at the same revision, where nothing
// changes, so the rest is counted once instead of for each page.

/** A range whose first page has been read. */
export interface PagePlace {
  readonly revision: number;
  /** Binary strings, as in a KeyInterval. */
  readonly from: string;
  readonly to: string | undefined;
}

/** The number of readers that are remembered. A reader that is forgotten pays for one more count. */
const PLACES_MAX = 1000;
const KEYS_BYTES_MAX = 2000;

export class PageCounts {
  /** The oldest entry comes first. */
  readonly #counts = new Map<string, number>();

  get(place: PagePlace): number | undefined {
    return this.#counts.get(nameOf(place));
  }

  note(place: PagePlace, count: number): void {
    const { from, to = '' } = place;
    if (from.length + to.length > KEYS_BYTES_MAX) return;
    this.#counts.set(nameOf(place), count);
    if (this.#counts.size <= PLACES_MAX) return;
    const [oldest] = this.#counts.keys();
    this.#counts.delete(oldest!);
  }
}

const nameOf = ({ revision, from, to }: PagePlace): string =>
  `${revision} ${from.length} ${from}${to === undefined ? '' : ` ${to}`}`;
