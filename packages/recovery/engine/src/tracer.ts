// Connects the tracing of failures to the fleet: it knows which instance listens where, asks the other hosts, and answers them.
// A repair reads one thing of what it finds: the last program of the chain.
import type { Millis } from '@reknit/base';
import { type Said, said, say } from '@reknit/base/codes';
import { placesAt, withoutText } from '@reknit/diagnosis';
import {
  factsOfOthers,
  type Inquiries,
  LEADS_MAX,
  type Lead,
  type Place,
  type Question,
  type Testimony,
  testimonyOf,
  traceFailure,
} from '@reknit/diagnosis/causes';
import { type HostEvidence, isReporting, type SubjectReport, serves, stateIn } from '@reknit/health';
import type { Examination } from '@reknit/model';
import { type BaseFact, receivedAt, shiftedFacts } from '@reknit/model';
import type { Rollout } from '@reknit/rollout';
import { DeployLog } from './deploy-log.js';
import type { HostContext, Tracing } from './host-context.js';

/** Callers that fail together share one examination, which also limits the rate of questions. */
const SHARED_MS: Millis = 3000;
const ANSWER_MS_MAX: Millis = 4000;
/** After this long a trace asks nobody else. */
const TRACE_MS_MAX: Millis = 10_000;
/** The edges change seldom, and an idle agent should not work them out again and again. */
const EDGES_FRESH_MS: Millis = 30_000;
const PLACES_FRESH_MS: Millis = 1000;
/** These bound the search for the users of an instance. */
const HOSTS_MAX = 16;
const PORTS_MAX = 64;

interface TracerOptions {
  readonly host: HostContext;
  readonly name: string;
  readonly inquiries: Inquiries | undefined;
  readonly hosts: () => readonly HostEvidence[];
  readonly rollout: (() => Rollout | undefined) | undefined;
  readonly examine: (question: Question) => Promise<Examination | undefined>;
}

interface ReportedPlace extends Place {
  readonly report: SubjectReport;
  readonly isHeard: boolean;
}

type Edges = ReturnType<Tracing['edgesOf']>;

export class Tracer implements Tracing {
  readonly #options: TracerOptions;
  readonly #answers: Map<string, { readonly until: Millis; readonly testimony: Promise<Testimony> }> = new Map();
  readonly #deploys: DeployLog = new DeployLog();
  #edges: ReadonlyMap<string, Edges> = new Map();
  #edgesAt = 0;
  /** When each instance that was stopped on request was first seen so. */
  #stoppedAt: ReadonlyMap<string, number> = new Map();
  #known: { readonly at: Millis; readonly places: readonly ReportedPlace[] } | undefined;

  constructor(options: TracerOptions) {
    this.#options = options;
  }

  edgesOf(subject: string): Edges {
    return this.#edges.get(subject);
  }

