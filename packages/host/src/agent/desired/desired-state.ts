// Takes a new declaration and works towards it, one step at a time. A step that fails leads back to the previous declaration.
//
// The command that asked for the change only watches. The agent needs nobody to finish it, and the next agent goes on at the
// step that is recorded as the current one.
import type { Millis } from '@reknit/base';
import { changedFields, type InstanceDrift, type ProcessDriver } from '@reknit/drivers';
import type { Engine } from '@reknit/recovery';
import type { Runtime } from '@reknit/runtime';
import { AgentError } from '../agent-error.js';
import { difference } from './difference.js';
import type { Exit } from './exits.js';
import { findPortConflict, planSteps } from './plan-steps.js';
import { restraintOn } from './restraint.js';
import { type Change, currentStep, type Declaration, isRemoval, isUnderWay, type Rollout, type Step } from './rollout.js';
import type { Specification } from './specification.js';
import { type StepContext, StepRunner } from './step-runner.js';

export interface ApplyRequest {
  readonly declaration: Declaration;
  readonly by: string;
  /** With `instances`, instances are only added and removed, and the remaining ones are left as they are. */
  readonly scope: 'everything' | 'instances';
  readonly dryRun: boolean;
  /** The revision that the declaration was derived from. It is refused if another one is in force. */
  readonly basedOn?: number;
}

export interface ApplyAnswer {
  readonly changes: readonly Change[];
  /** The ports that it needs and that no instance has now. */
  readonly newPorts: readonly { readonly subject: string; readonly port: number }[];
  /** The revision of the declaration that is in force. */
  readonly revision: number;
  /** This is absent for a dry run, or if there is nothing to do. */
  readonly rollout?: Rollout;
}

export interface DesiredStateOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly engine: Engine;
  readonly specification: Specification;
  /** The driver of the components; the first call makes it, if there were none so far. */
  readonly driver: () => ProcessDriver;
  readonly setPages: (pages: Declaration['pages']) => void;
  readonly soakMs: Millis;
}

export class DesiredState {
  readonly #options: DesiredStateOptions;
  readonly #ending: AbortController = new AbortController();
  #runner: StepRunner | undefined;
  /** The revision that the driver was last told. */
  #revisionInEffect: number | undefined;

  constructor(options: DesiredStateOptions) {
    this.#options = options;
  }

  /** Goes on with the rollout of an earlier agent, or begins the one that `reknit up` has asked for. */
  resume(): void {
    const { specification } = this.#options;
    const { rollout } = specification.report;
    if (rollout === undefined || !isUnderWay(rollout)) return;
    if (rollout.steps === undefined) {
      const { declaration } = specification;
      const { changes, steps } = this.#plan(declaration, declaration, 'declaration');
      specification.noteProgress({ ...rollout, changes, steps });
    }
    void this.#run();
  }

  /** Answers as soon as the declaration is durable. @throws AgentError 'refused', and then nothing has changed */
  apply({ declaration, by, scope, dryRun, basedOn }: ApplyRequest): ApplyAnswer {
    const { engine, specification } = this.#options;
    const { revision, rollout: latest } = specification.report;
    if (!specification.canChange)
      throw refused('this agent was started with a configuration of its own; change that file, and start the agent again');
    const { changes, steps, drift } = this.#plan(specification.declaration, declaration, scope);
    if (latest !== undefined && isUnderWay(latest) && !dryRun) return this.#join(latest, declaration);
    const conflict = findPortConflict(drift);
    if (conflict !== undefined)
      throw refused(`${conflict}, which cannot be done in place; choose unused ports, or use  reknit down  and  reknit up`);
    const answer = { changes, newPorts: newPortsIn(drift), revision };
    if (dryRun || changes.length === 0) return answer;
    if (this.#ending.signal.aborted) throw refused('everything is being stopped; start it again with  reknit up -f FILE');
    if (basedOn !== undefined && basedOn !== revision) throw refused('another change came first; run the command again');
    const touched = changes.flatMap(({ subjects }) => subjects);
    const restraint = restraintOn(engine.status(), touched);
    if (restraint !== undefined) throw refused(restraint);
    const rollout: Rollout = { revision: revision + 1, by, phase: 'applying', onFailure: 'restore', changes, steps };
    try {
      specification.revise(declaration, rollout);
    } catch (error) {
      throw refused(`the declaration cannot be written (${messageOf(error)}); make room in the data directory`);
    }
    void this.#run();
    return { ...answer, revision: rollout.revision, rollout };
  }

  noteExit(subject: string, exit: Exit): void {
    this.#runner?.noteExit(subject, exit);
  }

  /** Everything is about to be stopped: the rollout ends for good, and no other one begins. */
  interrupt(): void {
    const { specification } = this.#options;
    const { rollout } = specification.report;
    this.end();
    if (rollout !== undefined && isUnderWay(rollout)) specification.noteProgress({ ...rollout, phase: 'interrupted' });
  }

  /** The agent ends; the next one goes on. */
  end(): void {
    this.#ending.abort();
    this.#runner = undefined;
  }

  /** A caller that asks for the change that is already under way may follow it. */
  #join(rollout: Rollout, declaration: Declaration): ApplyAnswer {
    const { specification } = this.#options;
    if (rollout.phase === 'applying' && isSame(specification.declaration, declaration))
      return { changes: rollout.changes, newPorts: [], revision: rollout.revision, rollout };
    throw refused(
      `revision ${rollout.revision} by ${rollout.by} is still under way; try again when  reknit status  shows it no more`,
    );
  }

