// An operator's drain, undrain and rebalance. Each only writes its wish into the store, where the hosts find it, so it can be given on any
// host and outlives its command. Every answer rests on a new read through a quorum.

import { messageOf, toHex } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { isReporting } from '@reknit/health';
import type { Condition, Write } from '@reknit/model';
import { RequestRefused } from '@reknit/model';
import { RESTRAINTS_PREFIX } from '../placement/host-restraint.js';
import type { MoveRequest } from '../placement/move-record.js';
import {
  activeMove,
  availabilityKey,
  decodePlace,
  drainKey,
  encodePlace,
  hostKey,
  leaseKey,
  ownerOf,
  PLACEMENT_PREFIX,
  type Place,
  placeKey,
} from '../placement/place.js';
import { type Records, readRecords } from '../placement/read-records.js';
import { lastingDecisions } from './decisions.js';
import type { FleetView } from './fleet-view.js';
import type { Handover } from './handover.js';
import type { Mover } from './mover.js';
import { planRebalance } from './plan.js';
import { describeOrder, type MoveStep, type Origin, stepsOf, subjectsOn } from './steps.js';

export interface MovesReport {
  readonly request: MoveRequest;
  /** The host that is drained, undrained or stopped. */
  readonly host?: string | undefined;
  readonly steps: readonly MoveStep[];
}

interface Order {
  readonly by: string;
  readonly dryRun: boolean;
  /** The default is this host. */
  readonly host?: string | undefined;
}

/** An operator can wait for an election. */
const CALL = { timeoutMs: 5000 };

/** The requests reject with RequestRefused. */
export class MoveRequests {
  readonly #mover: Mover;
  #records: Records = new Map();

  constructor(mover: Mover) {
    this.#mover = mover;
  }

  get handover(): Handover {
    return this.#mover.handover;
  }

