// The declared instances of this machine, with all that does not depend on who runs their processes: declarations, probes, hooks,
// verification, logs, secrets and the examiner. The drivers share one, so a chain of causes can pass from a program to a container.
import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import { cleaned, codeAndValues, type Wording } from '@reknit/base/codes';
import { Examiner } from '@reknit/examine';
import type { ProcessComponent, ProcessRollout } from '@reknit/kinds';
import { Secrets } from '@reknit/launch';
import { Heartbeat, heartbeatProbe, withoutProbe } from '@reknit/linux';
import type {
  Answer,
  Check,
  ContextFacts,
  Driver,
  Examination,
  ExaminationRequest,
  Hook,
  HookOutcome,
  Incident,
  Policy,
  Probe,
  Signal,
  SubjectNotice,
  Traffic,
} from '@reknit/model';
import type { ProcessIdentity, ProcessState } from '@reknit/runtime';
import type { ProcessDriverOptions } from './driver-options.js';
import { FormerSecrets } from './former-secrets.js';
import { InstanceCommands } from './instance-commands.js';
import { lastLinesOf, lastWordsOf } from './instance-output.js';
import { checksOf, endpointOf, policyOf } from './instance-policy.js';
import { InstanceRegistry } from './instance-registry.js';
import { Logs } from './logs.js';
import { type Declaration, type ManagedInstance, nextDeclaration } from './managed-instance.js';
import { createProcessPlatform } from './process-platform.js';
import type { ProcessTrees } from './process-trees.js';
import { verifyDeclared } from './verify.js';

/** The processes that this agent has started or adopted. */
interface OwnProcesses {
  readonly trees: ProcessTrees | undefined;
  readonly processOf: (subject: string) => ProcessIdentity | undefined;
}

const NO_PROCESSES: OwnProcesses = { trees: undefined, processOf: () => undefined };

/** The subjects that a new declaration has added, and those whose detectors it has changed. */
export type DeclaredChanges = Readonly<Record<'added' | 'withNewDetectors', readonly string[]>>;

/** A driver that runs some of the instances. It implements only what differs from the answers of `Instances`. */
export type InstanceDriver = Omit<Driver, 'subjects' | 'endpoint' | 'state'>;

export class Instances implements Partial<Driver> {
  readonly options: Pick<ProcessDriverOptions, 'runtime' | 'directory' | 'instruments' | 'detectors'>;
  readonly registry: InstanceRegistry;
  readonly heartbeat: Heartbeat;
  readonly commands: InstanceCommands;
  readonly logs: Logs;
  readonly secrets: Secrets = new Secrets((subject) => this.formerSecrets?.of(subject) ?? []);
  /** These two need `/proc`. */
  readonly formerSecrets: FormerSecrets | undefined;
  readonly examiner: Examiner | undefined;

  constructor(options: ProcessDriverOptions, { trees, processOf }: OwnProcesses = NO_PROCESSES) {
    const { runtime, components, surplus = [], directory, instruments } = options;
    const { platform = createProcessPlatform(runtime.processes) } = options;
    const [{ groups, inherit }, { secrets }] = [platform, this];
    this.options = options;
    this.registry = new InstanceRegistry({ runtime, platform, directory }, components, surplus);
    const { bySubject } = this.registry;
    this.heartbeat = new Heartbeat(runtime.clock, instruments);
    this.commands = new InstanceCommands({ runtime, groups, directory, secrets, processOf, instruments, inherit });
    const logs = new Logs({
      runtime,
      platform,
      directory,
      instances: () => [...bySubject.values()].map(({ instance }) => instance),
      pidOf: (subject) => processOf(subject)?.pid,
      onReview: () => void this.formerSecrets?.checkEnvFiles(),
    });
    this.logs = logs;
    if (!platform.hasProc) return;
    this.formerSecrets = new FormerSecrets({ directory, logs, secrets, bySubject });
    this.examiner = new Examiner({ runtime, directory, instruments, bySubject, processOf, trees, logs, secrets });
  }

  get subjects(): readonly string[] {
    return this.registry.subjects;
  }

  /** @throws if no component has this instance */
  get(subject: string): ManagedInstance {
    const managed = this.registry.bySubject.get(subject);
    if (managed === undefined) throw new Error(`no component has an instance "${subject}" here`);
    return managed;
  }

  // Declarations.

  /** @throws DiskError, and then no instance has changed */
  declare(components: readonly ProcessComponent[]): DeclaredChanges {
    const before = new Map([...this.registry.bySubject].map(([subject, { instance }]) => [subject, instance.detect]));
    this.registry.declare(components);
    const withNewDetectors = [...before].flatMap(([subject, old]) =>
      isDeepStrictEqual(old, this.get(subject).instance.detect) ? [] : subject,
    );
    for (const subject of withNewDetectors) this.heartbeat.forget(subject);
    return { added: this.subjects.filter((subject) => !before.has(subject)), withNewDetectors };
  }