  /** @param scope `declaration` leaves out what `config` files and env files contain */
  #plan(before: Declaration, after: Declaration, scope: ApplyRequest['scope'] | 'declaration'): Plan {
    const { driver, engine } = this.#options;
    const isUnchanged = isSame(before, after);
    // An instance that has moved to another host needs no update, whatever it last ran here.
    const isLeftAlone = ({ subject }: InstanceDrift): boolean =>
      scope === 'instances' || (isUnchanged && !engine.runsHere(subject));
    const drift = driver()
      .drift(after.components)
      .map((each) => (isLeftAlone(each) ? { ...each, outdatedFields: [] } : each))
      .map((each) =>
        isLeftAlone(each) || scope === 'declaration' ? { ...each, outdatedFiles: [], outdatedEnvFiles: [] } : each,
      );
    const changes = difference(before, after, drift);
    const unwell = engine.status().subjects.filter(({ state, incident }) => state !== 'living' || incident !== undefined);
    const situation = { before: before.components, after: after.components, changes, drift };
    return { changes, drift, steps: planSteps({ ...situation, unwell: new Set(unwell.map(({ subject }) => subject)) }) };
  }

  async #run(): Promise<void> {
    const { specification, runtime } = this.#options;
    try {
      const readyAt = new Map<string, Millis>();
      while (await this.#nextStep(readyAt));
    } catch (error) {
      const { rollout } = specification.report;
      if (this.#ending.signal.aborted || rollout === undefined) return;
      runtime.log.log('error', `revision ${rollout.revision} cannot go on: ${messageOf(error)}`);
      const step: Step = currentStep(rollout) ?? { action: 'start', subject: 'the agent' };
      this.#finish(withOutcome(rollout, { ...step, outcome: 'failed', detail: messageOf(error) }), 'failed');
    }
  }

  /** @returns whether the rollout goes on */
  async #nextStep(readyAt: StepContext['readyAt']): Promise<boolean> {
    const { rollout } = this.#options.specification.report;
    const { signal } = this.#ending;
    if (rollout === undefined) return false;
    const step = currentStep(rollout);
    if (step?.action !== 'make-room' && !signal.aborted) await this.#takeEffect(rollout);
    if (signal.aborted) return false;
    if (step === undefined) {
      this.#finish(rollout, rollout.phase === 'applying' ? 'applied' : 'restored');
      return false;
    }
    this.#runner = new StepRunner(step, this.#contextOf(rollout, readyAt));
    const finished = await this.#runner.run().finally(() => {
      this.#runner = undefined;
    });
    return finished !== undefined && !signal.aborted && this.#record(rollout, finished);
  }

  /** The driver and the engine learn of the declaration, and forget the instances that were removed. */
  async #takeEffect({ steps = [] }: Rollout): Promise<void> {
    const { specification, engine, setPages } = this.#options;
    const driver = this.#options.driver();
    const subjects = driver.subjects.length;
    const isNew = this.#revisionInEffect !== specification.report.revision;
    if (isNew) {
      driver.declare(specification.declaration.components);
      setPages(specification.declaration.pages);
      this.#revisionInEffect = specification.report.revision;
    }
    driver.forget(steps.filter((step) => isRemoval(step) && step.outcome !== undefined).map(({ subject }) => subject));
    if (isNew || driver.subjects.length !== subjects) await engine.refreshSubjects();
  }

  #contextOf({ by, phase }: Rollout, readyAt: StepContext['readyAt']): StepContext {
    const { runtime, engine, specification, soakMs } = this.#options;
    const driver = this.#options.driver();
    const { components } = specification.declaration;
    const hasNewProgram = (name: string): boolean => {
      const [old, next] = [specification.previous?.components, components].map((all) => all?.find((each) => each.name === name));
      return old !== undefined && next !== undefined && changedFields(old, next).some((field) => PROGRAM.test(field.name));
    };
    return {
      engine,
      driver,
      clock: runtime.clock,
      by,
      soakMs,
      readyAt,
      driftOf: (subject) =>
        driver
          .drift(components.filter(({ name }) => subject.startsWith(`${name}-`)))
          .find((each) => each.subject === subject && each.presence === 'kept'),
      isUndone: ({ isRolledBack, component }) => isRolledBack && phase === 'applying' && hasNewProgram(component),
      onRestraint: (text) => specification.noteRestraint(text),
      signal: this.#ending.signal,
    };
  }

  /** @returns whether the rollout goes on */
  #record(rollout: Rollout, step: Step): boolean {
    const { specification, runtime } = this.#options;
    const { action, subject, outcome, detail } = step;
    const text = `revision ${rollout.revision}: ${action} of ${subject} ${outcome}${detail === undefined ? '' : `: ${detail}`}`;
    runtime.log.log(outcome === 'failed' ? 'warn' : 'info', text, { subject });
    const next = withOutcome(rollout, step);
    const { previous, declaration } = specification;
    const canRestore = rollout.phase === 'applying' && rollout.onFailure === 'restore' && previous !== undefined;
    if (outcome !== 'failed') specification.noteProgress(next);
    else if (canRestore && !isSame(previous, declaration)) this.#restore(next, step, previous);
    else this.#finish(next, 'failed');
    return isUnderWay(specification.report.rollout);
  }

  #restore(rollout: Rollout, failed: Step, previous: Declaration): void {
    const { specification } = this.#options;
    const { steps, drift } = this.#plan(specification.declaration, previous, 'declaration');
    // It may be down without ever having taken up the new declaration.
    const isLeftOut =
      !steps.some(({ subject }) => subject === failed.subject) && drift.some(({ subject }) => subject === failed.subject);
    const back: readonly Step[] = isLeftOut ? [...steps, { action: 'start', subject: failed.subject }] : steps;
    const past = (rollout.steps ?? []).filter(({ outcome }) => outcome !== undefined);
    const restoring = back.map((step): Step => ({ ...step, isRestoring: true }));
    specification.restore(previous, { ...rollout, phase: 'restoring', steps: [...past, ...restoring] });
  }

  #finish(rollout: Rollout, phase: 'applied' | 'restored' | 'failed'): void {
    this.#options.runtime.log.log(phase === 'applied' ? 'info' : 'warn', `revision ${rollout.revision} has ended as ${phase}`);
    this.#options.specification.noteProgress({ ...rollout, phase });
  }
}