  /** Learns who calls whom. It does so more often while a process is young. */
  review(): void {
    const { host, name } = this.#options;
    const now = host.stamp();
    // One that has been removed counts as owned if all the others are.
    const isOwned = (subject: string): boolean =>
      host.supervisors.size > 0 &&
      (host.supervisors.has(subject) ? [subject] : [...host.supervisors.keys()]).every((each) => host.policy(each).isOwned);
    this.#deploys.review(this.#options.rollout?.(), now, isOwned);
    const stopped = [...host.supervisors.values()].filter(({ state }) => state.kind === 'parked');
    this.#stoppedAt = new Map(stopped.map(({ subject }) => [subject, this.#stoppedAt.get(subject) ?? now]));
    const newest = Math.max(0, ...[...host.supervisors.values()].map(({ state }) => ('since' in state ? (state.since ?? 0) : 0)));
    if (now - this.#edgesAt < Math.min(EDGES_FRESH_MS, Math.max(2 * PLACES_FRESH_MS, this.#edgesAt - newest))) return;
    this.#edgesAt = now;
    const edges = new Map<string, Edges>();
    for (const subject of host.driver.subjects) {
      const traffic = host.defects.guard(subject, () => host.driver.traffic(subject));
      if (traffic === undefined) continue;
      const { group, dependsOn, state } = host.policy(subject);
      const { listens, callees = [], standsFor, holdsData } = traffic;
      const seen = traffic.calls.flatMap((address) => placesAt(address, name, this.#places())).map(({ component }) => component);
      const calls = [...new Set([...dependsOn, ...callees, ...seen, standsFor ?? group])].filter((each) => each !== group);
      edges.set(subject, {
        ...(listens.length > 0 && { listens }),
        ...(calls.length > 0 && { calls }),
        ...(standsFor && { standsFor }),
        ...((holdsData || state === 'volatile') && { holdsData: true }),
      });
    }
    this.#edges = edges;
  }

  context(subject: string): ReturnType<Tracing['context']> {
    const fleetAddresses = this.#known?.places.flatMap(({ listens }) => listens) ?? [];
    return { clockOffsetMs: this.#options.inquiries?.clockOffsetMs(), fleetAddresses, deploys: this.#deploys.of(subject) };
  }

  withLatestDeploy(subject: string, facts: readonly BaseFact[], onset: number): readonly BaseFact[] {
    return this.#deploys.withLatest(subject, facts, onset);
  }

  async trace(subject: string, examination: Examination, onset: number): ReturnType<Tracing['trace']> {
    const { host } = this.#options;
    const places = this.#places();
    const place = places.find((each) => each.subject === subject);
    const own = place && testimonyOf(examination, place, places);
    if (place === undefined || own === undefined) {
      const stopped = places.filter(({ isStopped }) => isStopped).map((each) => each.subject);
      return { cause: undefined, isPartial: true, isImplicated: false, troubled: [], stopped };
    }
    const deadline = host.stamp() + TRACE_MS_MAX;
    let isPartial = own.signs.isPartial === true;
    const heard: BaseFact[] = [];
    const ask = async (other: ReportedPlace, question: Question): Promise<Testimony> => {
      const answer =
        host.stamp() > deadline || host.hasEnded ? fromReport(other, say('term.no-time')) : await this.#ask(other, question);
      isPartial ||= question.about === undefined && answer.signs.isPartial === true;
      if (other.component !== place.component) heard.push(...(answer.facts ?? []));
      return answer;
    };
    const usersOf = async (used: ReportedPlace): Promise<readonly Lead[]> => {
      if (host.stamp() > deadline || host.hasEnded) return [];
      const hosts = [...new Set(places.flatMap((each) => (each.isHeard ? each.host : [])))].slice(0, HOSTS_MAX);
      const question: Question = { subject: used.subject, agoMs: 0, caller: 'fails', about: 'users' };
      const answers = await Promise.all(hosts.map((each) => this.#ask({ ...used, host: each }, question)));
      return answers.flatMap(({ leads }) => leads);
    };
    const { unrelated, ...result } = await traceFailure(
      { ...toldAt(host.stamp(), own), place },
      Math.max(0, host.stamp() - onset),
      {
        places,
        ask,
        usersOf,
      },
    );
    const related = heard.filter((each) => !unrelated.includes(each.subject));
    return { ...result, isPartial, facts: factsOfOthers(related, result.cause?.chain?.at(-1)?.subject, onset) };
  }

  /** Answers another host. What an instance with an open incident logs is in the reports and the store anyway. */
  async answer(question: Question, detail: 'full' | 'codes'): Promise<Testimony> {
    const { host, name } = this.#options;
    const place = this.#places().find((each) => each.subject === question.subject);
    if (place !== undefined && question.about === 'users')
      return withoutText(await this.#ask({ ...place, host: name }, question), place);
    if (place?.host !== name) throw new Error(`${name} does not run that instance`);
    const shared = await this.#ask(place, question);
    const testimony = { ...toldAt(host.stamp(), shared), facts: shiftedFacts(shared.facts, -host.stamp()) };
    const { incident, handedOver } = host.supervisors.get(place.subject) ?? {};
    const isOpen = (incident ?? handedOver ?? place.report.rootCause) !== undefined;
    return detail === 'full' || isOpen ? testimony : withoutText(testimony, place);
  }

  #ask(place: ReportedPlace, question: Question): Promise<Testimony> {
    const { host, name } = this.#options;
    const { clock } = host.runtime;
    for (const [key, { until }] of this.#answers) if (until <= clock.now()) this.#answers.delete(key);
    const key = `${place.subject} ${place.host} ${question.about ?? question.caller}`;
    const shared = this.#answers.get(key);
    if (shared !== undefined) return shared.testimony;
    const testimony = new Promise<Testimony>((resolve) => {
      const giveUp = (): void => {
        // Its host may have been found lost during the wait.
        const latest = this.#places().find((each) => each.subject === place.subject && each.host === place.host);
        // A late examination must not withdraw the complaint about it.
        const takesTrial = place.host === name ? host.complaints?.takesTrial(place.subject, question.agoMs) : undefined;
        const absence = place.host === name ? say('term.unfinished') : say('term.no-answer', { host: place.host });
        resolve({ ...fromReport(latest ?? place, absence), takesTrial });
      };
      const timer = clock.after(ANSWER_MS_MAX, giveUp);
      void this.#fetch(place, question)
        .then((answer) => (answer ? resolve(answer) : giveUp()), giveUp)
        .then(() => timer.cancel());
    });
    this.#answers.set(key, { until: clock.now() + SHARED_MS, testimony });
    return testimony;
  }

  async #fetch(place: ReportedPlace, question: Question): Promise<Testimony | undefined> {
    const { host, name, inquiries, examine } = this.#options;
    if (place.host !== name) {
      const told = place.isHeard ? await inquiries?.ask(place.host, question) : undefined;
      const now = host.stamp();
      return told && { ...told, timeline: told.timeline && receivedAt(now, told.timeline), facts: shiftedFacts(told.facts, now) };
    }
    if (question.about === 'users')
      return { signs: { state: 'passing', clues: [], isWaiting: false }, leads: await this.#usersOf(place) };
    const onset = host.stamp() - question.agoMs;
    const examination = await examine(question);
    const { problem = say(examination?.isPartial ? 'term.unfinished' : 'term.link-failing') } = place.report;
    const testimony = examination && testimonyOf(examination, place, this.#places());
    if (testimony !== undefined)
      return { ...testimony, takesTrial: host.complaints?.takesTrial(place.subject, host.stamp() - onset) };
    const reported = fromReport(place, said(problem));
    // A caller that has stayed well beside a stopped instance does not miss it.
    const stoppedAt = this.#stoppedAt.get(place.subject);
    return stoppedAt === undefined
      ? reported
      : { ...reported, signs: { ...reported.signs, troubleMs: host.stamp() - stoppedAt } };
  }

  /** Returns this host's instances that are connected to that one, the busiest first. */
  async #usersOf(used: Place): Promise<readonly Lead[]> {
    const { host, name } = this.#options;
    const leadsThere = (address: string): boolean =>
      placesAt(address, name, this.#places()).some(({ subject }) => subject === used.subject);
    const users = host.driver.subjects.map(async (subject): Promise<Lead> => {
      const all = (await host.driver.connections(subject)) ?? [];
      const addresses = [...new Set(all.map(({ address }) => address))].filter(leadsThere);
      const ports = all.flatMap(({ address, port }) => (addresses.includes(address) ? port : []));
      return { subject, isKnown: true, connections: ports.length, usualConnections: 0, ports: ports.slice(0, PORTS_MAX) };
    });
    return (await Promise.all(users))
      .filter(({ connections }) => connections > 0)
      .sort((a, b) => b.connections - a.connections)
      .slice(0, LEADS_MAX);
  }

  /** A lost host is known by its last report, unless its instance has moved since. */
  #places(): readonly ReportedPlace[] {
    const now = this.#options.host.stamp();
    if (this.#known !== undefined && now - this.#known.at < PLACES_FRESH_MS) return this.#known.places;
    const hosts = this.#options.hosts();
    const all = hosts.flatMap((host) => placesOn(host, hosts.length)).sort((a, b) => Number(a.isHeard) - Number(b.isHeard));
    this.#known = { at: now, places: [...new Map(all.map((each) => [each.subject, each])).values()] };
    return this.#known.places;
  }
}

const toldAt = (now: number, testimony: Testimony): Testimony =>
  testimony.timeline ? { ...testimony, timeline: { ...testimony.timeline, now } } : testimony;

function placesOn(host: HostEvidence, hostCount: number): readonly ReportedPlace[] {
  const { subjects = [], replicas = [] } = host.report ?? {};
  const isHeard = isReporting(host);
  return subjects.flatMap((report) => {
    const { subject, component, isUnplaced, isJob, listens = [], calls = [], standsFor, holdsData, isStranded } = report;
    const state = stateIn(report);
    if (component === undefined || state === 'elsewhere' || (state === 'finished' && !isJob) || isUnplaced) return [];
    const isReplica = replicas.some((each) => each.subject === subject && each.term === undefined);
    const isServing = isHeard && state === 'running';
    const job = isJob ? (state === 'down' ? 'failed' : 'sound') : undefined;
    return {
      subject,
      component,
      host: host.name,
      isOnlyHost: hostCount === 1,
      listens,
      calls,
      standsFor,
      job,
      isServing,
      isReplica,
      isStopped: state === 'stopped' && !isStranded,
      holdsData: holdsData || replicas.some((each) => each.subject === subject),
      isHeard,
      report,
    };
  });
}

/** An agent that does not answer may still have reported the cause of an instance that fails. */
function fromReport({ report, isHeard }: ReportedPlace, absence: Said): Testimony {
  const { rootCause } = report;
  const state = isHeard && serves(stateIn(report)) ? 'passing' : 'failing';
  const cause = isHeard && rootCause?.chain === undefined ? rootCause : undefined;
  return {
    signs: { state, clues: [], isWaiting: false, isPartial: isHeard && stateIn(report) !== 'stopped' },
    leads: [],
    cause,
    absence,
  };
}
