// Each of these writes has its own key, so the key's version says how often it was applied. Every second write is a transaction.
import { type Client, createClient, type Transport } from '@reknit/client';
import { createPutRequest, createRequestOp, createTxnRequest, encodePutRequest, encodeTxnRequest } from '@reknit/etcd-api';
import { CheckedWriter } from '../kit/index.js';
import { createEtcdLikeTransport, writeAsEtcdsClient } from './repeating-writer.js';

export interface UniqueCounts {
  readonly sent: number;
  /** The number of writes whose key exists. */
  readonly applied: number;
  /** The keys of the writes that were applied more than once. */
  readonly repeated: readonly string[];
}

const PREFIX = 'once/';
/** A write of this key through a member is ordered after all that the member had forwarded. */
const LAST = `${PREFIX}last`;
const COUNT_WITHIN_MS = 15_000;
const DIGITS = 12;
const PAGE = 5000;
const CLIENTS_PER_MEMBER = 3;
/** This keeps the writes few enough to leave their keys in the store until they are counted. */
const THINK_TIME_MS = 30;
/** Some clients give up during a member's stall, and others outlast it. */
const TIMEOUT_MS = { min: 100, spread: 3000 };

const keyOf = (number: number): string => PREFIX + String(number).padStart(DIGITS, '0');

export class UniqueWrites {
  readonly #transport: Transport = createEtcdLikeTransport();
  readonly #client: Client;
  readonly #endpoints: readonly string[];
  readonly #underWay: Set<Promise<boolean>> = new Set();
  #load: CheckedWriter<readonly string[]> | undefined;
  #next = 0;
  /** The writes before this number were counted. */
  #counted = 0;
  /** The value of `#next` at the last call of `count`. Earlier writes have had time to arrive. */
  #settled = 0;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    this.#client = createClient({ endpoints, timeoutMs: COUNT_WITHIN_MS });
  }

  /**
   * @param endpoints are tried in turn
   * @param transport lets the write use other connections
   * @returns whether the write was acknowledged
   */
  write(endpoints: readonly string[], timeoutMs: number, transport: Transport = this.#transport): Promise<boolean> {
    const number = this.#next++;
    const put = createPutRequest({ key: Buffer.from(keyOf(number)) });
    const request =
      number % 2 === 0
        ? { path: '/etcdserverpb.KV/Put', message: encodePutRequest(put) }
        : {
            path: '/etcdserverpb.KV/Txn',
            message: encodeTxnRequest(createTxnRequest({ success: [createRequestOp({ requestPut: put })] })),
          };
    const written = writeAsEtcdsClient(transport, endpoints, { ...request, timeoutMs });
    this.#underWay.add(written);
    return written.finally(() => this.#underWay.delete(written));
  }

  /** Writes to every member all the time, until `countRest`. */
  startLoad(random: () => number): void {
    const inTurn = this.#endpoints.map((_, home, all) => [...all.slice(home), ...all.slice(0, home)]);
    this.#load = new CheckedWriter<readonly string[]>({
      targets: inTurn.flatMap((endpoints) => Array(CLIENTS_PER_MEMBER).fill(endpoints)),
      connect: (endpoints) => ({ write: () => this.write(endpoints, TIMEOUT_MS.min + random() * TIMEOUT_MS.spread) }),
      pauseMs: THINK_TIME_MS,
    }).start();
  }

  /** Counts the writes sent before the previous call, whose late copies have arrived by now, and deletes their keys. */
  async count(): Promise<UniqueCounts> {
    // The versions in the store are the evidence, so a long soak need not keep the answers.
    this.#load?.writes.splice(0);
    const before = this.#settled;
    this.#settled = this.#next;
    return this.#countBefore(before);
  }

  /** Stops the load, and counts the remaining writes. */
  async countRest(): Promise<UniqueCounts> {
    await Promise.all([this.#load?.stop(), ...this.#underWay]);
    // A silent member is ignored. The writes that it still holds were not acknowledged and do not count as missing.
    await Promise.allSettled(this.#endpoints.map((endpoint) => this.#client.kv.put({ key: LAST }, { endpoint })));
    return this.#countBefore(this.#next);
  }

  close(): void {
    void this.#load?.stop();
    this.#transport.close();
    this.#client.close();
  }

  async #countBefore(end: number): Promise<UniqueCounts> {
    const { kv } = this.#client;
    const [first, rangeEnd] = [this.#counted, keyOf(end)];
    this.#counted = end;
    const repeated: string[] = [];
    let applied = 0;
    for (let key = keyOf(first), more = first < end; more;) {
      const page = await kv.range({ key, rangeEnd, limit: PAGE, keysOnly: true });
      for (const { key: found, version } of page.kvs) if (version > 1) repeated.push(Buffer.from(found).toString());
      applied += page.kvs.length;
      more = page.more;
      if (more) key = `${Buffer.from(page.kvs.at(-1)!.key).toString()}\0`;
    }
    if (applied > 0) await kv.deleteRange({ key: keyOf(first), rangeEnd });
    return { sent: end - first, applied, repeated };
  }
}
