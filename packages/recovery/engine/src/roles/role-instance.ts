// Ties the role machine of one instance to its supervisor, its driver and its incident.

import { type Millis, toHex } from '@reknit/base';
import { said, say } from '@reknit/base/codes';
import type { HeardReport, RoleReport, RoleRestraint, RoleView } from '@reknit/failover';
import { InstanceBackup, mayBePrimary, RoleExecutor } from '@reknit/failover';
import type { Peer, ReplicationSettings } from '@reknit/model';
import { describeChoices } from '@reknit/model';
import { reasonOf, whyNot } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Executor } from '../executor.js';
import type { HostContext } from '../host-context.js';
import { agentView } from '../host-view.js';
import type { Reporter } from '../reporter.js';
import { processOf } from '../supervisor/contract.js';
import { FailoverIncident } from './failover-incident.js';
import type { ReplicationOptions } from './options.js';

/** This outlasts an election of the store's leader. */
const LEVEL_WITHIN_MS: Millis = 5000;

export interface RoleInstanceOptions extends ReplicationOptions {
  readonly host: HostContext;
  readonly executor: Executor;
  readonly reporter: Reporter;
  readonly component: string;
  readonly self: Peer;
  readonly settings: ReplicationSettings;
  readonly others: (instance: RoleInstance) => Pick<RoleView, 'reports' | 'undeclared' | 'dropouts'>;
  readonly onNews: (instance: RoleInstance) => void;
}

export class RoleInstance {
  readonly component: string;
  readonly incident: FailoverIncident;
  readonly role: RoleExecutor;
  readonly backup: InstanceBackup;
  self: Peer;
  settings: ReplicationSettings;
  /** When it last had a process or work to do. */
  activeAt: Millis;
  readonly #options: RoleInstanceOptions;
  /** The last process, if its role has ended it. */
  #ended: string | undefined;
  #last: { readonly report: RoleReport; readonly at: Millis } | undefined;

