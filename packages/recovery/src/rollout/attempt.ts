// One agent's attempt at one step. It gathers the facts for `reconcile`, and turns each decision and each answer into the next
// command, until the step has an outcome. Nothing here is durable: the next agent makes a new attempt.
import { type Millis, unreachable } from '@reknit/base';
import type { SubjectStatus } from '../engine/status.js';
import type { Incident } from '../incidents/incident.js';
import type { InstanceDrift } from './components.js';
import type { Answered, Command, Exit, RolloutView } from './contract.js';
import { HELD_FOR_MS, reconcile, type StepView } from './reconcile.js';
import type { Rollout, RolloutRecord, Step } from './record.js';
import { restraintOn } from './restraint.js';

const LOOK_EVERY_MS = { instance: 50, restraint: 500 };
const PROBE_PAUSE_MS = { first: 250, max: 8000 };
/** The engine's own limits for a start, a stop and a verification end a step first. This is for whatever they do not cover. */
const STEP_LIMIT_MS = { service: 10 * 60_000, job: 60 * 60_000 };

/**
 * By default nginx avoids an upstream for 10 s after a failed request, and it counts in whole seconds. If the next instance
 * stopped within that time, nginx would have none left.
 */
const PROXY_SOAK_MS: Millis = 12_000;

export type Next = { readonly command: Command; readonly restraint?: string | undefined } | { readonly finished: Step };

export interface AttemptContext extends RolloutRecord {
  readonly rollout: Rollout;
  /**
   * The time at which each process was first seen ready, by boot id. All steps share it, so that instances that start
   * together soak together.
   */
  readonly readyAt: Map<string, Millis>;
}

const wait = (forMs: Millis): Next => ({ command: { kind: 'wait', for: 'instance', forMs } });

export class Attempt {
  readonly #step: Step;
  readonly #context: AttemptContext;
  /** An escalation from before the step says nothing about the new declaration. */
  readonly #oldEscalation: string | undefined;
  #since: Millis;
  /** The instance as it was at the last look. */
  #seen: SubjectStatus | undefined;
  /** This is undefined until this agent has ordered the restart or the reload. Its incident is as it stood then. */
  #order: { readonly incident?: Incident } | undefined;
  #failure: (Pick<Step, 'lastWords'> & { readonly detail: string }) | undefined;
  #probes: StepView['probes'] = { kind: 'unasked' };

  constructor(step: Step, context: AttemptContext, view: RolloutView) {
    this.#step = step;
    this.#context = context;
    this.#since = view.now;
    this.#oldEscalation = this.#statusIn(view)?.escalated;
  }

