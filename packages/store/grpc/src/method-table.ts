// The table finds the method of a path. It refuses unknown paths in the words of grpc-go, by which clients tell a missing
// service from a missing method.
import type { Millis } from '@reknit/base';
import { MethodCounters } from './method-counters.js';
import { type Failure, type Method, type Services, Status } from './server.js';

export type Lookup =
  | { readonly found: true; readonly method: Method; readonly counters: MethodCounters }
  | { readonly found: false; readonly failure: Failure };

export class MethodTable {
  readonly counters: readonly MethodCounters[];
  readonly #methods: ReadonlyMap<string, Lookup>;
  readonly #serviceNames: ReadonlySet<string>;

  /**
   * @param now a monotonic clock, if the duration of calls is to be measured
   * @param shared the counters of another table, in which methods of the same path then count
   */
  constructor(services: Services, now?: () => Millis, shared: readonly MethodCounters[] = []) {
    const entries = Array.from(services, ([path, method]) => ({
      path,
      method,
      counters: shared.find((each) => `/${each.service}/${each.method}` === path) ?? new MethodCounters(path, method.kind, now),
    }));
    this.counters = entries.map(({ counters }) => counters);
    this.#methods = new Map(entries.map(({ path, method, counters }) => [path, { found: true, method, counters }]));
    this.#serviceNames = new Set(Array.from(services.keys(), serviceOf));
  }

  find(path: string): Lookup {
    return this.#methods.get(path) ?? { found: false, failure: { code: Status.unimplemented, message: this.#refusal(path) } };
  }

  #refusal(path: string): string {
    const slash = path.lastIndexOf('/');
    if (slash < 1 || !path.startsWith('/')) return `malformed method name: "${path}"`;
    const service = serviceOf(path);
    return this.#serviceNames.has(service)
      ? `unknown method ${path.slice(slash + 1)} for service ${service}`
      : `unknown service ${service}`;
  }
}

const serviceOf = (path: string): string => path.slice(1, path.lastIndexOf('/'));
