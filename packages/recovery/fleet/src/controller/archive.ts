// The controller's view of the incidents in `_system`. It remembers the revisions of the final ones, so that a round
// lists the keys and reads only the records that have changed.
import type { Millis } from '@reknit/base';
import type { KeyMark, StoreClient } from '@reknit/model';
import { decodeIncident, INCIDENT_PREFIX, type Incident, isFinal } from '@reknit/model';

/** A list of keys is about 60 kB, a record about 8 kB. */
const CALL_TIMEOUT_MS: Millis = 2000;
/** One round reads at most this many records. The rest waits for the next round. */
const READ_MAX = 100;

export interface OpenRecord {
  readonly incident: Incident;
  readonly modRevision: number;
}

export interface FinalRecord extends KeyMark {
  /** It is undefined for a record of a later version. */
  readonly closedAt: number | undefined;
}

export interface ArchiveView {
  /** The incidents that are not final. */
  readonly open: readonly OpenRecord[];
  /** The final incidents, least recently written first. */
  readonly final: readonly FinalRecord[];
}

export class Archive {
  readonly #store: StoreClient;
  #final: Map<string, FinalRecord> = new Map();
  /** The round in which each key was last read. Those that have waited longest go first, so many open records starve no other. */
  #readIn: Map<string, number> = new Map();
  #round = 0;

  constructor(store: StoreClient) {
    this.#store = store;
  }

  async look(): Promise<ArchiveView> {
    const marks = await this.#store.listKeys('_system', INCIDENT_PREFIX, { timeoutMs: CALL_TIMEOUT_MS });
    const isKnown = ({ key, modRevision }: KeyMark): boolean => this.#final.get(key)?.modRevision === modRevision;
    const readIn = (key: string): number => this.#readIn.get(key) ?? 0;
    const changed = marks.flatMap((mark) => (isKnown(mark) ? [] : [mark.key])).sort((a, b) => readIn(a) - readIn(b));
    const records = await Promise.all(changed.slice(0, READ_MAX).map((key) => this.#read(key)));
    this.#round++;
    this.#readIn = new Map(changed.map((key, at) => [key, at < READ_MAX ? this.#round : readIn(key)]));
    const final = marks.filter(isKnown).flatMap(({ key }) => this.#final.get(key) ?? []);
    const open: OpenRecord[] = [];
    for (const record of records.filter((each) => each !== undefined))
      if ('incident' in record) open.push(record);
      else final.push(record);
    this.#final = new Map(final.map((record) => [record.key, record]));
    return { open, final: final.sort((a, b) => a.modRevision - b.modRevision) };
  }

  /** A record of a later version needs no attention, like a final one. */
  async #read(key: string): Promise<OpenRecord | FinalRecord | undefined> {
    const found = await this.#store.get('_system', key, { timeoutMs: CALL_TIMEOUT_MS });
    if (found === undefined) return undefined;
    const { value, modRevision } = found;
    const incident = decodeIncident(value);
    if (incident !== undefined && !isFinal(incident)) return { incident, modRevision };
    return { key, modRevision, closedAt: incident?.phase.at };
  }
}