interface Plan {
  readonly changes: readonly Change[];
  readonly steps: readonly Step[];
  readonly drift: readonly InstanceDrift[];
}

/** The fields that the engine's roll-back undoes. */
const PROGRAM = /^(command|cwd|env\..*)$/;

const refused = (text: string): AgentError => new AgentError('refused', text);
const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Gives the current step its outcome. */
function withOutcome(rollout: Rollout, finished: Step): Rollout {
  const { steps = [] } = rollout;
  const at = steps.findIndex(({ outcome }) => outcome === undefined);
  return { ...rollout, steps: at < 0 ? [...steps, finished] : steps.with(at, finished) };
}

const newPortsIn = (drift: readonly InstanceDrift[]): ApplyAnswer['newPorts'] =>
  drift.flatMap(({ subject, nextPort: port }) =>
    port === undefined || drift.some((each) => each.port === port) ? [] : [{ subject, port }],
  );

const isSame = (one: Declaration, other: Declaration): boolean =>
  JSON.stringify([one.pages, one.backup]) === JSON.stringify([other.pages, other.backup]) &&
  one.components.length === other.components.length &&
  one.components.every((component) =>
    other.components.some(
      (each) =>
        each.name === component.name && each.instances === component.instances && changedFields(each, component).length === 0,
    ),
  );
