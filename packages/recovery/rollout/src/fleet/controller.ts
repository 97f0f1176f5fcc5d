// The controller's part in the rollouts of a fleet. The machine plans and orders the steps, and the hosts attempt them.
//
//  1. Every host has a durable copy of the record, and takes only a newer one. A new controller goes on from the newest.
//  2. A record is sent only after a quorum has confirmed the controller epoch. A host attempts a step only for the record that it
//     has, and a new controller first stamps that with a higher term, which ends the orders of the old one.
//  3. Every host that answers has the outcome of a step before the next one begins.
//  4. Each round starts from a survey of the hosts, so whatever a failed call has left undone is done by the next round.
//
// One instance orders the deploys. The restarts of each component have another one, which sleeps while none is under way.

import { backOffMs, type Millis, messageOf } from '@reknit/base';
import { say, withCode } from '@reknit/base/codes';
import type { PlannedStop } from '@reknit/fleet';
import type { DeclarationReport } from '@reknit/health';
import type { StoreClient } from '@reknit/model';
import { RequestRefused } from '@reknit/model';
import { type Runtime, sleep } from '@reknit/runtime';
import type { ComponentRules, Declaration, Share } from '../components.js';
import type { Progress } from '../contract.js';
import { DEADLINE_STEP_MS } from '../contract.js';
import { isSame } from '../difference.js';
import { holdBack, standInsFor, withAwaitedFirst } from '../last-serving.js';
import {
  compareStamps,
  currentStep,
  type FleetRecord,
  isUnderWay,
  NO_STAMP,
  processToReplace,
  type RolloutRecord,
  type Step,
  UNSEEN,
} from '../record.js';
import { assign } from './assign.js';
import { shareOf } from './follow.js';
import { Head, type Sign } from './head.js';
import type { Ages, FleetAnswer, FleetRequest, HostAnswers, HostOrder, HostSurvey } from './protocol.js';
import { checkedShares, decideApply, decideRestart, type Fleet, isBehind, presentRecord, presentShares } from './requests.js';
import { type Decision, decide, ownerOf, statusOn, subjectsAmong } from './whole.js';

export interface KnownHost {
  readonly name: string;
  /** Its agent was heard a moment ago. */
  readonly isHeard: boolean;
  readonly report: DeclarationReport | undefined;
}

export interface FleetControllerOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'random'>;
  readonly rules: ComponentRules;
  readonly store: StoreClient;
  readonly sign: Sign;
  /** With this it orders the restarts of one component. They declare nothing, so the store holds no counters for them. */
  readonly restarts?: {
    /** Tells it by this host's copy of the record. */
    isUnderWay(): boolean;
    deployed(): Declaration | undefined;
  };
  readonly host: string;
  /** Returns the controller epoch if this agent is the controller now. */
  controllerEpoch(): number | undefined;
  /** There is work for a controller, and this agent is none. */
  onStandBy(): void;
  /** Lists all hosts, this one too, in the order of the file. It makes no call. */
  hosts(): readonly KnownHost[];
  awaitedBy(stop: PlannedStop): Promise<readonly string[]>;
  /** Rejects soon after the host is no longer heard. */
  order<Order extends HostOrder>(host: string, order: Order): Promise<HostAnswers[Order['kind']]>;
}

type Check = Extract<HostOrder, { readonly kind: 'survey' }>['check'];
type Next = { readonly waitMs: Millis } | { readonly watch: string } | { readonly isAsleep: true };

const AT_ONCE: Next = { waitMs: 0 };
/** Nothing announces that an instance has arrived on another host, or that a pause has ended. */
const SOON: Next = { waitMs: 500 };
/** An idle round compares what gossip has brought, and makes no call. */
const IDLE: Next = { waitMs: 1000 };
/** A host that cannot catch up is a condition that is paged, so its retries have no end. */
const RETRY_MS = { first: 500, max: 15_000 };
/** This is two revisions in which every component of the largest file changes. */
const DIGESTS_MAX = 200;

