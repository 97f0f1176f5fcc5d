// Gathers this host's evidence, joins it with the reports of the other hosts, and has the conditions reviewed for pages every second.
// It needs no quorum, and it repairs nothing.
import type { Millis } from '@reknit/base';
import { type HealthEvidence, type HostReport, isOfMachine, withKilledProcesses } from '@reknit/health';
import { EVERYTHING } from '@reknit/model';
import type { Scheduler } from '@reknit/rollout';
import { sleep, type Timer } from '@reknit/runtime';
import type { Executor } from '../executor.js';
import type { HostContext } from '../host-context.js';
import type { Reporter } from '../reporter.js';
import { ChangeWatch, type ChangeWatchOptions } from './change-watch.js';
import { DropoutCounter } from './dropouts.js';
import type { HealthOptions } from './options.js';
import type { PageWatch } from './page-watch.js';
import { Rest } from './rest.js';
import { ShardWatch } from './shard-watch.js';
import { StoreProbe } from './store-probe.js';
import { maintenanceLeft, subjectReport, withBoundedFacts } from './subject-report.js';

const REVIEW_EVERY_MS: Millis = 1000;
/** While something is wrong, each review adds to the time until its page. */
const URGENT_EVERY_MS: Millis = 500;
/** An agent that only watches the services of others must stay idle beside them. */
const WATCHING_EVERY_MS: Millis = 3000;
/** `reknit status` waits a second for the agent, and a store that serves answers at once. */
const REFRESH_WITHIN_MS: Millis = 300;

export interface HealthWatchOptions extends HealthOptions, Pick<ChangeWatchOptions, 'rollout'> {
  readonly host: HostContext;
  readonly name: string;
  readonly executor: Executor;
  readonly reporter: Reporter;
  readonly pages: PageWatch;
  readonly schedules: Pick<Scheduler, 'report'> | undefined;
}

export class HealthWatch {
  readonly #options: HealthWatchOptions;
  readonly #probe: StoreProbe;
  readonly #shards: ShardWatch | undefined;
  readonly #dropouts: DropoutCounter = new DropoutCounter();
  readonly #changes: ChangeWatch;
  readonly #rest: Rest = new Rest();
  readonly #beganAt: Millis;
  #timer: Timer | undefined;
  /** The report from before the supervisors were released. The other hosts get it when this agent leaves. */
  #last: HostReport | undefined;
  #isAskedToStop = false;

  constructor(options: HealthWatchOptions) {
    const { host, externalStore, shards, name, reporter, fleet } = options;
    this.#options = options;
    this.#probe = new StoreProbe(host, externalStore);
    options.executor.judge.watched = {
      storeRead: (member, bootId) => this.#probe.ofMember(member, bootId),
      isDrained: (subject) => options.isDrained?.(subject) === true,
    };
    this.#shards = shards && new ShardWatch({ ...shards, host, name, reporter, fleet });
    this.#changes = new ChangeWatch(options);
    this.#beganAt = host.runtime.clock.now();
  }

