// Reads the incidents of all hosts from the store. An id holds the subject and the onset, so a list is ordered and filtered by the keys
// alone, and only the records of one page are read.
import { setTimeout as sleep } from 'node:timers/promises';
import { concatBytes, utf8Decode, utf8Encode } from '@reknit/base';
import type { Client } from '@reknit/client';
import { decodeIncident, further, INCIDENT_PREFIX, type Incident, isFinal } from '@reknit/model';
import { sharedFor } from './caching.js';

/** Each page is decoded in a few milliseconds, so a repair never waits for long. */
const PAGE_KEYS = 2500;
const INDEX_LASTS_MS = 1000;
/** This many of the newest records are searched for open ones. Older open ones are paged, and so known by their ids. */
const SEARCHED_MAX = 100;
const RETRY_MS = 2000;

export interface Entry {
  readonly id: string;
  readonly subject: string;
  readonly onset: number;
}

/** Reverses `incidentId`. */
export function entryOf(id: string): Entry {
  const [, subject = id, moment = '0'] = /^(.*)-([\da-z]+)-[\da-f]{8}$/.exec(id) ?? [];
  return { id, subject, onset: Number.parseInt(moment, 36) };
}

export const newestFirst = (left: Entry, right: Entry): number =>
  right.onset - left.onset || Number(left.id < right.id) - Number(left.id > right.id);

export class IncidentRecords {
  /** The newest comes first. */
  readonly index: () => Promise<readonly Entry[]> = sharedFor(INDEX_LASTS_MS, () => this.#readIndex());
  readonly #client: Client;
  readonly #prefix: string;
  readonly #closed: AbortSignal;
  /** The records that were open when this watch began, with their changes since. */
  readonly #open: Map<string, Incident> = new Map();
  #firstSearch: Promise<void> | undefined;

  constructor(client: Client, prefix: string, closed: AbortSignal) {
    this.#client = client;
    this.#prefix = prefix + INCIDENT_PREFIX;
    this.#closed = closed;
    closed.addEventListener('abort', () => client.close());
  }

  /** Leaves out those that are missing, or of a later version. */
  async read(ids: readonly string[]): Promise<readonly Incident[]> {
    if (ids.length === 0) return [];
    const { responses } = await this.#client.kv.txn({ success: ids.map((id) => ({ range: { key: this.#prefix + id } })) });
    return responses
      .flatMap(({ responseRange }) => responseRange?.kvs ?? [])
      .flatMap(({ value }) => decodeIncident(utf8Decode(value)) ?? []);
  }

  /**
   * Returns the open incidents as they were last known. The first call begins to follow them.
   * @param paged the ids that the hosts' reports name
   */
  async open(paged: () => readonly string[], waitMs: number): Promise<readonly Incident[]> {
    this.#firstSearch ??= new Promise<void>((resolve) => {
      setTimeout(resolve, waitMs);
      void this.#follow(paged, resolve);
    });
    await this.#firstSearch;
    return [...this.#open.values()];
  }

  async #follow(paged: () => readonly string[], onSearched: () => void): Promise<void> {
    while (!this.#closed.aborted) {
      try {
        await using watch = this.#client.watch({ key: this.#prefix, prefix: true }, { signal: this.#closed });
        await watch.ready;
        const known = [...this.#open.keys(), ...paged()].slice(0, SEARCHED_MAX);
        const newest = (await this.index()).slice(0, SEARCHED_MAX).map(({ id }) => id);
        const found = [...(await this.read(known)), ...(await this.read(newest))];
        this.#open.clear();
        for (const incident of found) this.#note(incident);
        onSearched();
        for await (const { events } of watch)
          for (const { kv } of events) this.#noteChange(utf8Decode(kv.key).slice(this.#prefix.length), utf8Decode(kv.value));
      } catch {
        // The conditions tell the viewer that the store is away.
      }
      await sleep(RETRY_MS, undefined, { signal: this.#closed }).catch(() => undefined);
    }
  }

  #noteChange(id: string, record: string): void {
    const incident = decodeIncident(record);
    if (incident === undefined) this.#open.delete(id);
    else this.#note(incident);
  }

  #note(incident: Incident): void {
    if (isFinal(incident)) this.#open.delete(incident.id);
    else this.#open.set(incident.id, further(incident, this.#open.get(incident.id) ?? incident));
  }

  async #readIndex(): Promise<readonly Entry[]> {
    const entries: Entry[] = [];
    // The prefix ends with "/", and "0" is the next character.
    const rangeEnd = `${this.#prefix.slice(0, -1)}0`;
    for (let key = utf8Encode(this.#prefix); ;) {
      const { kvs, more } = await this.#client.kv.range({ key, rangeEnd, limit: PAGE_KEYS, keysOnly: true });
      entries.push(...kvs.map((kv) => entryOf(utf8Decode(kv.key).slice(this.#prefix.length))));
      const last = kvs.at(-1);
      if (!more || last === undefined) return entries.sort(newestFirst);
      key = concatBytes([last.key, Uint8Array.of(0)]);
    }
  }
}