export class FleetController {
  readonly #options: FleetControllerOptions;
  /** Why each host has not answered, or has refused the record. */
  readonly #reasons: Map<string, string> = new Map();
  /** The last time at which a step has waited for each instance to serve. */
  readonly #outAt: Map<string, Millis> = new Map();
  /** The last progress for each host, and the call that carries it. */
  readonly #told: Map<string, { readonly text: string; readonly sent: Promise<unknown> }> = new Map();
  #head: Head | undefined;
  #record: FleetRecord | undefined;
  /** This is undefined until this controller has stamped the newest record. */
  #term: number | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #waitsSince: Millis | undefined;
  #retries = 0;
  #wake: () => void = () => undefined;
  #hasEnded = false;
  #isAsleep = false;
  /** A request or a new record may have left a host behind. */
  #isDue = false;

  constructor(options: FleetControllerOptions) {
    this.#options = options;
  }

  /** Resolves after `end`, and never rejects. */
  async run(): Promise<void> {
    const { clock, log } = this.#options.runtime;
    while (!this.#hasEnded) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      const next = await this.#inTurn(() => this.#round()).catch((error): Next => {
        log.log('warn', `the rollout of the fleet has to wait: ${messageOf(error)}`);
        return this.#backOff();
      });
      const timer = 'waitMs' in next ? clock.after(next.waitMs, this.#wake) : undefined;
      await ('watch' in next ? Promise.race([woken, this.#watch(next.watch)]) : woken);
      timer?.cancel();
    }
  }

  end(): void {
    this.#hasEnded = true;
    this.#wake();
  }

  /** Call it when this host's copy of a restart has changed. */
  wakeIfAsleep(): void {
    if (this.#isAsleep) this.#wake();
  }

  /** Answers once the hosts have the record. If it rejects, nothing has changed. */
  request(request: FleetRequest): Promise<FleetAnswer> {
    return this.#inTurn(async () => {
      this.#isDue = true;
      this.wakeIfAsleep();
      await this.#lead();
      const id = this.#options.runtime.random.bytes(8).join('.');
      const { fleet, shares, decision } = await this.#consider(request, id);
      const { response = { changes: [], revision: presentRecord(fleet, id).revision, rollout: undefined }, record } = decision;
      if ('refusal' in response) throw new RequestRefused(withCode(response.refusal, 'command.change-refused'));
      // An operator who asks for a rollout that waits for a lost revision lets it go on without that.
      const next = record ?? (response.rollout !== undefined && this.#term === undefined ? this.#record : undefined);
      if (next !== undefined) await this.#issue({ ...decision, record: next }, fleet.hosts).finally(() => this.#wake());
      const rollout = response.rollout && this.#record?.rollout;
      return {
        changes: response.changes,
        revision: rollout?.revision ?? response.revision,
        ...(rollout && { rollout }),
        ...('preview' in response && { preview: response.preview }),
        hosts: fleet.hosts.map(({ host, dataDir, revision, changes, returns }) => ({
          host,
          dataDir,
          revision,
          changes,
          returns,
        })),
        behind: [...this.#reasons].map(([host, reason]) => ({ host, reason })),
        shares,
        subjects: subjectsAmong(fleet.hosts),
      };
    });
  }

  async #consider(request: FleetRequest, id: string): Promise<{ fleet: Fleet; shares: readonly Share[]; decision: Decision }> {
    if (request.kind === 'apply') {
      const { scope, readsLinks } = request;
      const wanted = request.shares.map((share) => ({ ...share, id }));
      const fleet = await this.#survey(() => ({ components: [], pages: [], shares: wanted }), { scope, readsLinks });
      const shares = checkedShares(wanted, fleet.hosts);
      return { fleet, shares, decision: decideApply(fleet, request, shares, id) };
    }
    const fleet = await this.#survey((record) => (request.kind === 'cancel' && record?.previous) || record?.declaration);
    if (request.kind === 'restart') return { fleet, shares: [], decision: decideRestart(fleet, request) };
    if (request.kind === 'cancel') return { fleet, shares: [], decision: decide(presentRecord(fleet, id), request, fleet) };
    const hosts = fleet.hosts.map((each) => ({ ...each, verified: each.target }));
    return { fleet, shares: presentShares({ ...fleet, hosts }, id), decision: { logs: [] } };
  }

  async #round(): Promise<Next> {
    const { restarts } = this.#options;
    this.#isAsleep = restarts !== undefined && !this.#isDue && !restarts.isUnderWay();
    if (this.#isAsleep) return { isAsleep: true };
    if (restarts === undefined && !this.#hasWork()) return IDLE;
    if (this.#options.controllerEpoch() === undefined) {
      this.#isDue = false;
      this.#options.onStandBy();
      return IDLE;
    }
    const head = await this.#lead();
    const fleet = await this.#survey((record) => record?.declaration);
    const { record, hosts } = fleet;
    this.#isDue = isUnderWay(record?.rollout);
    if (record === undefined) return IDLE;
    const { spread } = head.counters;
    if (this.#term === undefined && spread > record.revision) {
      this.#tell({ waitingFor: `a host that has revision ${spread}, or for  reknit apply --fleet`, isPausing: true });
      return this.#backOff();
    }
    const step = isUnderWay(record.rollout) ? currentStep(record.rollout) : undefined;
    if (step === undefined && restarts === undefined) return await this.#catchUp(record, fleet);
    if (step !== undefined && this.#term === undefined) return await this.#issue({ record, logs: [] }, hosts);
    // The end of an earlier restart must not replace one that a host has begun alone.
    const isAlone = ({ busyWith, isFollowing }: HostSurvey): boolean => busyWith !== undefined && !isFollowing;
    const late = hosts.filter((each) => isBehind(each, record) && (step !== undefined || !isAlone(each)));
    const taken = await Promise.all(late.map(({ host }) => this.#send(host, record, 'follow', hosts)));
    if (step === undefined) return IDLE;
    return taken.includes(true) ? AT_ONCE : await this.#advance(step, record, fleet);
  }

  #hasWork(): boolean {
    const reports = this.#options
      .hosts()
      .flatMap(({ isHeard, report }) => (isHeard && report?.stamp !== undefined ? [report] : []));
    return reports.some(({ stamp, isChanging }) => isChanging || compareStamps(stamp!, reports[0]!.stamp!) !== 0);
  }

  async #advance(step: Step, record: FleetRecord, fleet: Fleet): Promise<Next> {
    const { rules, hosts, reports } = fleet;
    const now = this.#options.runtime.clock.now();
    const since = this.#waitsSince ?? now;
    const assigned = assign(step, { record, hosts, isComplete: hosts.length === reports.size, waitedMs: now - since });
    // The stop passes the guard on its host. But it cannot change the order of the steps.
    const stop = { subject: step.subject, others: standInsFor(step, record.declaration, rules) };
    const isNew = assigned.kind === 'attempt' && !hosts.some(({ isAttempting, isFollowing }) => isAttempting && isFollowing);
    const awaited = isNew ? await this.#options.awaitedBy({ ...stop, host: assigned.host }) : [];
    const reordered = withAwaitedFirst(record.rollout, awaited);
    if (reordered !== undefined) return await this.#issue({ record: { ...record, rollout: reordered }, logs: [] }, hosts);
    const next = awaited.length === 0 ? assigned : holdBack(record.rollout, awaited, now - since);
    this.#waitsSince = next.kind === 'wait' && next.progress.restraint === undefined ? since : undefined;
    if (next.kind === 'wait') {
      for (const subject of awaited) this.#outAt.set(subject, now);
      this.#tell(next.progress);
      return SOON;
    }
    if (next.kind === 'attempt' && step.replaces === UNSEEN) {
      const replaces = processToReplace(statusOn(ownerOf(hosts, step.subject), step.subject)!);
      const steps = record.rollout.steps!.map((each) => (each === step ? { ...step, replaces } : each));
      return await this.#issue({ record: { ...record, rollout: { ...record.rollout, steps } }, logs: [] }, hosts);
    }
    if (next.kind === 'attempt') {
      await this.#options.order(next.host, { kind: 'attempt', stamp: record.stamp, backAgoMs: this.#backAgo(hosts) });
      return { watch: next.host };
    }
    // The way back is planned from how each instance differs from the previous declaration.
    const seen = next.step.outcome === 'failed' ? await this.#survey(() => record.previous ?? record.declaration) : fleet;
    if (seen.record !== record) return AT_ONCE;
    return await this.#issue(decide(record, { kind: 'finished', step: next.step }, seen), seen.hosts);
  }

  /** Resolves when the attempt on that host is over, or the record has changed. */
  async #watch(host: string): Promise<void> {
    const record = this.#record;
    for (let after = 0; this.#record === record && !this.#hasEnded;) {
      const answer = await this.#options.order(host, { kind: 'watch', after }).catch(() => undefined);
      // An attempt that ends at once may end so again.
      if (answer?.isAttempting !== true) return after === 0 ? await sleep(this.#options.runtime.clock, 50) : undefined;
      if (this.#record === record) this.#tell(answer.progress, host);
      after = answer.sequence;
    }
  }

  /** Hosts catch up one at a time, so that no two of them stop an instance at once. */
  async #catchUp(record: FleetRecord, { hosts, highest, rules }: Fleet): Promise<Next> {
    const late = hosts.filter((each) => isBehind(each, record) && each.busyWith === undefined);
    if (late.length === 0 || hosts.some(({ busyWith }) => busyWith === 'catch-up')) return IDLE;
    const hasUsedNumber = ({ stamp, revision, verified, target }: HostSurvey): boolean =>
      stamp.revision < record.revision && revision + Number(!isSame(rules, verified, target)) > record.revision;
    if (late.some(hasUsedNumber)) {
      if (hosts.some(({ busyWith }) => busyWith !== undefined)) return IDLE;
      const [revision, by] = [highest + 1, `the agent (revision ${record.revision} again)`];
      const rollout = { revision, by, phase: 'applied', onFailure: 'stop', changes: [], steps: [] } as const;
      const previous = record.rollout.phase === 'applied' ? record.previous : undefined;
      return await this.#issue({ record: { ...record, revision, previous, rollout }, logs: [] }, hosts);
    }
    for (const { host } of late) if (await this.#send(host, record, 'catch-up', hosts)) return AT_ONCE;
    return this.#backOff();
  }

  async #lead(): Promise<Head> {
    const { store, sign, restarts, controllerEpoch } = this.#options;
    const epoch = controllerEpoch();
    if (epoch === undefined) throw new RequestRefused(say('command.controller-changed'));
    if (this.#head?.controllerEpoch === epoch) return this.#head;
    const head = new Head(store, restarts === undefined ? sign : undefined, epoch);
    await head.read();
    this.#term = undefined;
    this.#head = head;
    return head;
  }

  /** Asks every host how it differs from a declaration, and takes up the newest record that any of them has. */
  async #survey(declarationOf: (record: FleetRecord | undefined) => Declaration | undefined, check?: Check): Promise<Fleet> {
    const { rules, host: own, restarts } = this.#options;
    const record = this.#record;
    const known = this.#options.hosts();
    for (const host of this.#reasons.keys()) if (known.every(({ name }) => name !== host)) this.#reasons.delete(host);
    const ask = async ({ name, isHeard, report }: KnownHost): Promise<readonly HostSurvey[]> => {
      try {
        // A host that has only just started is worth a call before a revision is made without it.
        if (!isHeard && check === undefined) throw new Error('its agent does not answer');
        if (isHeard && report?.stamp === undefined) throw new Error('its agent was started without  fleet.remoteCommands');
        const share = shareOf(declarationOf(record), name);
        const survey = await this.#options.order(name, { kind: 'survey', stamp: record?.stamp ?? NO_STAMP, share, check });
        if (isBehind(survey, record) && report?.problem !== undefined) this.#reasons.set(name, report.problem);
        else this.#reasons.delete(name);
        return [survey];
      } catch (error) {
        if (name === own) throw error;
        this.#reasons.set(name, messageOf(error));
        return [];
      }
    };
    const hosts = (await Promise.all(known.map(ask))).flat();
    const [newest] = hosts.flatMap(({ newer }) => newer ?? []).sort((a, b) => compareStamps(b.stamp, a.stamp));
    if (newest !== undefined) {
      this.#record = newest;
      this.#term = undefined;
      return await this.#survey(declarationOf, check);
    }
    const reported = restarts === undefined ? known.map(({ report }) => report) : [];
    const revisions = [record, ...hosts, ...reported].map((each) => each?.revision ?? 0);
    const highest = Math.max(this.#head!.counters.issued, ...revisions);
    const deployed = restarts === undefined ? record?.declaration : restarts.deployed();
    return { rules, record, deployed, hosts, highest, reports: new Map(known.map(({ name, report }) => [name, report])) };
  }

  async #issue({ record: next, logs }: Decision, hosts: readonly HostSurvey[]): Promise<Next> {
    const { runtime, host: own } = this.#options;
    const head = this.#head!;
    const term = this.#term ?? Math.max(head.counters.term, this.#record?.stamp.term ?? 0) + 1;
    const record = this.#stamped(next!, term, hosts);
    await head.confirm({ term, issued: Math.max(head.counters.issued, record.revision) });
    this.#record = record;
    this.#term = term;
    this.#waitsSince = undefined;
    for (const { level, text, subject } of logs) runtime.log.log(level, text, subject === undefined ? undefined : { subject });
    const due = hosts.map(({ host }) => host).filter((host) => isUnderWay(record.rollout) || !record.missed.includes(host));
    // This host comes last. A revision that it alone had when it died would begin whenever it returns.
    await Promise.all(due.filter((host) => host !== own).map((host) => this.#send(host, record, 'follow', hosts)));
    if (due.includes(own)) await this.#send(own, record, 'follow', hosts);
    if (head.counters.spread !== record.revision) await head.confirm({ spread: record.revision }).catch(() => undefined);
    return AT_ONCE;
  }

  #stamped({ declaration, previous, revision, rollout }: RolloutRecord, term: number, hosts: readonly HostSurvey[]): FleetRecord {
    const last = this.#record;
    const isSameRollout = last?.rollout.revision === rollout!.revision;
    // The plan of a new declaration covers every host that has answered, whatever it has missed before.
    const isPlanned = !isSameRollout && rollout!.onFailure === 'restore';
    const takesPart = (name: string): boolean =>
      hosts.some((each) => each.host === name && (isPlanned || !isBehind(each, last))) &&
      !(isSameRollout && last.missed.includes(name));
    const shares = [...(declaration.shares ?? []), ...(previous?.shares ?? [])];
    const digests = shares.flatMap(({ components }) => components.flatMap(({ policy }) => policy.digest ?? []));
    const madeAt = last?.revision === revision ? last.stamp.madeAt : Math.round(this.#options.runtime.clock.wall());
    return {
      declaration,
      previous,
      revision,
      rollout: { ...rollout!, isOfFleet: true },
      stamp: { revision, madeAt, term, sequence: (last?.stamp.sequence ?? 0) + 1 },
      missed: this.#options.hosts().flatMap(({ name }) => (takesPart(name) ? [] : [name])),
      digests: [...new Set([...digests, ...(last?.digests ?? [])])].slice(0, DIGESTS_MAX),
    };
  }

  /** Returns whether the host has taken the record. */
  async #send(host: string, record: FleetRecord, how: 'follow' | 'catch-up', hosts: readonly HostSurvey[]): Promise<boolean> {
    const order = { kind: 'follow', record, catchesUp: how === 'catch-up', backAgoMs: this.#backAgo(hosts) } as const;
    const { refusal } = await this.#options.order(host, order).catch((error) => ({ refusal: messageOf(error) }));
    if (refusal === undefined) this.#retries = 0;
    else this.#reasons.set(host, refusal);
    return refusal === undefined;
  }

  /** Lets `status` and a watching command on any host say what the step waits for. Nothing waits for these calls. */
  #tell(progress: Progress, source?: string): void {
    const order = { kind: 'progress', stamp: this.#record!.stamp, progress } as const;
    const endsAt = (progress.leftMs ?? Number.NaN) + this.#options.runtime.clock.now();
    const text = JSON.stringify([order.stamp, { ...progress, leftMs: Math.round(endsAt / DEADLINE_STEP_MS) }]);
    for (const { name, isHeard } of this.#options.hosts()) {
      const last = this.#told.get(name);
      if (!isHeard || name === source || last?.text === text) continue;
      const send = (): unknown => this.#told.get(name)?.text === text && this.#options.order(name, order).catch(() => undefined);
      this.#told.set(name, { text, sent: (last?.sent ?? Promise.resolve()).then(send) });
    }
  }

  #backAgo(hosts: readonly HostSurvey[]): Ages {
    const now = this.#options.runtime.clock.now();
    const waitedFor = [...this.#outAt].map(([subject, at]) => [subject, now - at] as const);
    const all = [...waitedFor, ...hosts.flatMap(({ backAgoMs }) => Object.entries(backAgoMs))];
    // The last entry of an instance counts, so that is its latest return.
    return Object.fromEntries(all.sort(([, a], [, b]) => b - a));
  }

  #backOff(): Next {
    return { waitMs: backOffMs(RETRY_MS, this.#retries++) };
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => undefined);
    return result;
  }
}
