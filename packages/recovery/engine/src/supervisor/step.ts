// One step of a supervisor while it is being decided: what the decisions read, and the effects that they have had so far. A journal
// entry counts in `memory` at once, so later decisions of the same step see it.

import { assert, type Millis } from '@reknit/base';
import type { HeldRepair } from '@reknit/health';
import type { Foresight, Hook, Policy } from '@reknit/model';
import { type Incident, isClosed, isFence, isFinal, type SubjectEntry, type SubjectMemory, withEntry } from '@reknit/model';
import { type Asker, type HostView, type Intent, type Reason, whyNot } from '@reknit/repair';
import type { Command, Effect, Response, State, SubjectView, WantedStep } from './contract.js';

/**
 * The events that make an answer late. `state`: the subject has entered another state. `phase`: the incident has entered
 * a phase, or a step of its plan has ended. `plan`: it has another plan. `incident`: it is closed, or has gone to another
 * host.
 */
export type Scope = 'state' | 'phase' | 'plan' | 'incident';

export interface Awaited {
  readonly command: Command;
  readonly scopes: readonly Scope[];
}

/** Everything that a supervisor keeps between steps. The journal holds the part that the next agent needs. */
export interface SupervisorState {
  state: State;
  /** The newest incident, whatever became of it. */
  incident: Incident | undefined;
  /** The commands whose answers still count, by id. */
  readonly awaited: Map<number, Awaited>;
  lastId: number;
  /** Restarts since the agent began. Unlike the budget, a healthy soak takes none of them back. */
  restarts: number;
  hasBeenReady: boolean;
  /** Why its last start made no process. */
  refusal: string | undefined;
  /** An operator's `restart` waits for the outcome of this incident, or of the one that supersedes it. */
  isOperatorWaiting: boolean;
  /** The incident for which an earlier agent had begun a start. */
  resumedStart: string | undefined;
  /** The step that waits for its reasons to end. Decisions find the reasons anew, and only the pager reads `hold`. */
  waitingStep:
    | { readonly wanted: WantedStep; readonly incident: string; readonly hold?: HeldRepair; readonly isOffer?: boolean }
    | undefined;
  /** The trial restarts that were left out, because the next process could not have started. */
  refusedTrials?: { readonly incident: string; readonly count: number; readonly lastAt: number };
  foreseen: { readonly at: number; readonly incident: string; readonly foresight: Foresight | undefined } | undefined;
}

export class Step {
  readonly subject: string;
  readonly self: SupervisorState;
  readonly view: SubjectView;
  readonly effects: Effect[] = [];
  memory: SubjectMemory;

  constructor(subject: string, self: SupervisorState, view: SubjectView) {
    this.subject = subject;
    this.self = self;
    this.view = view;
    this.memory = view.memory;
  }

  get now(): number {
    return this.view.now;
  }

  get policy(): Policy {
    return this.view.policy;
  }

  get state(): State {
    return this.self.state;
  }

  get incident(): Incident {
    assert(this.self.incident !== undefined, 'there is an incident', () => this.subject);
    return this.self.incident;
  }

  get open(): Incident | undefined {
    return openOf(this.self);
  }

  get handedOver(): Incident | undefined {
    return handedOverOf(this.self);
  }

  /** Until a mark's end the subject is down on purpose. */
  get isPlannedDown(): boolean {
    return (this.memory.mark?.until ?? 0) > this.now;
  }

  /** It was fenced, and no start has been tried since. */
  get isFenced(): boolean {
    const { open } = this;
    return open?.phase.kind === 'detected' && isFence(open) && open.moments.firstAction === undefined;
  }

  /** An order is the operator's until it has failed or was carried out. Whatever follows a verification is a retry. */
  get asker(): Asker {
    const { open } = this;
    if (open?.request === undefined) return 'engine';
    const isUsed =
      open.runs.some(({ outcome }) => outcome === 'failed') || open.history.some(({ phase }) => phase === 'verifying');
    return isUsed ? 'engine' : 'operator';
  }

