// All that a planned move is decided on: the records in the store, and what the hosts report of their instances.

import { type HostEvidence, isReporting, type SubjectReport } from '@reknit/health';
import type { Policy } from '@reknit/model';
import { HostRecords } from '../placement/host-records.js';
import type { Availability } from '../placement/move-record.js';
import type { Place } from '../placement/place.js';
import type { Records } from '../placement/read-records.js';

interface FleetSources {
  readonly records: Records;
  readonly places: () => readonly Place[];
  readonly hosts: () => readonly HostEvidence[];
  /** Returns undefined for a subject that this host does not declare. */
  readonly policyOf: (subject: string) => Policy | undefined;
}

export class FleetView extends HostRecords {
  readonly places: FleetSources['places'];
  readonly policyOf: FleetSources['policyOf'];
  readonly #sources: FleetSources;
  #hosts: readonly HostEvidence[] | undefined;
  #reports: ReadonlyMap<string, SubjectReport> | undefined;

  constructor(sources: FleetSources) {
    super(sources.records);
    this.#sources = sources;
    this.places = sources.places;
    this.policyOf = sources.policyOf;
  }

  get hosts(): readonly HostEvidence[] {
    this.#hosts ??= this.#sources.hosts();
    return this.#hosts;
  }

  /** Returns undefined unless an agent runs there that takes part in planned moves. */
  availabilityOf(host: string): Availability | undefined {
    return this.hasAgent(host) ? this.availabilities.get(host)?.state : undefined;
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