  begin(): void {
    const { runtime, settings } = this.#options.host;
    const isWell = this.#rest.lasts(runtime.clock.now(), () => this.#marksOfCalm()) || this.#review();
    const calmMs = Math.max(this.#onlyWatches ? WATCHING_EVERY_MS : REVIEW_EVERY_MS, settings.probeEveryMs);
    // A watch may show a broken service for weeks, so it keeps its slow pace then too.
    this.#timer = runtime.clock.after(isWell || calmMs > REVIEW_EVERY_MS ? calmMs : URGENT_EVERY_MS, () => this.begin());
  }

  /** Owned services get no mark when everything is stopped, so a host that has no others needs to be told. */
  noteStopOfAll(): void {
    this.#isAskedToStop = true;
  }

  /** Tells the other hosts at once. If this one is lost a moment later, they go by that report. */
  announce(): void {
    this.#options.fleet?.announce();
  }

  end(): void {
    if (this.#last === undefined) this.#changes.keepUsual();
    this.#last ??= this.report();
    this.#timer?.cancel();
  }

  /** Reads from the store once more, so that an answer to an operator is as fresh as it can be. Never rejects. */
  async refresh(): Promise<void> {
    const fresh = Promise.all([this.#probe.readNow(), this.#options.machine?.refresh()]);
    await Promise.race([fresh, sleep(this.#options.host.runtime.clock, REFRESH_WITHIN_MS)]);
  }

  async doMembersServe(): Promise<boolean> {
    const askedAt = this.#options.host.runtime.clock.now();
    await this.refresh();
    return this.#probe.haveMembersServedSince(askedAt);
  }

  evidence(): HealthEvidence {
    const { host, name, fleet } = this.#options;
    const { clock } = host.runtime;
    const hosts = [{ name, isLocal: true, ageMs: 0, report: this.report() }, ...(fleet?.hosts() ?? [])];
    return {
      now: clock.wall(),
      isStarting: clock.now() - this.#beganAt < host.settings.readyTimeoutMs,
      // Every host lists them alike, and so names the same cause first.
      hosts: hosts.sort((left, right) => Number(left.name > right.name) - Number(left.name < right.name)),
    };
  }

  report(): HostReport {
    return this.#last ?? this.#options.host.readOnly(() => this.#gather());
  }

  /** Returns whether all is well. */
  #review(): boolean {
    const { host, fleet, pages } = this.#options;
    const now = host.runtime.clock.now();
    this.#probe.readIfDue();
    this.#shards?.lookIfDue();
    this.#dropouts.look(fleet?.hosts() ?? [], now);
    const evidence = this.evidence();
    const conditions = pages.review(evidence);
    this.#changes.review(evidence, conditions);
    // A warning about the machine or a scheduled job may last for weeks, and its page is in no hurry.
    const isWell = conditions.every((each) => each.state === 'ok' || each.kind === 'schedule' || isOfMachine(each));
    // The pager takes a problem for ended if no review sees it for a few seconds, and would never find that it has lasted.
    const hasNothingToPage = pages.alarms.length === 0 && conditions.every(({ state }) => state === 'ok');
    this.#rest.begin(now, hasNothingToPage ? this.#marksOfCalm() : undefined);
    return isWell;
  }

  /** Returns undefined unless this is a watch without scheduled jobs, in which nothing fails and no change is being judged. */
  #marksOfCalm(): readonly unknown[] | undefined {
    const { host, executor, rollout, firstLook, schedules, pages } = this.#options;
    if (!this.#onlyWatches || (pages.delivery.hasChannels && firstLook?.isPending())) return undefined;
    if ((this.#changes.report() ?? schedules?.report()) !== undefined) return undefined;
    const supervisors = [...host.supervisors.values()];
    if (supervisors.some((each) => executor.examiner.isFollowing(each))) return undefined;
    return [rollout?.(), ...supervisors.flatMap(({ state, incident }) => [state, incident])];
  }

  get #onlyWatches(): boolean {
    const { host, fleet } = this.#options;
    const isWatched = (subject: string): boolean =>
      host.policy(subject).isOwned === true && host.policy(subject).mode === 'observe';
    return fleet === undefined && host.supervisors.size > 0 && [...host.supervisors.keys()].every(isWatched);
  }

  #machineReport(): HostReport['machine'] {
    const { host, machine } = this.#options;
    const report = machine?.report();
    const componentOf = (subject: string): string | undefined =>
      host.supervisors.has(subject) && host.role(subject).condition === 'component' ? host.policy(subject).group : undefined;
    return (
      report && { ...report, kills: withKilledProcesses(report.kills, host.incidents(), { now: host.stamp(), componentOf }) }
    );
  }

  #gather(): HostReport {
    const { host, executor, pages, backup, certificates } = this.#options;
    const supervisors = [...host.supervisors.values()];
    const replicas = host.roles.reports();
    const isStopped = (subject: string): boolean => host.recall(subject).mark?.endsWithAgent === true;
    const own = supervisors.filter(({ subject }) => !host.policy(subject).isOwned);
    const isStopping =
      own.length > 0 ? own.every(({ subject }) => isStopped(subject)) : supervisors.length > 0 && this.#isAskedToStop;
    return {
      subjects: withBoundedFacts(
        supervisors.flatMap(
          (supervisor) =>
            subjectReport({
              host,
              supervisor,
              view: executor.viewOf(supervisor.subject),
              judge: executor.judge,
              changes: this.#changes,
            }) ?? [],
        ),
      ),
      changes: this.#changes.report(),
      complaints: host.complaints?.report(),
      declaration: this.#options.declaration?.(),
      fallBacks: this.#options.fallBacks?.(),
      schedules: this.#options.schedules?.report(),
      store: this.#probe.report(),
      shards: this.#shards?.report(),
      replicas: replicas.length === 0 ? undefined : replicas,
      agent: this.#options.agent?.(),
      backup: backup?.(),
      certificates: certificates?.(),
      machine: this.#machineReport(),
      maintenanceMs: maintenanceLeft(host, [EVERYTHING]),
      isStopping: isStopping ? true : undefined,
      upstreams: host.upstreams?.report(),
      hold: host.places.promises?.report(),
      dropouts: this.#dropouts.report(this.#options.name, host.runtime.clock.now()),
      canPage: pages.delivery.hasChannels,
      alarms: pages.alarms,
    };
  }
}