  /** An operator's plan is being carried out. A diagnosis or a verification ends that: from then on judgements count again. */
  get isOrderUnderWay(): boolean {
    const { open } = this;
    return open?.request !== undefined && open.diagnosis === undefined && open.phase.kind !== 'verifying';
  }

  /** An operator's command waits for the outcome of a retry. If that is held back the order fails, so that the command ends. */
  get isRetryOfOrder(): boolean {
    const { open } = this;
    return open !== undefined && (open.request !== undefined || this.self.isOperatorWaiting) && this.asker === 'engine';
  }

  /** @param found what the caller knows beyond the view */
  whyNot(action: Intent | 'shut-down', found: Partial<HostView> = {}, asker: Asker = this.asker): readonly Reason[] {
    const view = { ...this.view.hostView(this.state, this.memory), ...found };
    return whyNot(action, { subject: this.subject, asker, incident: this.open, view });
  }

  hasHook(hook: Hook): boolean {
    return this.policy.hooks?.includes(hook) === true;
  }

  /** Answers that were requested in the previous state are no longer awaited. */
  enter(state: State): void {
    this.endScope('state');
    this.self.state = state;
  }

  /** Changes fields of the present state, and goes on awaiting the same answers. */
  update(state: State): void {
    assert(state.kind === this.state.kind, 'an update keeps the kind of the state', () => [this.state, state]);
    this.self.state = state;
  }

  /** Its answer counts until one of the scopes ends. */
  send(command: Command, scopes: readonly Scope[], delayMs: Millis = 0): void {
    const id = ++this.self.lastId;
    this.self.awaited.set(id, { command, scopes });
    this.emit({ kind: 'command', id, command, delayMs });
  }

  awaits(isMeant: (command: Command) => boolean): boolean {
    return [...this.self.awaited.values()].some(({ command }) => isMeant(command));
  }

  endScope(scope: Scope): void {
    this.drop(({ scopes }) => scopes.includes(scope), `${this.subject} has changed since its plan was shown: check it again`);
  }

  /** An order that waited for one of these answers is refused, so that nobody waits for ever. */
  drop(isMeant: (awaited: Awaited) => boolean, reason: string): void {
    for (const [id, awaited] of this.self.awaited) {
      if (!isMeant(awaited)) continue;
      this.self.awaited.delete(id);
      if ('request' in awaited.command) this.respond(awaited.command.request, { kind: 'refused', reason });
    }
  }

  journal(entry: SubjectEntry): void {
    this.memory = withEntry(this.memory, entry);
    this.emit({ kind: 'journal', entry });
  }

  /** The entry outlasts a power cut before any later effect is carried out. */
  commit(entry: SubjectEntry): void {
    this.journal(entry);
    this.emit({ kind: 'sync' });
  }

  tell(text: string): void {
    this.emit({ kind: 'tell', text: `${this.subject}: ${text}` });
  }

  /** Judgements come several times a second, but an inaction is news once. @param topic what makes it the same news */
  tellOnce(text: string, topic: string = text): void {
    const { state } = this;
    if (state.kind !== 'living' || state.told === topic) return;
    this.update({ ...state, told: topic });
    this.tell(text);
  }

  respond(request: number, response: Response): void {
    this.emit({ kind: 'respond', request, response });
  }

  emit(effect: Effect): void {
    this.effects.push(effect);
  }
}

/** The incident that the engine works on: not closed, and not in the hands of a human. */
export const openOf = ({ incident }: Pick<SupervisorState, 'incident'>): Incident | undefined =>
  incident !== undefined && !isClosed(incident) ? incident : undefined;

/** The incident that waits for a human. A repair by hand will close it. */
export const handedOverOf = ({ incident }: Pick<SupervisorState, 'incident'>): Incident | undefined =>
  incident !== undefined && isClosed(incident) && !isFinal(incident) ? incident : undefined;
