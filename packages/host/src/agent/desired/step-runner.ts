// Carries out one step of a rollout: it gathers the view, asks `reconcile`, and does what that says through the engine, until the step
// has an outcome.
import { type Millis, unreachable } from '@reknit/base';
import type { InstanceDrift, ProcessDriver } from '@reknit/drivers';
import { type Engine, type EngineStatus, type Incident, RequestRefused, type SubjectStatus } from '@reknit/recovery';
import { type Clock, sleep } from '@reknit/runtime';
import type { Exit } from './exits.js';
import { type Decision, HELD_FOR_MS, reconcile, type StepView } from './reconcile.js';
import { restraintOn } from './restraint.js';
import type { Step } from './rollout.js';

export interface StepContext {
  readonly engine: Engine;
  readonly driver: ProcessDriver;
  readonly clock: Clock;
  readonly by: string;
  /** The soak time for components that declare none. */
  readonly soakMs: Millis;
  /**
   * The time at which each process was first seen ready, by boot id. All steps share it, so that instances that start
   * together soak together.
   */
  readonly readyAt: Map<string, Millis>;
  /** Returns undefined for an instance that is no longer declared. */
  readonly driftOf: (subject: string) => InstanceDrift | undefined;
  /** Whether the engine has undone the command that this rollout has declared. */
  readonly isUndone: (drift: InstanceDrift) => boolean;
  readonly onRestraint: (text: string | undefined) => void;
  readonly signal: AbortSignal;
}

const LOOK_EVERY_MS = { working: 50, restrained: 500 };
const PROBE_PAUSE_MS = { first: 250, max: 8000 };
const PROBE_TIMEOUT_MS: Millis = 5000;
/** The engine's own limits for a start, a stop and a verification end a step first. This is for whatever they do not cover. */
const STEP_LIMIT_MS = { service: 10 * 60_000, job: 60 * 60_000 };

type Failure = Pick<Step, 'lastWords'> & { readonly detail: string };

export class StepRunner {
  readonly #step: Step;
  readonly #context: StepContext;
  #since: Millis;
  /** This is undefined until this agent has ordered the restart or the reload. Its incident is as it stood then. */
  #order: { readonly incident?: Incident } | undefined;
  #failure: Failure | undefined;
  #probes: StepView['probes'] = { kind: 'unasked' };
  /** An escalation from before the step says nothing about the new declaration. */
  #oldEscalation: string | undefined;

  constructor(step: Step, context: StepContext) {
    this.#step = step;
    this.#context = context;
    this.#since = context.clock.now();
  }

