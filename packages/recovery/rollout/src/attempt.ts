// One agent's attempt at one step. It gathers the facts for `reconcile`, and turns each decision and each answer into the next
// command, until the step has an outcome. Nothing here is durable: the next agent makes a new attempt.
import { backOffMs, type Millis, unreachable } from '@reknit/base';
import { isWell, type SubjectStatus } from '@reknit/health';
import type { Incident, Policy } from '@reknit/model';
import type { InstanceDrift } from './components.js';
import type { Answered, Command, Exit, RolloutView } from './contract.js';
import { acceptsLoss, needsSwitchover, whyNotStopped } from './database-stop.js';
import { describeEnd, whyRunFailed } from './exits.js';
import { describeWait, HELD_FOR_MS, reconcile, type StepView, timeLeft } from './reconcile.js';
import { isRemoval, processName, type Step } from './record.js';
import { sparesSpentJob } from './releases.js';
import { restraintOn } from './restraint.js';
import { type Held, StepGuard } from './step-guard.js';
import { Traffic, type TrafficContext } from './traffic.js';
import { databaseView, WriteProof, writeWithinMs } from './write-proof.js';

const LOOK_EVERY_MS = { instance: 50, restraint: 500, longRun: 1000 };
const PROBE_PAUSE_MS = { first: 250, max: 1000 };
/** The engine's own limits for a start, a stop and a verification end a step first. This is for whatever they do not cover. */
const STEP_LIMIT_MS = { service: 10 * 60_000, job: 60 * 60_000 };
/**
 * A program that answers with an error may be warming up, but its proxy sends it requests meanwhile. On the way back there is no
 * better version to turn to, so it gets longer.
 */
const FAIL_AFTER_MS = { applying: 30_000, restoring: 120_000 };

export type Next =
  | { readonly command: Command; readonly restraint?: string | undefined }
  | { readonly finished: Step }
  /** The guard holds the step back. */
  | Held;

export type StepAttempt = Pick<Attempt, keyof Attempt>;

export interface AttemptContext extends TrafficContext {
  /**
   * The time at which each process was first seen ready, by boot id. All steps share it, so that instances that start
   * together soak together.
   */
  readonly readyAt: Map<string, Millis>;
}

const wait = (forMs: Millis): Next => ({ command: { kind: 'wait', for: 'instance', forMs } });

export class Attempt {
  /** What the step waits for, in words. */
  waitingFor: string | undefined;
  leftMs: Millis | undefined;
  isPausing: true | undefined;
  readonly #step: Step;
  readonly #context: AttemptContext;
  readonly #traffic: Traffic;
  readonly #guard: StepGuard;
  /** An escalation from before the step says nothing about the new declaration. */
  readonly #oldEscalation: string | undefined;
  #since: Millis;
  /** The instance as it was at the last look. */
  #seen: SubjectStatus | undefined;
  /** This is undefined until this agent has ordered the restart or the reload. Its incident is as it stood then. */
  #order: { readonly incident?: Incident } | undefined;
  #failure: (Pick<Step, 'lastWords' | 'rootCause'> & { readonly detail: string }) | undefined;
  /** A problem that does not fail the step. */
  #remark: string | undefined;
  /** The server has found a setting that it cannot reload. */
  #needsRestart = false;
  /** The process itself has failed, so its examination may explain the step. */
  #wantsCause = false;
  #hasPassedCheck = false;
  #hasUndrainFailed = false;
  #probes: StepView['probes'] = { kind: 'unasked' };
  /** The last round of probes. Only one that began after the soak ends the step. */
  #round: { readonly at: Millis; readonly isAfterSoak: boolean } | undefined;
  #failingSince: Millis | undefined;
  #isCutOff = false;
  #proof: WriteProof | undefined;

  constructor(step: Step, context: AttemptContext, view: RolloutView) {
    this.#step = step;
    this.#context = context;
    this.#traffic = new Traffic(step, context, view);
    this.#guard = new StepGuard(step, context, this.#traffic);
    this.#since = view.now;
    this.#oldEscalation = this.#statusIn(view)?.escalated;
  }

  get isDrained(): boolean {
    return this.#traffic.isDrained;
  }