  forget(subjects: readonly string[]): void {
    this.registry.forget(subjects);
    for (const subject of subjects) if (!this.registry.bySubject.has(subject)) this.endDetection(subject);
  }

  componentOf(subject: string, start: 'last' | 'next'): ProcessComponent {
    return (start === 'last' ? this.get(subject) : this.get(subject).changes).component;
  }

  /** Returns the declaration of its present or last process, or that of its next one. */
  declarationOf(subject: string, process: 'present' | 'next'): Declaration {
    return process === 'next' ? nextDeclaration(this.get(subject)) : this.get(subject);
  }

  endpoint(subject: string): string {
    return endpointOf(this.get(subject));
  }

  policy(subject: string): Policy {
    const managed = this.get(subject);
    return policyOf(managed, this.commands.hooks(managed));
  }

  surroundings(subject: string): Partial<ContextFacts> {
    return { changedAt: this.get(subject).changes.changedAt };
  }

  // Probes and detectors.

  /** @param state what the kernel says of its process */
  askHeartbeat(subject: string, state: ProcessState): Promise<Probe> {
    const heartbeat = heartbeatProbe(this.get(subject).instance.detect);
    if (state === 'gone' || heartbeat === undefined) return Promise.resolve(withoutProbe(state));
    if (state === 'stopped') return this.heartbeat.askStopped(subject, heartbeat);
    const { detectors } = this.options;
    const detectedAt = (): Millis | undefined => detectors?.goodAt(subject, heartbeat.probe);
    return this.heartbeat.ask(subject, heartbeat, detectedAt, () => detectors?.underWay(subject, heartbeat));
  }

  endDetection(subject: string): void {
    this.options.detectors?.unwatch(subject);
    this.heartbeat.forget(subject);
  }

  signals(subject: string): readonly Signal[] {
    return this.options.detectors?.signals(subject) ?? [];
  }

  whyImpaired(subject: string): Wording | undefined {
    const { instruments, detectors } = this.options;
    for (const spec of this.get(subject).instance.detect) {
      const answer = spec.kind === 'probe' && spec.probe.login ? instruments.recordOf?.(spec.probe)?.answer : undefined;
      if (answer?.isImpaired)
        return cleaned({ text: answer.detail, ...codeAndValues(answer) }, (text) => this.redact(subject, text));
    }
    return detectors?.whyBlind(subject);
  }

  whyNotReady(subject: string): string | undefined {
    const { notReady } = this.get(subject);
    return notReady === undefined ? undefined : this.redact(subject, notReady);
  }

  whyUnchecked(subject: string): string | undefined {
    const heartbeat = heartbeatProbe(this.get(subject).instance.detect);
    return heartbeat && this.options.instruments.whySkipped?.(heartbeat.probe);
  }

  // Verification and declared commands.

  checks(subject: string): ReadonlySet<Check> {
    return checksOf(this.get(subject).instance);
  }

  async verify(subject: string, timeoutMs: Millis): Promise<Answer> {
    const answer = await verifyDeclared(this.get(subject).instance.verify, this.options.instruments, timeoutMs);
    return this.secrets.redacted(this.get(subject), answer);
  }

  hook(subject: string, hook: Hook, incident: Incident | undefined): Promise<HookOutcome> {
    return this.commands.hook(this.get(subject), hook, incident);
  }

  async runForRollout(subject: string, part: 'drain' | 'undrain' | 'probe', rollout: ProcessRollout): Promise<HookOutcome> {
    return this.secrets.redacted(this.get(subject), await this.commands.forRollout(this.get(subject), part, rollout));
  }

  // Output and examination.

  redact(subject: string, text: string): string {
    return this.secrets.redactorOf(this.get(subject).instance)(text);
  }

  lastWords(subject: string): string | undefined {
    return lastWordsOf(this, this.get(subject));
  }

  lastLines(subject: string): readonly string[] {
    return lastLinesOf(this, this.get(subject));
  }

  examine(subject: string, request: ExaminationRequest): Promise<Examination> | undefined {
    return this.examiner?.examine(subject, request);
  }

  notices(subject: string): readonly SubjectNotice[] {
    return [...this.registry.pathNotices(subject), ...(this.examiner?.notices(subject) ?? [])];
  }

  clientEvidence(subject: string): ReturnType<Examiner['clientEvidence']> {
    return this.examiner?.clientEvidence(subject) ?? [];
  }

  measure(subject: string, from: number, until?: number): ReturnType<Examiner['measure']> {
    return this.examiner?.measure(subject, from, until);
  }

  traffic(subject: string): Traffic | undefined {
    return this.examiner?.traffic(subject);
  }

  connections(subject: string): ReturnType<Examiner['connections']> | undefined {
    return this.examiner?.connections(subject);
  }

  openFiles(subject: string): ReturnType<Examiner['openFiles']> {
    return this.examiner?.openFiles(subject);
  }

  end(): void {
    this.examiner?.end();
    this.logs.end();
    this.commands.end();
    for (const subject of this.subjects) this.options.detectors?.unwatch(subject);
  }
}