  /** @returns the step with its outcome; undefined if the signal has ended it */
  async run(): Promise<Step | undefined> {
    const { engine, signal, onRestraint } = this.#context;
    this.#oldEscalation = this.#statusIn(engine.status())?.escalated;
    while (!signal.aborted) {
      const status = engine.status();
      const own = this.#statusIn(status);
      if (own === undefined) return { ...this.#step, outcome: 'done' };
      const decision = reconcile(this.#step, this.#view(status, own));
      onRestraint(decision.kind === 'wait' ? decision.restraint : undefined);
      const finished = await this.#carryOut(decision);
      if (finished !== undefined && !signal.aborted) return finished;
    }
    return undefined;
  }

  /** The end of a process that ran the new declaration fails the step, although the engine would start it again. */
  noteExit(subject: string, exit: Exit): void {
    if (subject !== this.#step.subject || this.#failure !== undefined) return;
    if (exit.kind === 'not-started') return void this.#fail(`it cannot be started: ${exit.cause}`, []);
    const drift = this.#context.driftOf(subject);
    if (drift === undefined || drift.outdatedFields.length > 0 || this.#hasOldFiles(drift)) return;
    const { restart = 'always', oneShot = false } = this.#context.driver.policy(subject);
    if ((oneShot || restart !== 'always') && (exit.exit === undefined || exit.exit.code === 0)) return;
    const { code, signal } = exit.exit ?? {};
    this.#fail(
      code !== undefined ? `it exited with code ${code}` : signal === undefined ? 'it exited' : `it was ended by ${signal}`,
    );
  }

  #fail(detail: string, lastWords: readonly string[] = this.#context.driver.lastLines(this.#step.subject)): void {
    this.#failure ??= { detail, lastWords };
  }

  /** Reknit cannot restore a file, so the way back ignores files. */
  #hasOldFiles({ outdatedFiles, outdatedEnvFiles }: InstanceDrift): boolean {
    const { action, isRestoring } = this.#step;
    return (
      outdatedFiles.length + outdatedEnvFiles.length > 0 && isRestoring !== true && (action === 'restart' || action === 'reload')
    );
  }

  #statusIn({ subjects }: EngineStatus): SubjectStatus | undefined {
    return subjects.find(({ subject }) => subject === this.#step.subject);
  }

  #view(status: EngineStatus, own: SubjectStatus): StepView {
    const { driver, clock, readyAt, driftOf, soakMs } = this.#context;
    const { subject, state, reason, bootId = '' } = own;
    const now = clock.now();
    for (const each of status.subjects) if (each.bootId !== undefined && !readyAt.has(each.bootId)) readyAt.set(each.bootId, now);
    const drift = driftOf(subject);
    const policy = driver.policy(subject);
    const isOrdered = this.#order !== undefined;
    // A program may rewrite its own files when it starts: once it is ordered, they count no more.
    const isOutdated = drift !== undefined && (drift.outdatedFields.length > 0 || (!isOrdered && this.#hasOldFiles(drift)));
    if (drift !== undefined && (isOrdered || !isOutdated)) this.#noteEngineFailure(status, own, drift);
    return {
      state,
      reason,
      restraint: restraintOn(status, [subject]),
      hasOpenIncident: own.incident !== undefined,
      isJob: policy.oneShot === true,
      isOutdated,
      isOrdered,
      failure: this.#failure?.detail,
      hasSoaked: now - (readyAt.get(bootId) ?? now) >= (policy.soakMs ?? soakMs),
      probes: this.#probes,
      ageMs: now - this.#since,
      limitMs: STEP_LIMIT_MS[policy.oneShot === true ? 'job' : 'service'] + (policy.startWithinMs ?? 0) + (policy.soakMs ?? 0),
    };
  }

  #noteEngineFailure({ open }: EngineStatus, { incident, escalated, reason }: SubjectStatus, drift: InstanceDrift): void {
    if (this.#context.isUndone(drift)) this.#fail('it failed, and the engine has gone back to its earlier command');
    const phaseOf = (id: string | undefined): Incident['phase'] | undefined => open.find((each) => each.id === id)?.phase;
    const ordered = this.#order?.incident;
    const ofOrder = ordered === undefined || ordered.phase.kind === 'escalated' ? undefined : phaseOf(ordered.id);
    const escalation = escalated === this.#oldEscalation ? ofOrder : phaseOf(escalated);
    if (escalation?.kind === 'escalated') this.#fail(escalation.reason);
    if (drift.outdatedFields.length === 0 && this.#order !== undefined && phaseOf(incident)?.kind === 'awaiting-approval')
      this.#fail(`it is not well${reason === undefined ? '' : ` (${reason})`}, and its repair needs an approval`);
  }

  async #carryOut(decision: Decision): Promise<Step | undefined> {
    const { engine, clock, by } = this.#context;
    const { subject } = this.#step;
    switch (decision.kind) {
      case 'wait':
        await sleep(clock, LOOK_EVERY_MS[decision.restraint === undefined ? 'working' : 'restrained']);
        if (decision.restraint !== undefined) this.#since = clock.now();
        return undefined;
      case 'remove': {
        const isStuck = (await engine.remove([subject], by)).get(subject) === 'still-there';
        return { ...this.#step, outcome: 'done', ...(isStuck ? { detail: 'its process was killed, but is still there' } : {}) };
      }
      case 'restart':
        return void (await this.#give('restart', decision.ifRefused));
      case 'reload':
        return void (await this.#give('reload', 'fail'));
      case 'ask-probes':
        return void (await this.#askProbes());
      case 'finish': {
        const { outcome, detail } = decision;
        if (outcome === 'failed') this.#fail(detail ?? '');
        return { ...this.#step, outcome, ...(detail === undefined ? {} : { detail }), ...this.#failure };
      }
      default:
        return unreachable(decision);
    }
  }

  async #give(action: 'restart' | 'reload', ifRefused: 'fail' | 'stop-first'): Promise<void> {
    const { engine, clock, signal } = this.#context;
    const before = this.#statusIn(engine.status());
    const refusal = await this.#ask(action);
    if (refusal === undefined || signal.aborted) return;
    const after = this.#statusIn(engine.status());
    // The instance has moved on while the order was considered, so the step looks at it again.
    if (after?.state !== before?.state || after?.incident !== before?.incident) await sleep(clock, LOOK_EVERY_MS.restrained);
    else if (ifRefused === 'stop-first') await this.#stopAndStart();
    // The process was left alone, so its log says nothing about the refusal.
    else this.#fail(refusal, []);
  }

  async #stopAndStart(): Promise<void> {
    const { engine, driver, by, signal } = this.#context;
    const { subject } = this.#step;
    const check = await driver.hook(subject, 'check', undefined);
    if (!check.ok) return this.#fail(`its check fails: ${check.detail}`, []);
    // The stop ends by itself, so the instance starts again even if this agent dies now.
    if (!signal.aborted) await engine.plannedStop(subject, HELD_FOR_MS / 2, by);
    if (!signal.aborted && (await this.#ask('restart')) !== undefined) this.#order = {};
  }

  /** @returns why the engine refuses, if it does */
  async #ask(action: 'restart' | 'reload'): Promise<string | undefined> {
    const { engine, by } = this.#context;
    const { subject } = this.#step;
    try {
      const request = { by, force: false };
      const incident = await (action === 'reload'
        ? engine.mend(subject, { ...request, action })
        : engine.restart(subject, request));
      this.#order = { incident };
      return undefined;
    } catch (error) {
      if (!(error instanceof RequestRefused)) throw error;
      return error.message;
    }
  }

  async #askProbes(): Promise<void> {
    const { driver, clock } = this.#context;
    const { subject } = this.#step;
    const isReady = (await driver.identify(subject, PROBE_TIMEOUT_MS)) !== undefined;
    const answer = isReady ? await driver.verify(subject, PROBE_TIMEOUT_MS) : undefined;
    if (answer?.kind === 'good') {
      this.#probes = { kind: 'good' };
      return;
    }
    const before = this.#probes.kind === 'bad' ? this.#probes.times : 0;
    this.#probes = { kind: 'bad', times: before + 1, detail: answer?.detail ?? driver.whyNotReady(subject) ?? 'it is not ready' };
    await sleep(clock, Math.min(PROBE_PAUSE_MS.first * 2 ** before, PROBE_PAUSE_MS.max));
  }
}