  /** Lists the drained hosts, as the store last had them. */
  status(): { readonly drainedHosts?: readonly string[] } {
    const drainedHosts = [...this.#mover.parts.book.hosts.drains.keys()];
    return drainedHosts.length === 0 ? {} : { drainedHosts };
  }

  async drain({ by, dryRun, host = this.#mover.parts.host }: Order): Promise<MovesReport> {
    const fleet = await this.#read();
    const request = this.#newRequest('drain', by);
    requireHost(host, fleet);
    const steps = drainSteps(host, [], request, fleet);
    if (dryRun) return { request, host, steps };
    await this.#commit([], { kind: 'put', key: drainKey(host), value: JSON.stringify({ id: request.id, by }) });
    this.#mover.parts.reporter.tell(undefined, `host ${host} is drained by ${by}`);
    // A stopped host offers nothing, but its record proves which of its instances have ended.
    const where = { kind: 'given-up', from: host, since: this.#mover.parts.context.stamp() } as const;
    const isLeft = ({ subject }: Place): boolean =>
      fleet.leftOn(host)?.includes(subject) === false &&
      steps.some((each) => each.subject === subject && each.state === 'planned');
    for (const place of fleet.places().filter(isLeft)) {
      const decisions = lastingDecisions(place.subject, host, fleet.restraints);
      await this.#put({ ...place, where, refused: [host], order: undefined, decisions }, fleet, [fleet.unchanged(hostKey(host))]);
    }
    return { request, host, steps };
  }

  async undrain({ by, dryRun, host = this.#mover.parts.host }: Order): Promise<{ host: string; wasDrained: boolean }> {
    const fleet = await this.#read();
    const wasDrained = fleet.drains.has(host);
    if (!wasDrained) requireHost(host, fleet);
    else if (!dryRun) {
      await this.#commit([], { kind: 'delete', key: drainKey(host) });
      this.#mover.parts.reporter.tell(undefined, `host ${host} is undrained by ${by}`);
    }
    return { host, wasDrained };
  }

  /** Releases the instances of a host that was removed, and deletes its hold, its drain and its restraints. */
  async forget(host: string): Promise<void> {
    const fleet = await this.#read();
    if (this.#records.has(leaseKey(host))) throw new RequestRefused(say('command.host-holds-lease', { host }));
    const where = { kind: 'given-up', from: host, since: this.#mover.parts.context.stamp() } as const;
    for (const place of fleet.places().filter((each) => ownerOf(each) === host)) {
      const decisions = lastingDecisions(place.subject, host, fleet.restraints);
      // A member must be announced to the store, so the controller replaces it like a lost one, but at once.
      const release =
        place.moveAfterMs === undefined ? { where, refused: [host], order: undefined, decisions } : { moveAfterMs: 0 };
      await this.#put({ ...place, ...release }, fleet, [fleet.unchanged(hostKey(host))]);
    }
    const isOwn = (key: string): boolean =>
      [hostKey(host), drainKey(host), availabilityKey(host)].includes(key) || key.startsWith(`${RESTRAINTS_PREFIX}${host}/`);
    for (const key of [...this.#records.keys()].filter(isOwn))
      await this.#commit([{ key: leaseKey(host), createRevision: 0 }], { kind: 'delete', key });
  }

  /** The moves that are under way already are listed too, so that a repeated command follows them. */
  async rebalance({ by, dryRun }: Order): Promise<MovesReport> {
    const fleet = await this.#read();
    const request = this.#newRequest('rebalance', by);
    for (const host of fleet.hosts) {
      const availability = fleet.availabilityOf(host.name);
      if (availability === 'changing') throw new RequestRefused(say('command.rollout-under-way', { host: host.name }));
      if (availability !== undefined && !isReporting(host))
        throw new RequestRefused(say('command.load-unknown', { host: host.name }));
    }
    const moving = fleet.places().flatMap((place) => {
      const from = activeMove(place)?.from;
      return from === undefined ? [] : [{ subject: place.subject, from }];
    });
    const steps = [...stepsOf(moving, request, fleet)];
    for (const [place, to] of planRebalance(request, fleet)) {
      const { subject, where } = place;
      if (where.kind !== 'at') continue;
      const { host: from, since } = where;
      steps.push({ subject, from, to, state: 'planned', detail: describeOrder(subject, fleet) });
      if (!dryRun) await this.#put({ ...place, move: { ...request, from, to, phase: 'asked', since, failures: {} } }, fleet);
    }
    return { request, steps };
  }

  /** Brings an earlier report up to date. */
  async follow({
    request,
    host,
    steps,
  }: Omit<MovesReport, 'steps'> & { readonly steps: readonly Origin[] }): Promise<MovesReport> {
    const fleet = await this.#read();
    if (host === undefined) return { request, steps: stepsOf(steps, request, fleet) };
    const drain = fleet.drains.get(host);
    if (drain !== undefined) return { request, host, steps: drainSteps(host, steps, { ...request, id: drain.id }, fleet) };
    return {
      request,
      host,
      steps: [{ subject: `host/${host}`, from: host, state: 'failed', detail: 'it was undrained meanwhile' }],
    };
  }

  /** Says what a stop of this host would do. */
  async planStop(): Promise<readonly MoveStep[]> {
    const { handover, parts } = this.#mover;
    const fleet = await this.#read();
    return stepsOf(subjectsOn(parts.host, fleet), this.#newRequest('stop', ''), fleet).map((step) => {
      const { subject, from } = step;
      const reason = fleet.policyOf(subject)?.replication === undefined ? handover.whyStays(subject) : undefined;
      return reason === undefined ? step : { subject, from, state: reason.isWanted ? 'stays' : 'failed', detail: reason.text };
    });
  }

  #newRequest(cause: MoveRequest['cause'], by: string): MoveRequest {
    return { id: toHex(this.#mover.parts.context.runtime.random.bytes(8)), cause, by };
  }

  async #read(): Promise<FleetView> {
    const { store } = this.#mover.parts.context;
    const records = await store
      .listKeys('_system', PLACEMENT_PREFIX, CALL)
      .then((marks) => readRecords({ store, callTimeoutMs: CALL.timeoutMs }, marks, this.#records))
      .catch(refuseWithoutStore);
    this.#records = records;
    const places = [...records.values()].flatMap(({ value }) => decodePlace(value) ?? []);
    return this.#mover.viewOf(records, () => places);
  }

  #put(place: Place, fleet: FleetView, when: readonly Condition[] = []): Promise<void> {
    const key = placeKey(place.subject);
    return this.#commit([fleet.unchanged(key), ...when], { kind: 'put', key, value: encodePlace(place) });
  }

  async #commit(when: readonly Condition[], write: Write): Promise<void> {
    const { store } = this.#mover.parts.context;
    const { committed } = await store.transact('_system', { when, writes: [write] }, CALL).catch(refuseWithoutStore);
    if (!committed) throw new RequestRefused(say('command.placement-changed'));
  }
}

function refuseWithoutStore(error: unknown): never {
  throw new RequestRefused(say('command.no-quorum', { reason: messageOf(error) }));
}

function requireHost(host: string, { hosts }: FleetView): void {
  const names = hosts.map(({ name }) => name);
  if (!names.includes(host)) throw new RequestRefused(say('command.unknown-host', { host, known: names.join(', ') }));
}

/** Nothing proves that a silent host is empty, unless it has stopped in order. */
function drainSteps(host: string, known: readonly Origin[], request: MoveRequest, fleet: FleetView): readonly MoveStep[] {
  const origins = new Map([...known, ...subjectsOn(host, fleet)].map((each) => [each.subject, each]));
  const subject = `host/${host}`;
  origins.delete(subject);
  const steps = stepsOf([...origins.values()], request, fleet);
  const evidence = fleet.hosts.find(({ name }) => name === host);
  const hasStopped = evidence?.report?.isStopping ?? (evidence?.report === undefined && fleet.leftOn(host)?.length === 0);
  if (hasStopped || (evidence !== undefined && isReporting(evidence))) return steps;
  return [...steps, { subject, from: host, state: 'failed', detail: 'its agent does not report, so what runs there is unknown' }];
}
