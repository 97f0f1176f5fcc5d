// All that a planned move is decided on: the records in the store, and what the hosts report of their instances.
import { type HostEvidence, isReporting, type SubjectReport } from '../health/evidence.js';
import { availabilitiesAmong, drainsAmong } from '../placement/closed-hosts.js';
import { declarationsAmong } from '../placement/declarations.js';
import { hasLostLease } from '../placement/hold-promises.js';
import { type Hosts, restraintsAmong } from '../placement/host-restraint.js';
import type { Availability, Drain } from '../placement/move-record.js';
import { decodeHost, hostKey, type Place } from '../placement/place.js';
import type { Records } from '../placement/read-records.js';
import type { Policy } from '../recover/actions.js';
import type { Condition } from '../store-client.js';

interface FleetSources {
  readonly records: Records;
  readonly places: () => readonly Place[];
  readonly hosts: () => readonly HostEvidence[];
  /** Returns undefined for a subject that this host does not declare. */
  readonly policyOf: (subject: string) => Policy | undefined;
}

export class FleetView implements Hosts {
  readonly restraints: Hosts['restraints'];
  readonly declarations: Hosts['declarations'];
  readonly drains: ReadonlyMap<string, Drain>;
  readonly places: FleetSources['places'];
  readonly policyOf: FleetSources['policyOf'];
  readonly #sources: FleetSources;
  readonly #availabilities: ReadonlyMap<string, Availability>;
  readonly #left: ReadonlyMap<string, readonly string[] | undefined>;
  #hosts: readonly HostEvidence[] | undefined;
  #reports: ReadonlyMap<string, SubjectReport> | undefined;

  constructor(sources: FleetSources) {
    const { records } = sources;
    this.#sources = sources;
    this.places = sources.places;
    this.policyOf = sources.policyOf;
    this.restraints = restraintsAmong(records);
    this.declarations = declarationsAmong(records);
    this.drains = drainsAmong(records);
    this.#availabilities = availabilitiesAmong(records);
    this.#left = new Map([...records].map(([key, { value }]) => [key, decodeHost(value)?.left]));
  }

  get hosts(): readonly HostEvidence[] {
    this.#hosts ??= this.#sources.hosts();
    return this.#hosts;
  }

  /** Returns the instances that its agent left running when it shut down, or undefined if it has not. */
  leftOn(host: string): readonly string[] | undefined {
    return this.#left.get(hostKey(host));
  }

  hasAgent(host: string): boolean {
    return this.#left.has(hostKey(host)) && this.leftOn(host) === undefined && !hasLostLease(host, this.#sources.records);
  }

  /** Returns undefined unless an agent runs there that takes part in planned moves. */
  availabilityOf(host: string): Availability | undefined {
    return this.hasAgent(host) ? this.#availabilities.get(host) : undefined;
  }

  unchanged(key: string): Condition {
    return { key, modRevision: this.#sources.records.get(key)?.modRevision ?? 0 };
  }

  /** Returns undefined without a fresh report. */
  reportOf(subject: string, host: string): SubjectReport | undefined {
    const evidence = this.hosts.filter(isReporting).find(({ name }) => name === host);
    return evidence?.report.subjects.find((each) => each.subject === subject);
  }

  /** Returns the component of an instance that serves. Members and jobs have none. */
  serviceOf(subject: string): string | undefined {
    this.#reports ??= new Map(this.hosts.flatMap(({ report }) => report?.subjects ?? []).map((each) => [each.subject, each]));
    const report = this.#reports.get(subject);
    return report?.isJob === true ? undefined : report?.component;
  }

  siblingsOf(subject: string): readonly Place[] {
    return this.places().filter((each) => each.subject !== subject && this.serviceOf(each.subject) === this.serviceOf(subject));
  }
}
