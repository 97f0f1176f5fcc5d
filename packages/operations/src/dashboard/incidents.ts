// Joins the store's incidents with this agent's journal, which is ahead of the store and needs no quorum.

import { codeAndValues } from '@reknit/base/codes';
import type { DashboardSources } from '@reknit/host/agent';
import { connectToEtcd } from '@reknit/members';
import { further, type Incident, isFinal, isPlannedChange, nextCommand, verdictOf } from '@reknit/model';
import { connectTo } from '../cluster/deployment/connections.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { existingEtcdOf } from '../cluster/store/existing-etcd.js';
import { orElse } from '../common/files.js';
import type { IncidentPage, IncidentRow } from './api.js';
import { LazyResource } from './caching.js';
import { type Entry, entryOf, IncidentRecords, newestFirst } from './incident-records.js';
import { Refused } from './refusal.js';

/** The first overview waits this long for the incidents of other hosts. Later ones have them. */
const OTHERS_WITHIN_MS = 200;

/** An election may be under way. */
const CALL = { timeoutMs: 2000 };

export interface WantedPage {
  readonly before?: string | undefined;
  readonly limit: number;
  readonly subject?: string | undefined;
}

export class Incidents {
  readonly #sources: Pick<DashboardSources, 'engine' | 'config'>;
  readonly #records: LazyResource<IncidentRecords | undefined>;

  constructor(sources: Pick<DashboardSources, 'engine' | 'config'>, cluster: FoundCluster) {
    this.#sources = sources;
    this.#records = new LazyResource((closed) => {
      const etcd = existingEtcdOf(cluster);
      if (etcd !== undefined) return new IncidentRecords(connectToEtcd(etcd, CALL), etcd.prefix, closed);
      // Where only components run, the journal is all there is.
      if (cluster.endpoints.length === 0) return undefined;
      return new IncidentRecords(connectTo(cluster, { ...CALL, keyspace: '_system' }), '', closed);
    });
  }

  /** @param own the open incidents of this agent */
  async open(own: readonly Incident[]): Promise<readonly IncidentRow[]> {
    const { engine, config } = this.#sources;
    const paged = (): readonly string[] =>
      (engine.evidence()?.hosts ?? []).flatMap(({ report }) => report?.alarms.map(({ incident }) => incident) ?? []);
    const stored = config.gossip === undefined ? undefined : await this.#usableRecords()?.open(paged, OTHERS_WITHIN_MS);
    const all = this.#withJournal([...own, ...(stored ?? [])]).filter((incident) => !isFinal(incident));
    return rowsOf(all).sort(newestFirst);
  }

  async page(wanted: WantedPage): Promise<IncidentPage> {
    const records = this.#reachableRecords();
    const stored = records && (await this.#pageFrom(records, wanted).catch(() => undefined));
    return stored ?? (await this.#pageFrom(undefined, wanted));
  }

  /** @throws Refused */
  async find(id: string): Promise<Incident> {
    const own = this.#sources.engine.incident(id);
    if (own !== undefined && isFinal(own)) return own;
    const stored = await this.#reachableRecords()
      ?.read([id])
      .catch(() => undefined);
    const [found = own] = this.#withJournal(stored ?? []);
    if (found !== undefined) return found;
    throw stored === undefined && this.#usableRecords() !== undefined
      ? new Refused('unavailable', `this agent does not know incident ${id}, and the store does not answer`)
      : new Refused('not-found', `there is no incident ${id}`);
  }

  close(): void {
    this.#records.close();
  }

  /** A store that is known to be down is not waited for. */
  #reachableRecords(): IncidentRecords | undefined {
    const isDown = this.#sources.engine.conditions().some(({ kind, state }) => kind === 'store' && state === 'down');
    return isDown ? undefined : this.#usableRecords();
  }

  /** A certificate or a password that cannot be read must not hide the conditions, which say so. */
  #usableRecords(): IncidentRecords | undefined {
    return orElse(() => this.#records.use(), undefined);
  }

  async #pageFrom(records: IncidentRecords | undefined, { before, limit, subject }: WantedPage): Promise<IncidentPage> {
    const own = new Map(this.#sources.engine.incidents().map((incident) => [incident.id, incident]));
    const stored = (await records?.index()) ?? [];
    const entries = [...stored.filter(({ id }) => !own.has(id)), ...[...own.keys()].map(entryOf)].sort(newestFirst);
    const matching = subject === undefined ? entries : entries.filter((entry) => isAbout(entry, subject));
    const last = before === undefined ? undefined : entryOf(before);
    const older = last === undefined ? matching : matching.filter((entry) => newestFirst(last, entry) < 0);
    const ids = older.slice(0, limit).map(({ id }) => id);
    const found = this.#withJournal([...ids.flatMap((id) => own.get(id) ?? []), ...((await records?.read(ids)) ?? [])]);
    return {
      source: records === undefined ? 'agent' : 'store',
      total: matching.length,
      incidents: rowsOf(found).sort((left, right) => ids.indexOf(left.id) - ids.indexOf(right.id)),
      next: older.length > limit ? ids.at(-1) : undefined,
    };
  }

  /** Returns the most advanced copy of each. */
  #withJournal(copies: readonly Incident[]): readonly Incident[] {
    const byId = new Map<string, Incident>();
    for (const copy of copies)
      byId.set(copy.id, further(byId.get(copy.id) ?? this.#sources.engine.incident(copy.id) ?? copy, copy));
    return [...byId.values()];
  }
}

/** The subject of an incident is an instance, a member, or the id of a condition. */
const isAbout = ({ subject }: Entry, name: string): boolean =>
  subject === name || subject.replace(/-\d+$/, '') === name || subject.endsWith(`/${name}`);

/** Whoever can write to the store can leave a record with missing parts, which must not hide the others. */
const rowsOf = (incidents: readonly Incident[]): IncidentRow[] => incidents.flatMap((each) => orElse(() => [rowOf(each)], []));

function rowOf(incident: Incident): IncidentRow {
  const { id, subject, change, phase, times, request, moments, cause } = incident;
  return {
    id,
    subject,
    change,
    phase,
    times,
    ...(request && { request }),
    ...(incident.rootCause && { rootCause: incident.rootCause }),
    ...(incident.tracedCause && { tracedCause: incident.tracedCause }),
    onset: moments.onset,
    verdict: verdictOf(incident),
    evidence: cause.kind === 'root' ? cause.evidence : `follows incident ${cause.id}`,
    ...(cause.kind === 'root' && cause.code !== undefined && { coded: { evidence: codeAndValues(cause) } }),
    isPlannedChange: isPlannedChange(incident),
    next: nextCommand(incident),
  };
}
