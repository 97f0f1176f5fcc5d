// The only part of a fleet's rollouts that is in the store: three counters, by which a controller learns of revisions whose hosts
// are all down. They start nothing. A forged value is ignored, and an old one only knows less.
import { parseJson } from '@reknit/base';
import type { StoreClient } from '@reknit/model';
import { CONTROLLER_KEY } from '@reknit/model';

const HEAD_KEY = 'reknit/rollout';
const CALL = { timeoutMs: 3000 };

interface Counters {
  readonly term: number;
  /** The highest revision that a host may have been sent. */
  readonly issued: number;
  /** The highest revision that all answering hosts have been sent. */
  readonly spread: number;
}

/** Returns a MAC of the text for each secret that is accepted now, that of the current one first. */
export type Sign = (text: string) => readonly string[];

const textOf = ({ term, issued, spread }: Counters): string => JSON.stringify([HEAD_KEY, term, issued, spread]);

export class Head {
  readonly controllerEpoch: number;
  counters: Counters = { term: 0, issued: 0, spread: 0 };
  readonly #store: StoreClient;
  readonly #sign: Sign | undefined;

  /** @param sign undefined if the counters are kept only in memory */
  constructor(store: StoreClient, sign: Sign | undefined, controllerEpoch: number) {
    this.#store = store;
    this.#sign = sign;
    this.controllerEpoch = controllerEpoch;
  }

  /** Rejects when the store does not answer. */
  async read(): Promise<void> {
    if (this.#sign === undefined) return;
    const found = await this.#store.get('_system', HEAD_KEY, CALL);
    const { term, issued, spread, mac } = Object(parseJson(found?.value ?? ''));
    if (this.#sign(textOf({ term, issued, spread })).includes(mac)) this.counters = { term, issued, spread };
  }

  /** Rejects unless a quorum confirms that the controller epoch is still in force. */
  async confirm(raised: Partial<Counters>): Promise<void> {
    const before = textOf(this.counters);
    this.counters = { ...this.counters, ...raised };
    // A store that refuses writes must not keep a broken version running, so a read is proof enough.
    if (this.#sign !== undefined && textOf(this.counters) !== before && (await this.#write(this.#sign).catch(() => false)))
      return;
    const controller = await this.#store.get('_system', CONTROLLER_KEY, CALL);
    if (controller?.createRevision !== this.controllerEpoch) throw new Error('another agent has become the controller');
  }

  async #write(sign: Sign): Promise<boolean> {
    const value = JSON.stringify({ ...this.counters, mac: sign(textOf(this.counters))[0] });
    const when = [{ key: CONTROLLER_KEY, createRevision: this.controllerEpoch }];
    return (await this.#store.transact('_system', { when, writes: [{ kind: 'put', key: HEAD_KEY, value }] }, CALL)).committed;
  }
}
