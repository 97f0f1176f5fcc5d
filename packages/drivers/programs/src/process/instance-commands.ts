// Runs an instance's hooks, the `run` rungs of its ladder and its reload. It selects the command, prepares its input and
// reports the outcome to the engine.
import { existsSync } from 'node:fs';
import type { DeclaredCommand } from '@reknit/config';
import type { Instruments } from '@reknit/diagnosis';
import type { ProcessRollout } from '@reknit/kinds';
import type { Inherit, Secrets } from '@reknit/launch';
import { instantiate, type ProcessInstance, prepareLaunch } from '@reknit/launch';
import type { Action, ActOutcome, Hook, HookOutcome, Incident, Order } from '@reknit/model';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { type CommandRequest, CommandRunner, type CommandRunnerOptions } from './command-runner.js';
import { type ManagedInstance, nextDeclaration } from './managed-instance.js';
import { verifyDeclared } from './verify.js';

type Purpose = Hook | 'run' | 'reload' | 'drain' | 'undrain';

/** The input of a command that runs outside an incident. */
const NO_INCIDENT = 'null';
/** A command may be a whole script. */
const COMMAND_SHOWN_MAX = 80;
const UNSEEN = 'was started by an agent that has since exited, and is not run again; its exit code is unknown';

export interface InstanceCommandsOptions extends CommandRunnerOptions {
  readonly secrets: Secrets;
  readonly inherit?: Inherit | undefined;
  readonly instruments: Pick<Instruments, 'ask'>;
  /** Returns undefined while the instance does not run. */
  readonly processOf: (subject: string) => ProcessIdentity | undefined;
}

export class InstanceCommands {
  readonly #options: InstanceCommandsOptions;
  readonly #runtime: Pick<Runtime, 'clock' | 'processes'>;
  readonly #runner: CommandRunner;

  constructor(options: InstanceCommandsOptions) {
    this.#options = options;
    this.#runtime = options.runtime;
    this.#runner = new CommandRunner(options);
  }

  actions(managed: ManagedInstance): readonly Action[] {
    const { runs = [], reload } = newest(managed);
    return [...(runs.length === 0 ? [] : (['run'] as const)), ...(reload === undefined ? [] : (['reload'] as const))];
  }

  hooks(managed: ManagedInstance): readonly Hook[] {
    if (managed.component.hooks === undefined && newest(managed).hooks === undefined) return [];
    return HOOKS.filter((hook) => (hook === 'after-stop' ? managed.component : newest(managed)).hooks?.[hook] !== undefined);
  }