  look(view: RolloutView): Next {
    const { subject } = this.#step;
    const { by } = this.#context.rollout;
    this.#seen = this.#statusIn(view);
    if (this.#seen === undefined) return { finished: { ...this.#step, outcome: 'done' } };
    // An order starts one run, also if its agent dies, and the outcome of that run is its own.
    const run = view.beside?.runOf?.(this.#context.rollout, subject);
    if (run?.outcome === 'succeeded') return this.#finish(view, 'done', undefined);
    const failure = run && whyRunFailed(run, this.#seen);
    if (failure !== undefined) this.#fail(view, failure);
    if (run !== undefined) this.#order ??= {};
    const facts = this.#stepView(view, this.#seen);
    const decision = reconcile(this.#step, facts);
    this.waitingFor = describeWait(this.#step, facts);
    this.leftMs = timeLeft(this.#step, facts);
    this.isPausing = undefined;
    switch (decision.kind) {
      case 'wait': {
        const { restraint } = decision;
        const cause = restraint === undefined ? 'instance' : 'restraint';
        const pace = run !== undefined && facts.ageMs > LOOK_EVERY_MS.longRun ? 'longRun' : cause;
        return { command: { kind: 'wait', for: cause, forMs: LOOK_EVERY_MS[pace] }, restraint };
      }
      case 'remove':
        return this.#prepareStop(view, this.#seen) ?? this.#guarded(view, { kind: 'remove', subject, by });
      case 'restart':
        return this.#prepareStop(view, this.#seen) ?? this.#restart(view, decision.ifRefused);
      case 'reload':
        return { command: { kind: 'reload', subject, by, ifRefused: 'fail' } };
      case 'cut-off':
        this.#isCutOff = true;
        return { command: { kind: 'stop', subject, by, forMs: LOOK_EVERY_MS.restraint } };
      case 'reconfigure':
        return { command: { kind: 'reconfigure', subject } };
      case 'ask-probes':
        this.#round = { at: view.now, isAfterSoak: facts.hasSoaked && facts.isWell };
        return { command: { kind: 'probe', subject } };
      case 'finish':
        return (
          this.#awaitWrite(view, this.#seen, decision.outcome) ??
          this.#finish(view, decision.outcome, decision.detail ?? this.#remark)
        );
      default:
        return unreachable(decision);
    }
  }

  answered(view: RolloutView, answer: Answered<Exclude<Command['kind'], 'commit' | 'declare'>>): Next {
    const { subject } = this.#step;
    const { by } = this.#context.rollout;
    switch (answer.kind) {
      case 'wait':
        if (answer.for === 'restraint') [this.#since, this.#proof] = [view.now, undefined];
        this.#guard.expire();
        return this.look(view);
      case 'guard':
        return this.#guard.answered(answer.result, view.now, this.#since) ?? this.look(view);
      case 'remove': {
        if (typeof answer.result === 'object') return this.#objected(view, answer.result.awaited);
        const stuck = answer.result === 'still-there' ? 'its process was killed, but is still there' : undefined;
        return this.#finish(view, 'done', stuck ?? this.#remark);
      }
      case 'restart':
      case 'reload':
        return this.#ordered(view, answer);
      case 'reconfigure':
        return this.#reconfigured(view, answer);
      case 'check':
        // The stop ends by itself, so the instance starts again even if this agent dies now.
        if (answer.result === undefined && answer.for === 'stop')
          return this.#guarded(view, { kind: 'stop', subject, by, forMs: HELD_FOR_MS / 2 });
        this.#hasPassedCheck = answer.result === undefined;
        if (answer.result !== undefined) this.#fail(view, `its check fails: ${answer.result.failure}`, []);
        return this.look(view);
      case 'switchover':
        return this.#switchedOver(view, answer.result?.failure);
      case 'stop':
        if (answer.result !== undefined) return this.#objected(view, answer.result.awaited);
        return this.#isCutOff ? this.#finish(view, 'skipped', 'its run was interrupted') : this.#restart(view, 'go-on');
      case 'drain':
      case 'undrain':
        return this.#ran(view, answer);
      case 'probe':
        return this.#probed(view, answer.result?.failure);
      case 'probe-proxy':
        return this.#probedProxy(view, answer.result?.failure);
      default:
        return unreachable(answer);
    }
  }

  /** The end of a process that ran the new declaration fails the step, although the engine would start it again. */
  exited(view: RolloutView, subject: string, exit: Exit): void {
    if (subject !== this.#step.subject || this.#failure !== undefined) return;
    if (exit.kind === 'not-started') return void this.#fail(view, `it cannot be started: ${exit.cause}`, []);
    const drift = this.#driftIn(view);
    if (drift === undefined || drift.outdatedFields.length > 0 || this.#hasOldFiles(drift)) return;
    const own = this.#statusIn(view);
    if (this.#isReplaced(own)) return;
    const { restart = 'always', oneShot = false, replication } = view.instances().policy(subject);
    // The agent stops a former primary once more to rewind its data, and that is no failure.
    if (replication !== undefined && own?.state === 'stopping' && own.incident === undefined && exit.exit?.signal !== 'SIGKILL')
      return;
    if ((oneShot || restart !== 'always') && (exit.exit === undefined || exit.exit.code === 0)) return;
    this.#fail(view, describeEnd(exit.exit));
  }

  /** Returns what has to happen before the instance may be stopped, or undefined once nothing is left. */
  #prepareStop(view: RolloutView, own: SubjectStatus): Next | undefined {
    const { subject, isLastCopy } = own;
    const obstacle = whyNotStopped(view, this.#step, isLastCopy);
    if (obstacle !== undefined) {
      this.#fail(view, obstacle, []);
      return this.look(view);
    }
    const sibling = isWell(own) ? this.#traffic.awaitedSibling(view.now) : undefined;
    if (sibling !== undefined) {
      this.waitingFor = `the pause after ${sibling}, so that the proxy uses it again`;
      this.isPausing = true;
      return wait(LOOK_EVERY_MS.instance);
    }
    if (!needsSwitchover(this.#step, own, this.#driftIn(view))) return this.#withdraw(view, own);
    this.waitingFor = 'a switchover';
    const order = { component: view.instances().policy(subject).group, by: this.#context.rollout.by };
    return { command: { kind: 'switchover', ...order, ...(acceptsLoss(this.#step) && { acceptsLoss: true }) } };
  }

  /** The inspection for a switchover may have found something new that does not replicate, and that a restart in place keeps. */
  #switchedOver(view: RolloutView, failure: string | undefined): Next {
    const own = this.#statusIn(view);
    const staysPrimary = own?.keepsUnreplicated === true && !needsSwitchover(this.#step, own, this.#driftIn(view));
    this.#since = view.now;
    if (failure !== undefined && !staysPrimary) this.#fail(view, `it is the primary, and could not hand over: ${failure}`, []);
    return this.look(view);
  }

  #withdraw(view: RolloutView, { subject, process }: SubjectStatus): Next | undefined {
    const baseline = this.#traffic.baseline();
    if (baseline !== undefined) return { command: baseline };
    const drain = process === undefined ? undefined : this.#traffic.drain();
    // The engine runs the check too, but by then the instance would be drained for nothing.
    if (drain && !isRemoval(this.#step) && !this.#hasPassedCheck) return { command: { kind: 'check', subject, for: 'drain' } };
    const question = this.#guard.question(view, this.#seen);
    const guard =
      this.#guard.takeObjection(view.now, this.#since) ?? (question && { command: { kind: 'guard' as const, ...question } });
    if (guard !== undefined || drain === undefined) return guard;
    this.waitingFor = 'its drain command';
    return { command: drain };
  }

  /** Adds what the guard needs to a command that stops the instance. */
  #guarded(view: RolloutView, command: Extract<Command, { readonly stop?: unknown }>): Next {
    const { port, nextPort } = this.#driftIn(view) ?? {};
    // Even an only instance is lost to a proxy that cannot follow it to another port.
    const stop = this.#guard.stop(view, this.#seen) ?? (port === nextPort ? undefined : { subject: command.subject, others: [] });
    return { command: { ...command, ...(stop && { stop }) } };
  }

  /** The instance gets requests again while the step waits. */
  #objected(view: RolloutView, awaited: readonly string[]): Next {
    const undrain = this.#traffic.isDrained ? this.#traffic.undrain() : undefined;
    this.#guard.objected(awaited);
    return undrain === undefined ? this.look(view) : { command: undrain };
  }

  /** `reknit up` has no way back, so the dependants of its job must not start before that has finished again. */
  #restart(view: RolloutView, ifRefused: 'fail' | 'stop-first' | 'go-on'): Next {
    const { subject, replaces } = this.#step;
    const { by, onFailure } = this.#context.rollout;
    const holdsDependants = onFailure === 'stop' && replaces === undefined;
    return this.#guarded(view, { kind: 'restart', subject, by, ifRefused, holdsDependants });
  }

  #ordered(view: RolloutView, { result, ifRefused, subject }: Answered<'restart' | 'reload'>): Next {
    if ('awaited' in result) return this.#objected(view, result.awaited);
    if ('incident' in result || ifRefused === 'go-on') {
      this.#order = 'incident' in result ? result : {};
      return this.look(view);
    }
    const now = this.#statusIn(view);
    // The instance has moved on while the order was considered, so the step looks at it again.
    if (now?.state !== this.#seen?.state || now?.incident !== this.#seen?.incident) return wait(LOOK_EVERY_MS.restraint);
    // The role of a database may still hold it back for what it has found under the last declaration.
    const isDownDatabase = now?.process === undefined && view.instances().policy(subject).replication !== undefined;
    if (isDownDatabase && view.now - this.#since < HELD_FOR_MS) return wait(LOOK_EVERY_MS.restraint);
    if (ifRefused === 'stop-first') return { command: { kind: 'check', subject, for: 'stop' } };
    // The process was left alone, so its log says nothing about the refusal.
    this.#fail(view, result.failure, []);
    return this.look(view);
  }

  #reconfigured(view: RolloutView, { result }: Answered<'reconfigure'>): Next {
    const bootId = this.#seen?.bootId;
    this.#needsRestart = result === 'needs-restart';
    if (this.#needsRestart) this.#remark ??= 'it needed a restart for the change';
    if (typeof result === 'object') this.#fail(view, `its reload failed: ${result.failure}`, []);
    // The soak begins with the new settings.
    else if (bootId !== undefined) this.#context.readyAt.set(bootId, view.now);
    return this.look(view);
  }

  /** A broken command must block neither the way back nor a removal, which cannot be undone. */
  #ran(view: RolloutView, { kind, result }: Answered<'drain' | 'undrain'>): Next {
    const bootId = this.#seen?.bootId;
    this.#traffic.ran(kind);
    this.#hasUndrainFailed = kind === 'undrain' && result !== undefined;
    // The soak begins when it gets requests.
    if (kind === 'undrain' && bootId !== undefined) this.#context.readyAt.set(bootId, view.now);
    if (result === undefined) return this.look(view);
    const detail = `its ${kind} command failed: ${result.failure}`;
    if (this.#step.isRestoring === true || isRemoval(this.#step)) this.#remark ??= detail;
    else this.#fail(view, detail, []);
    return this.look(view);
  }

  #probed(view: RolloutView, detail: string | undefined): Next {
    if (detail !== undefined) {
      const before = this.#probes.kind === 'bad' ? this.#probes.times : 0;
      this.#probes = { kind: 'bad', times: before + 1, detail };
      this.#failingSince ??= view.now;
      return wait(backOffMs(PROBE_PAUSE_MS, before));
    }
    const command = this.#traffic.undrain() ?? this.#traffic.probe();
    this.#failingSince = undefined;
    this.#probes = { kind: command === undefined ? 'good' : 'unasked' };
    if (command?.kind === 'undrain') this.waitingFor = 'its undrain command';
    return command === undefined ? this.look(view) : { command };
  }

  #probedProxy(view: RolloutView, detail: string | undefined): Next {
    if (this.#round === undefined) this.#traffic.probedBefore(detail === undefined);
    else if (this.#traffic.probedAfter(detail === undefined)) this.#fail(view, `rollout.probe fails: ${detail}`);
    else if (detail === undefined) this.#probes = { kind: 'good' };
    else return wait(PROBE_PAUSE_MS.max);
    return this.look(view);
  }

  /** Returns undefined if the step may end with this outcome. An operator may have stopped the database meanwhile. */
  #awaitWrite(view: RolloutView, own: SubjectStatus, outcome: Step['outcome']): Next | undefined {
    const { dataset, subject } = this.#step;
    if (dataset === undefined || outcome === 'failed' || (own.state === 'parked' && own.writes === undefined)) return undefined;
    const withinMs = writeWithinMs(view.instances().policy(subject).replication?.leaseMs, this.#traffic.settings.failAfterMs);
    this.#proof ??= new WriteProof(dataset, { since: view.now, withinMs });
    const verdict = this.#proof.judge(view.now, own);
    if (verdict === 'proven') return undefined;
    [this.waitingFor, this.leftMs] = ['its database to take a write', this.#proof.timeLeft(view.now)];
    if (verdict === 'pending') return wait(LOOK_EVERY_MS.instance);
    this.#fail(view, verdict.failure, []);
    return this.look(view);
  }

  #finish(view: RolloutView, outcome: NonNullable<Step['outcome']>, detail: string | undefined): Next {
    const { readyAt, backAt } = this.#context;
    const [{ action, subject }, isOwned] = [this.#step, this.#seen?.isOwned];
    if (outcome === 'failed') this.#fail(view, detail ?? '');
    if (this.#awaitsCause()) return wait(LOOK_EVERY_MS.instance);
    // The old process was drained and then left alone.
    const isSpared = this.#traffic.isDrained && this.#order === undefined && !isRemoval(this.#step);
    const undrain = isSpared ? this.#traffic.undrain() : undefined;
    if (undrain !== undefined) return { command: undrain };
    if (outcome === 'done' && (action === 'start' || action === 'restart'))
      backAt.set(subject, readyAt.get(this.#seen?.bootId ?? '') ?? view.now);
    const isDrained = this.#hasUndrainFailed || (outcome === 'failed' && this.#traffic.isDrained);
    const marks = { ...(isDrained && { isDrained }), ...(action === 'start' && isOwned && { isOwned }) };
    return { finished: { ...this.#step, outcome, ...(detail === undefined ? {} : { detail }), ...this.#failure, ...marks } };
  }

  /** The way back would replace the evidence. Once the examination is over, its cause joins the failure. */
  #awaitsCause(): boolean {
    const { isBeingExamined = false, rootCause } = this.#seen ?? {};
    if (!this.#wantsCause || this.#failure === undefined) return false;
    if (!isBeingExamined && rootCause !== undefined) this.#failure = { ...this.#failure, rootCause };
    return isBeingExamined;
  }

  #fail(view: RolloutView, detail: string, lastWords?: readonly string[]): void {
    if (this.#failure === undefined) this.#wantsCause = lastWords === undefined;
    this.#failure ??= { detail, lastWords: lastWords ?? view.instances().lastLines(this.#step.subject) };
  }

  /** Reknit cannot restore a file, so the way back ignores files. */
  #hasOldFiles({ outdatedFiles, outdatedEnvFiles }: InstanceDrift): boolean {
    const { action, isRestoring } = this.#step;
    return (
      outdatedFiles.length + outdatedEnvFiles.length > 0 && isRestoring !== true && (action === 'restart' || action === 'reload')
    );
  }

  #isReplaced(own: SubjectStatus | undefined): boolean {
    return own?.process !== undefined && processName(own.process) === this.#step.replaces;
  }

  #statusIn(view: RolloutView): SubjectStatus | undefined {
    return view.status().subjects.find(({ subject }) => subject === this.#step.subject);
  }

  /** Returns undefined for an instance that is no longer declared. */
  #driftIn(view: RolloutView): InstanceDrift | undefined {
    const { subject } = this.#step;
    const own = this.#context.declaration.components.filter((each) => view.rules.subjectsOf(each).includes(subject));
    return view
      .instances()
      .drift(own)
      .find((each) => each.subject === subject && each.presence === 'kept');
  }

  #jobView(
    view: RolloutView,
    own: SubjectStatus,
  ): Pick<StepView, 'isJob' | 'startedBy' | 'isOncePerFleet' | 'isCancelled' | 'spentJob'> {
    const { rollout } = this.#context;
    const policy = view.instances().policy(own.subject);
    return {
      isJob: policy.oneShot === true,
      startedBy: policy.oneShot && view.status().open.find(({ id }) => id === own.incident)?.request?.by,
      isOncePerFleet: policy.oncePerFleet && rollout.onFailure === 'restore',
      isCancelled: rollout.cancelledBy !== undefined,
      spentJob: own.isPassedJob || sparesSpentJob(rollout, policy) ? own.spentJob : undefined,
    };
  }

  #stepView(view: RolloutView, own: SubjectStatus): StepView {
    const { readyAt } = this.#context;
    const { subject, state, reason, bootId = '' } = own;
    const { now } = view;
    const status = view.status();
    for (const each of status.subjects) if (each.bootId !== undefined && !readyAt.has(each.bootId)) readyAt.set(each.bootId, now);
    const drift = this.#driftIn(view);
    const policy = view.instances().policy(subject);
    const isOrdered = this.#order !== undefined;
    // A program may rewrite its own files when it starts: once it is ordered, they count no more.
    const differs = drift !== undefined && (drift.outdatedFields.length > 0 || (!isOrdered && this.#hasOldFiles(drift)));
    const isOutdated = differs || this.#isReplaced(own);
    if (drift !== undefined && (isOrdered || !isOutdated)) this.#noteEngineFailure(view, own, drift);
    if (state !== 'living') this.#noteStartingProbes(view, own, isOutdated);
    const servesSince = readyAt.get(bootId) ?? now;
    const soakMs = Math.max(policy.soakMs ?? view.soakMs, this.#traffic.soakMsMin);
    const failAfterMs = this.#failAfterMs(policy);
    return {
      state,
      isWell: isWell(own),
      reason,
      restraint: restraintOn(status, [subject]),
      hasOpenIncident: own.incident !== undefined,
      isOwned: own.isOwned,
      ...databaseView(own, policy, this.#context.rollout),
      precedesRemoval: this.#context.rollout.steps?.some((each) => each.outcome === undefined && isRemoval(each)),
      unlisted: own.unlisted && { ...own.unlisted, forMs: now - Math.max(servesSince, this.#since) },
      ...this.#jobView(view, own),
      isOutdated,
      update: this.#needsRestart ? 'restart' : drift?.update,
      isOrdered,
      failure: this.#failure?.detail,
      soakMs,
      hasSoaked: now - servesSince >= soakMs,
      ...this.#probeFacts(now, servesSince),
      failAfterMs,
      ageMs: now - this.#since,
      limitMs: STEP_LIMIT_MS[policy.oneShot === true ? 'job' : 'service'] + failAfterMs + soakMs,
    };
  }

  #probeFacts(now: Millis, servesSince: Millis): Pick<StepView, 'probes' | 'isProbeDue' | 'failingMs'> {
    const isStale = this.#probes.kind === 'good' && this.#round?.isAfterSoak !== true && this.#step.action !== 'probe';
    const isTime = now - Math.max(servesSince, this.#round?.at ?? servesSince) >= PROBE_PAUSE_MS.max;
    return {
      probes: isStale ? { kind: 'unasked' } : this.#probes,
      isProbeDue: isTime || this.#probes.kind === 'bad' || this.#traffic.undrain() !== undefined,
      failingMs: this.#failingSince === undefined ? undefined : now - this.#failingSince,
    };
  }

  /** Unless `failAfter` is declared, a program that does not answer yet has until its start limit: it harms no request. */
  #noteStartingProbes({ now, instances }: RolloutView, { subject, state }: SubjectStatus, isOutdated: boolean): void {
    const isNew = state === 'starting' && !isOutdated;
    const fails = isNew && (this.#traffic.settings.failAfterMs !== undefined || instances().isAnsweringBadly(subject));
    this.#failingSince = fails ? (this.#failingSince ?? now) : undefined;
  }

  #failAfterMs({ startWithinMs }: Policy): Millis {
    const declared = this.#traffic.settings.failAfterMs ?? Math.max(startWithinMs ?? 0, FAIL_AFTER_MS.applying);
    return this.#step.isRestoring === true ? Math.max(declared, startWithinMs ?? 0, FAIL_AFTER_MS.restoring) : declared;
  }

  #noteEngineFailure(view: RolloutView, { incident, escalated, reason }: SubjectStatus, drift: InstanceDrift): void {
    if (this.#isUndone(view, drift)) this.#fail(view, 'it failed, and the engine has gone back to its earlier command');
    const phaseOf = (id: string | undefined): Incident['phase'] | undefined =>
      view.status().open.find((each) => each.id === id)?.phase;
    const ordered = this.#order?.incident;
    const ofOrder = ordered === undefined || ordered.phase.kind === 'escalated' ? undefined : phaseOf(ordered.id);
    const escalation = escalated === this.#oldEscalation ? ofOrder : phaseOf(escalated);
    if (escalation?.kind === 'escalated') this.#fail(view, escalation.reason);
    if (drift.outdatedFields.length === 0 && this.#order !== undefined && phaseOf(incident)?.kind === 'awaiting-approval')
      this.#fail(view, `it is not healthy${reason === undefined ? '' : ` (${reason})`}, and its repair needs an approval`);
  }

  /** Whether the engine has undone the program that this rollout has declared. */
  #isUndone({ rules }: RolloutView, { isRolledBack, component }: InstanceDrift): boolean {
    const { previous, declaration, rollout } = this.#context;
    if (!isRolledBack || rollout.phase !== 'applying') return false;
    const [old, next] = [previous, declaration].map((each) => each?.components.find(({ name }) => name === component));
    return (
      old !== undefined && next !== undefined && rules.changedFields(old, next).some(({ name }) => rules.isProgramField(name))
    );
  }
}
