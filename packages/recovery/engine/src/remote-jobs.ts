// Holds a first start back until the jobs that it needs on other hosts have finished, as their reports tell.
//
// Nothing waits that has had its job: once this agent has heard of the job's end or of a dependant that serves, a later run holds
// nothing back. So a crash, a move and the loss of the job's host never wait for it.
import type { Millis } from '@reknit/base';
import type { FleetLink } from '@reknit/fleet';
import { FIRST_SEEN_WITHIN_MS } from '@reknit/fleet';
import type { HostEvidence, SubjectReport } from '@reknit/health';
import { isElsewhere, isServing } from '@reknit/health';
import type { AwaitedJobs, HostContext } from './host-context.js';

/** `unheard` means that its host may still be starting. */
type Progress = 'unheard' | 'pending' | 'over';

export class RemoteJobs implements AwaitedJobs {
  readonly #host: HostContext;
  readonly #fleet: FleetLink;
  readonly #beganAt: Millis;
  /** The jobs that nothing waits for any more. */
  readonly #over: Set<string> = new Set();

  constructor(host: HostContext, fleet: FleetLink) {
    this.#host = host;
    this.#fleet = fleet;
    this.#beganAt = host.runtime.clock.now();
  }

  begin(changed: readonly string[] = []): void {
    const host = this.#host;
    // What an orderly stop has not ended was running when the last agent or the machine went away.
    for (const subject of host.driver.subjects.filter((each) => !changed.includes(each))) {
      const { process, exits } = host.recall(subject);
      if (process !== undefined || exits.length > 0) for (const job of host.policy(subject).jobs ?? []) this.#over.add(job);
    }
    this.#fleet.onReport?.(() => {
      for (const subject of host.driver.subjects) this.awaitedBy(subject);
    });
  }

  awaitedBy(subject: string): readonly string[] {
    const { jobs = [], group } = this.#host.policy(subject);
    return jobs.filter((job) => this.#progressOf(job, group) !== 'over');
  }

  unheardBy(subject: string): readonly string[] {
    const { jobs = [], group } = this.#host.policy(subject);
    return jobs.filter((job) => this.#progressOf(job, group) === 'unheard');
  }

  #progressOf(job: string, dependant: string): Progress {
    if (this.#over.has(job) || this.#runsHere(job)) return 'over';
    const hosts = this.#fleet.hosts();
    // An instance that has moved on from a lost host is judged by its new one.
    const instances = reportsOf(
      job,
      hosts.toSorted((a, b) => (b.ageMs ?? 0) - (a.ageMs ?? 0)),
    );
    const claims = [...new Map(instances.filter((each) => !isElsewhere(each)).map((each) => [each.subject, each])).values()];
    const serves = reportsOf(dependant, hosts).some(isServing);
    if (serves || (claims.length > 0 && !claims.some(({ isAwaited }) => isAwaited === true))) {
      this.#over.add(job);
      return 'over';
    }
    if (claims.length > 0) return 'pending';
    // The report of the job's host may be older than its arrival there.
    const mayCome = instances.length > 0 || hosts.some(isUnheard);
    return mayCome && this.#host.runtime.clock.now() - this.#beganAt < FIRST_SEEN_WITHIN_MS ? 'unheard' : 'over';
  }

  /** The engine knows such a job first-hand. */
  #runsHere(job: string): boolean {
    const host = this.#host;
    return host.driver.subjects.some((each) => host.policy(each).group === job && host.places.elsewhere(each) === undefined);
  }
}

const isUnheard = ({ ageMs }: HostEvidence): boolean => ageMs === undefined;

/** The last report of a lost host counts too: it still tells whether the job had finished. */
const reportsOf = (component: string, hosts: readonly HostEvidence[]): readonly SubjectReport[] =>
  hosts.flatMap(({ report }) => report?.subjects.filter((each) => each.component === component) ?? []);
