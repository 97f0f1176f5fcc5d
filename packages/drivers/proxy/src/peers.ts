// The instances that a proxy or a sentinel may lead to. They change while it runs, because a restart would end its connections.
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Address, isSameAddress } from './route-protocol.js';

/** Names the file in which the agent records the declaration of this process. */
export const RECORD_VARIABLE = 'REKNIT_START_RECORD';
/** A new instance needs longer than this to copy the data and become the primary. */
const READ_EVERY_MS = 500;

export class Peers {
  #all: readonly Address[];
  readonly #listeners: (() => void)[] = [];

  constructor(all: readonly Address[]) {
    this.#all = all;
  }

  /** Instances that share an address share a route. */
  get addresses(): readonly string[] {
    return [...new Set(this.#all.map(({ address }) => address))];
  }

  has(instance: Address): boolean {
    return this.#all.some((peer) => isSameAddress(peer, instance));
  }

  /** Starts a watch for each present and future address. Its signal is aborted when the address goes, or with `until`. */
  watchEach(until: AbortSignal, watch: (address: string, signal: AbortSignal) => void): void {
    const watches = new Map<string, AbortController>();
    const update = (): void => {
      const wanted = until.aborted ? [] : this.addresses;
      for (const address of [...watches.keys()].filter((each) => !wanted.includes(each))) {
        watches.get(address)!.abort();
        watches.delete(address);
      }
      for (const address of wanted.filter((each) => !watches.has(each))) {
        watches.set(address, new AbortController());
        watch(address, watches.get(address)!.signal);
      }
    };
    this.#listeners.push(update);
    until.addEventListener('abort', update);
    update();
  }

  /** Never resolves. The record of an earlier process, which a full disk may have left, does not count. */
  async followRecord(path: string, log: (line: string) => void): Promise<never> {
    const read = async (): Promise<readonly Address[] | undefined> => {
      const record = JSON.parse(await readFile(path, 'utf8'));
      return record.process.pid === process.pid ? JSON.parse(record.component.command[1]).peers : undefined;
    };
    for (; ; await sleep(READ_EVERY_MS, undefined, { ref: false })) {
      const next = await read().catch(() => undefined);
      if (next === undefined || JSON.stringify(next) === JSON.stringify(this.#all)) continue;
      this.#all = next;
      log(`the instances are now at ${this.addresses.join(', ')}`);
      for (const listener of this.#listeners) listener();
    }
  }
}