  async hook(managed: ManagedInstance, hook: Hook, incident: Incident | undefined): Promise<HookOutcome> {
    const instance = instanceFor(managed, hook);
    const command = instance.hooks?.[hook];
    if (command === undefined) return { ok: true, detail: `${instance.subject} has no ${hook} command` };
    const request = this.#request(instance, hook, command, incident === undefined ? undefined : JSON.stringify(incident));
    return named(request, await this.#runner.run(request));
  }

  async run(managed: ManagedInstance, order: Order): Promise<ActOutcome> {
    const instance = instanceFor(managed, 'run');
    const command = instance.runs?.[order.command ?? 0];
    if (command === undefined) return failure(`the ladder of ${instance.subject} has no such command any more`);
    return await this.#once(instance, order, this.#request(instance, 'run', command, order.input));
  }

  async reload(managed: ManagedInstance, order: Order): Promise<ActOutcome> {
    const instance = instanceFor(managed, 'reload');
    const { subject, reload } = instance;
    if (reload === undefined) return failure(`${subject} cannot reload: declare how, with  reload: SIGHUP  or a command`);
    const process = this.#options.processOf(subject);
    if (process === undefined) return failure(`${subject} does not run, so it cannot reload`);
    if ('command' in reload) return await this.#once(instance, order, this.#request(instance, 'reload', reload, order.input));
    const refusal = this.#refusal(subject, order);
    if (refusal !== undefined) return refusal;
    // Only the main process is signalled, because the same signal may mean something else to its workers.
    if (!this.#runtime.processes.signal(process, reload.signal)) return failure(`${subject} ended before it could reload`);
    return { kind: 'done', detail: `sent ${reload.signal} to pid ${process.pid}` };
  }

  /** The variables, the directory and the environment are those of the process that runs, so a drain names the port that it has now. */
  async forRollout(
    { component, place }: ManagedInstance,
    part: 'drain' | 'undrain' | 'probe',
    rollout: ProcessRollout,
  ): Promise<HookOutcome> {
    const [runs, probes] = part === 'probe' ? [[], [rollout.probe!]] : [[rollout[part]!], []];
    const instance = instantiate({ ...component, runs, verify: { probes } }, place);
    if (part === 'probe') {
      const { kind, detail } = await verifyDeclared(instance.verify, this.#options.instruments, Number.POSITIVE_INFINITY);
      return { ok: kind === 'good', detail };
    }
    const request = this.#request(instance, part, instance.runs![0]!);
    return named(request, await this.#runner.run(request));
  }

  end(): void {
    this.#runner.end();
  }

  /** Without an exit code the order counts as done: the verification that follows shows whether it has helped. */
  async #once({ subject }: ProcessInstance, order: Order, request: CommandRequest): Promise<ActOutcome> {
    const key = `${order.incident}/${order.step}/${order.attempt}`;
    const refusal = this.#runner.knows(request.slot, key) ? undefined : this.#refusal(subject, order);
    if (refusal !== undefined) return refusal;
    const { ok, detail } = named(request, (await this.#runner.runOnce(key, request)) ?? { ok: true, detail: UNSEEN });
    return ok ? { kind: 'done', detail } : failure(detail);
  }

  #refusal(subject: string, { expiresAt, process }: Order): ActOutcome | undefined {
    if (this.#runtime.clock.wall() > expiresAt)
      return { kind: 'retry', detail: 'the order is too old: the situation may have changed' };
    const current = this.#options.processOf(subject);
    if (process === undefined || current === undefined) return undefined;
    if (process.pid === current.pid && process.startTime === current.startTime) return undefined;
    return { kind: 'retry', detail: `the order is for pid ${process.pid}, but ${subject} now runs as pid ${current.pid}` };
  }

  #request(instance: ProcessInstance, purpose: Purpose, command: DeclaredCommand, input: string = NO_INCIDENT): CommandRequest {
    const { secrets, processOf, inherit } = this.#options;
    const { subject, cwd } = instance;
    return {
      ...command,
      slot: `${subject}.${purpose}`,
      input: `${input}\n`,
      redact: (text) => secrets.redactorOf(instance)(text),
      prepare: () => {
        if (!existsSync(cwd)) throw new Error(`its working directory ${cwd} is not there`);
        const { options, fromFiles } = prepareLaunch(instance, purpose === 'before-start' ? 'if present' : 'required');
        secrets.add(subject, Object.entries(fromFiles));
        const env = {
          ...inherit?.({ ...instance, ids: options.ids }),
          ...options.env,
          REKNIT_SUBJECT: subject,
          REKNIT_PID: `${processOf(subject)?.pid ?? ''}`,
        };
        return { ...options, env };
      },
    };
  }
}

const HOOKS: readonly Hook[] = ['before-start', 'after-stop', 'on-incident', 'check'];

const newest = (managed: ManagedInstance): ManagedInstance['component'] =>
  managed.isSurplus ? managed.component : managed.changes.component;

/**
 * A command that prepares or checks a start comes from the declaration that will be started, and one that cleans up from
 * the one that ran. The others are the newest commands, in the directory and environment of the running process.
 */
function instanceFor(managed: ManagedInstance, purpose: Purpose): ProcessInstance {
  if (purpose === 'before-start' || purpose === 'check') return nextDeclaration(managed).instance;
  if (purpose === 'after-stop') return managed.instance;
  const { hooks, reload, runs } = newest(managed);
  const { hooks: _hooks, reload: _reload, runs: _runs, ...running } = managed.component;
  return instantiate({ ...running, ...(hooks && { hooks }), ...(reload && { reload }), ...(runs && { runs }) }, managed.place);
}

const named = ({ command, redact }: CommandRequest, { ok, detail }: HookOutcome): HookOutcome => ({
  ok,
  detail: `${redact(command.join(' ')).slice(0, COMMAND_SHOWN_MAX)}: ${detail}`,
});

const failure = (detail: string): ActOutcome => ({ kind: 'failed', detail });