  constructor(options: RoleInstanceOptions) {
    const { host, executor, reporter, component, self } = options;
    const { clock } = host.runtime;
    const { subject } = self;
    const key = `${component}.${self.name}`;
    this.#options = options;
    this.component = component;
    this.self = self;
    this.settings = options.settings;
    this.activeAt = clock.now();
    this.incident = new FailoverIncident({ host, reporter, component, self });
    this.role = new RoleExecutor({
      ...{ clock, store: host.store, level: host.level, watchdog: options.watchdogOf(subject) },
      memory: options.recall(key) ?? { epoch: 0, version: 0 },
      driver: () => options.driverOf(subject, this.#process !== undefined),
      lastDriver: () => options.driverOf(subject, true),
      view: () => this.#view(),
      guard: (work) => host.defects.guard(subject, work),
      checkDisk: () => options.checkDisk(subject),
      isKilled: () => this.#identity !== undefined && options.isKilled(subject, this.#identity),
      remember: (memory) => options.remember(key, memory),
      onReleased: () => executor.send(subject, { kind: 'arrive', incident: undefined }),
      endProcess: (how, reason) => {
        this.#ended = this.#process;
        executor.send(subject, { kind: 'leave', reason, how });
      },
      tell: (text) => reporter.tell(subject, `${subject}: ${text}`),
      page: (text) =>
        reporter.notify({
          subject: `copy/${subject}`,
          key: `${Math.round(host.wall())}`,
          ...say('page.set-aside', { reason: say('instance.named', { name: subject, reason: text }) }),
          next: `reknit copies ${options.component}`,
        }),
      onNews: () => options.onNews(this),
      afterStep: (report, failover) => {
        this.#last = { report: this.#withBackup(this.#withFencing(report)), at: clock.now() };
        if ((this.#process ?? this.#ended) !== this.#ended) this.#ended = undefined;
        if (this.#process !== undefined || report.activity !== undefined) this.activeAt = clock.now();
        this.incident.follow(failover, (report.observation?.replicas?.length ?? 0) > 0, this.backup.choices(report));
      },
    });
    this.backup = this.#newBackup(key);
  }

  #newBackup(key: string): InstanceBackup {
    const options = this.#options;
    const { host, reporter, component } = options;
    const { name, subject } = options.self;
    return new InstanceBackup({
      ...{ clock: host.defects.clockOf(subject), component, name, role: this.role, memory: options.recallBackup?.(key) },
      driver: () => options.driverOf(subject, this.#process !== undefined).backup,
      database: () => options.driverOf(subject, this.#process !== undefined),
      replication: () => this.settings,
      others: () => options.others(this).reports,
      isParked: () => this.#view().isParked,
      level: () => host.level.look({ timeoutMs: LEVEL_WITHIN_MS }).then(() => host.level.inUse()),
      newId: () => toHex(host.runtime.random.bytes(8)),
      remember: (memory) => options.rememberBackup?.(key, memory),
      tell: (text) => (host.hasEnded ? undefined : reporter.tell(subject, `${subject}: ${text}`)),
      onNews: () => options.onNews(this),
    });
  }

  end(): void {
    this.role.end();
    this.backup.end();
  }

  #withBackup(report: RoleReport): RoleReport {
    const backup = this.backup.report();
    if (backup === undefined) return report;
    const choices = this.backup.choices(report);
    const advice = choices[0] && { text: describeChoices(choices, this.#options.host.wall()), next: choices[0].command };
    return { ...report, backup, advice };
  }

  /** Nobody hands over to a replica that cannot be fenced. Such a primary may outlive its lease, so replacing it needs an approval. */
  #withFencing(report: RoleReport): RoleReport {
    const text = this.settings.peers.length > 1 ? this.#options.fencingProof?.failure : undefined;
    if (text === undefined) return report;
    if (report.term !== undefined) return { ...report, restraint: report.restraint ?? { kind: 'passive', text } };
    return report.observation?.upstream === undefined ? report : { ...report, restraint: { kind: 'off', text } };
  }

  #whyUnfenceable(): string | undefined {
    const proof = this.settings.peers.length > 1 ? this.#options.fencingProof : undefined;
    proof?.begin();
    return proof?.isProven === false ? (proof.failure ?? 'its fencing watchdog is being tested') : undefined;
  }

  report(): RoleReport {
    return this.#withBackup(this.#withFencing(this.role.report()));
  }

  /** Its report as of its last step, for the other instances of this host. */
  get heard(): HeardReport | undefined {
    return this.#last && { report: this.#last.report, ageMs: this.#options.host.runtime.clock.now() - this.#last.at };
  }

  /** Another instance is declared that may be promoted. */
  get hasSuccessor(): boolean {
    return this.settings.peers.some(({ name }) => name !== this.self.name && mayBePrimary(this.settings, name));
  }

  get isOwedStart(): boolean {
    return this.#ended !== undefined && this.#process === undefined;
  }

  get #identity(): ProcessIdentity | undefined {
    const { state } = this.#options.host.supervisors.get(this.self.subject) ?? {};
    return state && processOf(state);
  }

  get #process(): string | undefined {
    const process = this.#identity;
    return process && `${process.pid}.${process.startTime}`;
  }

  #view(): RoleView {
    const { host, others } = this.#options;
    const { component, self, settings } = this;
    const { state, incident } = host.supervisors.get(self.subject) ?? {};
    const { reports, undeclared, dropouts } = others(this);
    return {
      now: host.runtime.clock.now(),
      wall: host.wall(),
      component,
      self,
      settings,
      process: this.#process,
      isStopping: state?.kind === 'stopping',
      isRepairing: state?.kind === 'stopping' && state.next === 'go-on' && incident !== undefined && !incident.request,
      isSingleMachine: this.#options.isSingleMachine,
      isLaunching: state?.kind === 'launching',
      isParked: state?.kind === 'parked' && host.recall(self.subject).mark?.endsWithAgent !== true,
      reports,
      undeclared,
      dropouts,
      restraint: this.#restraint(),
      whyUnfenceable: this.#whyUnfenceable(),
      approvedGrounds: this.incident.approvedGrounds,
      rejectedEpoch: this.incident.rejectedEpoch,
    };
  }

  #restraint(): RoleRestraint | undefined {
    const { host } = this.#options;
    const { subject } = this.self;
    const view = { ...agentView(host), policy: host.policy(subject) };
    const reasons = whyNot('promote', { subject, asker: 'engine', view });
    const reason = reasonOf(reasons, 'kill-switch', 'maintenance', 'observe', 'approval');
    if (reason === undefined) return undefined;
    const { kind, until, next } = reason;
    if (kind === 'approval') return { kind: 'passive', ...say('failover.passive') };
    return {
      kind: kind === 'kill-switch' ? 'off' : 'held',
      ...said(reason),
      // One instance alone would not be enough for a failover.
      next: next?.replace(new RegExp(` ${subject}$`), ` ${this.component}`),
      leftMs: until === undefined ? undefined : Math.round(until - view.at),
    };
  }
}