  look(view: RolloutView): Next {
    const { subject } = this.#step;
    const { by } = this.#context.rollout;
    this.#seen = this.#statusIn(view);
    if (this.#seen === undefined) return { finished: { ...this.#step, outcome: 'done' } };
    const decision = reconcile(this.#step, this.#stepView(view, this.#seen));
    switch (decision.kind) {
      case 'wait': {
        const { restraint } = decision;
        const cause = restraint === undefined ? 'instance' : 'restraint';
        return { command: { kind: 'wait', for: cause, forMs: LOOK_EVERY_MS[cause] }, restraint };
      }
      case 'remove':
        return { command: { kind: 'remove', subject, by } };
      case 'restart':
        return { command: { kind: 'restart', subject, by, ifRefused: decision.ifRefused } };
      case 'reload':
        return { command: { kind: 'reload', subject, by, ifRefused: 'fail' } };
      case 'ask-probes':
        return { command: { kind: 'probe', subject } };
      case 'finish': {
        const { outcome, detail } = decision;
        if (outcome === 'failed') this.#fail(view, detail ?? '');
        return { finished: { ...this.#step, outcome, ...(detail === undefined ? {} : { detail }), ...this.#failure } };
      }
      default:
        return unreachable(decision);
    }
  }

  answered(view: RolloutView, answer: Answered<Exclude<Command['kind'], 'commit' | 'declare'>>): Next {
    const { subject } = this.#step;
    const { by } = this.#context.rollout;
    switch (answer.kind) {
      case 'wait':
        if (answer.for === 'restraint') this.#since = view.now;
        return this.look(view);
      case 'remove': {
        const stuck = answer.result === 'still-there' ? { detail: 'its process was killed, but is still there' } : {};
        return { finished: { ...this.#step, outcome: 'done', ...stuck } };
      }
      case 'restart':
      case 'reload':
        return this.#ordered(view, answer);
      case 'check':
        // The stop ends by itself, so the instance starts again even if this agent dies now.
        if (answer.result === undefined) return { command: { kind: 'stop', subject, by, forMs: HELD_FOR_MS / 2 } };
        this.#fail(view, `its check fails: ${answer.result.failure}`, []);
        return this.look(view);
      case 'stop':
        return { command: { kind: 'restart', subject, by, ifRefused: 'go-on' } };
      case 'probe': {
        const before = this.#probes.kind === 'bad' ? this.#probes.times : 0;
        const detail = answer.result?.failure;
        this.#probes = detail === undefined ? { kind: 'good' } : { kind: 'bad', times: before + 1, detail };
        return detail === undefined ? this.look(view) : wait(Math.min(PROBE_PAUSE_MS.first * 2 ** before, PROBE_PAUSE_MS.max));
      }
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
    const { restart = 'always', oneShot = false } = view.instances().policy(subject);
    if ((oneShot || restart !== 'always') && (exit.exit === undefined || exit.exit.code === 0)) return;
    const { code, signal } = exit.exit ?? {};
    this.#fail(
      view,
      code !== undefined ? `it exited with code ${code}` : signal === undefined ? 'it exited' : `it was ended by ${signal}`,
    );
  }

  #ordered(view: RolloutView, { result, ifRefused, subject }: Answered<'restart' | 'reload'>): Next {
    if ('incident' in result || ifRefused === 'go-on') {
      this.#order = 'incident' in result ? result : {};
      return this.look(view);
    }
    const now = this.#statusIn(view);
    // The instance has moved on while the order was considered, so the step looks at it again.
    if (now?.state !== this.#seen?.state || now?.incident !== this.#seen?.incident) return wait(LOOK_EVERY_MS.restraint);
    if (ifRefused === 'stop-first') return { command: { kind: 'check', subject } };
    // The process was left alone, so its log says nothing about the refusal.
    this.#fail(view, result.failure, []);
    return this.look(view);
  }

  #fail(view: RolloutView, detail: string, lastWords?: readonly string[]): void {
    this.#failure ??= { detail, lastWords: lastWords ?? view.instances().lastLines(this.#step.subject) };
  }

  /** Reknit cannot restore a file, so the way back ignores files. */
  #hasOldFiles({ outdatedFiles, outdatedEnvFiles }: InstanceDrift): boolean {
    const { action, isRestoring } = this.#step;
    return (
      outdatedFiles.length + outdatedEnvFiles.length > 0 && isRestoring !== true && (action === 'restart' || action === 'reload')
    );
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
    const isOutdated = drift !== undefined && (drift.outdatedFields.length > 0 || (!isOrdered && this.#hasOldFiles(drift)));
    if (drift !== undefined && (isOrdered || !isOutdated)) this.#noteEngineFailure(view, own, drift);
    return {
      state,
      reason,
      restraint: restraintOn(status, [subject]),
      hasOpenIncident: own.incident !== undefined,
      isJob: policy.oneShot === true,
      isOutdated,
      isOrdered,
      failure: this.#failure?.detail,
      hasSoaked: now - (readyAt.get(bootId) ?? now) >= (policy.soakMs ?? this.#defaultSoakMs(view, drift)),
      probes: this.#probes,
      ageMs: now - this.#since,
      limitMs: STEP_LIMIT_MS[policy.oneShot === true ? 'job' : 'service'] + (policy.startWithinMs ?? 0) + (policy.soakMs ?? 0),
    };
  }

  /** An instance with a port that was out must be back in its proxy before another one of its component stops. */
  #defaultSoakMs({ soakMs, rules }: RolloutView, drift: InstanceDrift | undefined): Millis {
    const { declaration, previous, rollout } = this.#context;
    if (drift?.port === undefined || !['start', 'restart'].includes(this.#step.action)) return soakMs;
    const siblings = [...declaration.components, ...(previous?.components ?? [])]
      .filter(({ name }) => name === drift.component)
      .flatMap((each) => rules.subjectsOf(each))
      .filter((subject) => subject !== drift.subject);
    const stopsSibling = ({ action, subject, outcome }: Step): boolean =>
      outcome === undefined && (action === 'restart' || action === 'remove') && siblings.includes(subject);
    return rollout.steps?.some(stopsSibling) === true ? Math.max(soakMs, PROXY_SOAK_MS) : soakMs;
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
      this.#fail(view, `it is not well${reason === undefined ? '' : ` (${reason})`}, and its repair needs an approval`);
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
