// What one reading of the store says about the hosts. Each host, the controller and planned moves all judge them by this.
import { parseJson } from '@reknit/base';
import type { Condition } from '@reknit/model';
import { EVERYTHING } from '@reknit/model';
import { hasLostLease } from './hold-promises.js';
import { type HostRestraint, type Hosts, RESTRAINTS_PREFIX } from './host-restraint.js';
import type { Availability, Drain } from './move-record.js';
import { availabilityKey, type Declaration, drainKey, type HostRecord, hostKey } from './place.js';
import type { Records } from './read-records.js';

export class HostRecords implements Hosts {
  readonly records: Records;
  readonly restraints: HostRestraint[];
  readonly declarations: Map<string, Declaration> = new Map();
  readonly drains: ReadonlyMap<string, Drain>;
  readonly availabilities: ReadonlyMap<string, { readonly state: Availability }>;
  readonly #holds: ReadonlyMap<string, HostRecord>;

  constructor(records: Records = new Map()) {
    this.records = records;
    this.#holds = this.#below(hostKey(''), 'agentId', 'observer');
    this.drains = this.#below(drainKey(''), 'id', 'by');
    this.availabilities = this.#below(availabilityKey(''), 'state');
    this.restraints = [...this.#below<HostRestraint>(RESTRAINTS_PREFIX, 'host', 'scope').values()];
    const close = (host: string, how: string, next: string): unknown =>
      this.restraints.push({ host, scope: EVERYTHING, closure: { host, text: `host ${host} is ${how}`, next } });
    for (const [host, { by }] of this.drains) close(host, `drained by ${by}`, `reknit host undrain ${host}`);
    for (const [host, { state }] of this.availabilities) if (state === 'stopping') close(host, state, 'reknit status');
    for (const [host, { declares }] of this.#holds)
      if (typeof declares === 'object' && declares !== null) this.declarations.set(host, declares);
  }

  /** True if the host has its hold, or its agent has shut down gracefully. */
  isHeld(host: string): boolean {
    return this.records.has(hostKey(host));
  }

  /** Returns the instances that its agent left running when it shut down, or undefined if it has not. */
  leftOn(host: string): HostRecord['left'] {
    return this.#holds.get(host)?.left;
  }

  /** True if its agent is running and could take an instance. */
  hasAgent(host: string): boolean {
    return this.isHeld(host) && this.leftOn(host) === undefined && !hasLostLease(host, this.records);
  }

  unchanged(key: string): Condition {
    return { key, modRevision: this.records.get(key)?.modRevision ?? 0 };
  }

  /** Returns the records by the rest of their keys, and leaves out those in which one of these fields is no text. */
  #below<Value>(prefix: string, ...texts: readonly string[]): ReadonlyMap<string, Value> {
    const all = [...this.records]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, { value }]) => [key.slice(prefix.length), Object(parseJson(value))] as const);
    return new Map(all.filter(([, record]) => texts.every((field) => typeof record[field] === 'string')));
  }
}
