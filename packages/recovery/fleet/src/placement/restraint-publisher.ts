// Keeps the store's copy of this host's restraints equal to the journal's. It writes only what differs, so it costs nothing while
// nothing changes.
import { messageOf } from '@reknit/base';
import { type HostRestraint, RESTRAINTS_PREFIX, restraintKey } from './host-restraint.js';
import { type RecordSource, type Records, readRecords } from './read-records.js';

export interface RestraintPublisherOptions extends RecordSource {
  readonly host: string;
  readonly stamp: () => number;
  /** Returns the restraints that are in force now. */
  readonly ownRestraints: () => readonly HostRestraint[];
}

export class RestraintPublisher {
  /** Why the last attempt has left the copy out of date. */
  failure: string | undefined;
  readonly #options: RestraintPublisherOptions;
  readonly #prefix: string;
  #last: Promise<void> = Promise.resolve();
  #pending = 0;
  #isQueued = false;

  constructor(options: RestraintPublisherOptions) {
    this.#options = options;
    this.#prefix = `${RESTRAINTS_PREFIX}${options.host}/`;
  }

  /** @param seen the records as they were read last */
  review(seen: Records): void {
    if (this.#pending > 0) return;
    const { missing, surplus } = this.#difference(seen);
    if (missing.length + surplus.length > 0 || this.failure !== undefined) void this.publish();
  }

  /** Attempts run one after the other, so that an older one never overwrites a newer one. Never rejects. */
  publish(): Promise<void> {
    // An attempt that has not started yet covers this call too. Otherwise each stopped instance would wait out one more timeout.
    if (this.#isQueued) return this.#last;
    this.#isQueued = true;
    this.#pending++;
    this.#last = this.#last.then(async () => {
      this.#isQueued = false;
      this.failure = await this.#write().then(() => undefined, messageOf);
      this.#pending--;
    });
    return this.#last;
  }

  async #write(): Promise<void> {
    const { store, stamp, callTimeoutMs } = this.#options;
    const call = { timeoutMs: callTimeoutMs };
    const marks = await store.listKeys('_system', this.#prefix, call);
    const { missing, surplus } = this.#difference(await readRecords(this.#options, marks, new Map()));
    for (const record of missing) {
      const { until } = record;
      const lease = until === undefined ? undefined : await store.grantLease('_system', Math.max(1, until - stamp()), call);
      const put = { kind: 'put', key: restraintKey(record), value: JSON.stringify(record) } as const;
      await store.transact('_system', { when: [], writes: [lease === undefined ? put : { ...put, lease: lease.id }] }, call);
    }
    for (const key of surplus) await store.transact('_system', { when: [], writes: [{ kind: 'delete', key }] }, call);
  }

  #difference(stored: Records): { readonly missing: readonly HostRestraint[]; readonly surplus: readonly string[] } {
    const wanted = this.#options.ownRestraints();
    const keys = new Set(wanted.map(restraintKey));
    return {
      missing: wanted.filter((record) => stored.get(restraintKey(record))?.value !== JSON.stringify(record)),
      surplus: [...stored.keys()].filter((key) => key.startsWith(this.#prefix) && !keys.has(key)),
    };
  }
}
