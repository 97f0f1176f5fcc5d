// Runs declared commands, each in a process group of its own that is killed when the command exits or its time is up. Commands of one
// slot run one after the other. One that a killed agent has left running keeps its slot and its time limit.
//
// An order is written down before its command starts, so it runs at most once. If the agent is killed in between, it
// does not run at all.
import { randomUUID } from 'node:crypto';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { attempt, formatDuration, type Millis, messageOf } from '@reknit/base';
import type { DeclaredCommand } from '@reknit/config';
import { type Launch, spawnAs } from '@reknit/launch';
import type { Group, ProcessGroups } from '@reknit/linux';
import { goneWithin, KILL_GRACE_MS } from '@reknit/linux';
import type { HookOutcome } from '@reknit/model';
import { type ProcessExit, type Runtime, sleep } from '@reknit/runtime';
import { CommandOutput } from './command-output.js';
import { CommandRecords, type RunningCommand } from './command-records.js';
import { tellingLines } from './last-output.js';
import { COMMAND_VARIABLE } from './owner-variables.js';

/** How often the time limit and the size of the output are looked at. */
const POLL_MS: Millis = 25;

export interface CommandRequest extends DeclaredCommand {
  /** The slot is `SUBJECT.PURPOSE` and names the command's files. */
  readonly slot: string;
  readonly input: string;
  /** This is called when the slot is free. If it throws, the command has failed. */
  readonly prepare: () => Launch['options'];
  readonly redact: (text: string) => string;
}

export interface CommandRunnerOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk' | 'processes'>;
  readonly groups: ProcessGroups;
  readonly directory: string;
}

export class CommandRunner {
  readonly #options: CommandRunnerOptions;
  readonly #records: CommandRecords;
  /** Each slot's promise settles when its last queued command has ended. */
  readonly #queues: Map<string, Promise<unknown>> = new Map();
  readonly #running: Set<RunningCommand> = new Set();
  #hasEnded = false;

  constructor(options: CommandRunnerOptions) {
    this.#options = options;
    this.#records = new CommandRecords(options.runtime.disk, options.directory);
    for (const [slot, running] of this.#records.running()) {
      const output = this.#outputOf({ slot, redact: () => '' });
      const isOver = (): boolean => options.runtime.processes.state(running.process) === 'gone';
      this.#queues.set(slot, this.#supervise(slot, running, { output, isOver }));
    }
  }

  run(request: CommandRequest): Promise<HookOutcome> {
    return this.#inTurn(request.slot, () => this.#execute(request));
  }

  /** Whether `runOnce` has begun this order, in this agent or an earlier one. */
  knows(slot: string, key: string): boolean {
    return this.#records.order(slot, key) !== undefined;
  }

  /** A repeated order waits for the first and gets its outcome. Undefined means that it was begun and nobody saw it end. */
  runOnce(key: string, request: CommandRequest): Promise<HookOutcome | undefined> {
    const { slot } = request;
    return this.#inTurn(slot, async () => {
      const known = this.#records.order(slot, key);
      if (known !== undefined) return known.outcome;
      try {
        this.#records.noteOrder(slot, { key });
      } catch (error) {
        return { ok: false, detail: `was not started, because the agent cannot record that: ${messageOf(error)}` };
      }
      const outcome = await this.#execute(request);
      attempt(() => this.#records.noteOrder(slot, { key, outcome }));
      return outcome;
    });
  }

  /** Kills the commands that still run: nobody would hold them to their time limit. */
  end(): void {
    this.#hasEnded = true;
    for (const running of this.#running) this.#kill(running);
  }

  #inTurn<Result>(slot: string, work: () => Promise<Result>): Promise<Result> {
    const result = (this.#queues.get(slot) ?? Promise.resolve()).then(work, work);
    this.#queues.set(slot, result);
    return result;
  }

  async #execute(request: CommandRequest): Promise<HookOutcome> {
    const { slot, timeoutMs, redact } = request;
    const output = this.#outputOf(request);
    const exits: ProcessExit[] = [];
    let running: RunningCommand;
    try {
      running = this.#spawn(request, output, (exit) => exits.push(exit));
    } catch (error) {
      return { ok: false, detail: redact(messageOf(error)) };
    }
    const isInTime = await this.#supervise(slot, running, { output, isOver: () => exits.length > 0 });
    const exit = isInTime ? exits[0] : undefined;
    const ended = exit === undefined ? `killed at its time limit of ${formatDuration(timeoutMs)}` : describe(exit);
    const words = tellingLines(output.lastLines());
    return { ok: exit?.code === 0, detail: words === undefined ? ended : `${ended}: ${words}` };
  }

  #spawn(request: CommandRequest, output: CommandOutput, onExit: (exit: ProcessExit) => void): RunningCommand {
    if (this.#hasEnded) throw new Error('was not started, because the agent is stopping');
    const { runtime, directory } = this.#options;
    const { slot, command: words, input, timeoutMs } = request;
    const [command = '', ...args] = words;
    const token = randomUUID();
    const options = request.prepare();
    attempt(() => runtime.disk.makeDirectory(directory));
    const env = { ...options.env, [COMMAND_VARIABLE]: token };
    const process = spawnAs(runtime.processes, { ...options, command, args, env, input, logFile: output.open() }, onExit);
    const running = { process, token, deadline: sinceBoot() + timeoutMs };
    attempt(() => this.#records.noteRunning(slot, running));
    return running;
  }

  /** @returns whether the command ended within its time. Its process group is gone either way. */
  async #supervise(
    slot: string,
    running: RunningCommand,
    { output, isOver }: { readonly output: CommandOutput; readonly isOver: () => boolean },
  ): Promise<boolean> {
    const { runtime, groups } = this.#options;
    const isLate = (): boolean => sinceBoot() >= running.deadline && runtime.processes.state(running.process) !== 'gone';
    this.#running.add(running);
    while (!isOver() && !isLate()) {
      await sleep(runtime.clock, POLL_MS);
      output.trim();
    }
    const isInTime = isOver();
    if (this.#kill(running)) await goneWithin(runtime.clock, KILL_GRACE_MS, () => !groups.isAlive(groupOf(running)));
    output.trim();
    this.#running.delete(running);
    attempt(() => this.#records.noteRunning(slot, undefined));
    return isInTime;
  }

  /** Returns false if no process is left, or if the group now belongs to another user, as after sudo. */
  #kill(running: RunningCommand): boolean {
    return attempt(() => this.#options.groups.signal(groupOf(running), 'SIGKILL')) === true;
  }

  #outputOf({ slot, redact }: Pick<CommandRequest, 'slot' | 'redact'>): CommandOutput {
    return new CommandOutput(this.#options.runtime.disk, join(this.#options.directory, `${slot}.log`), redact);
  }
}

/** This clock is monotonic and the same for all agents of this machine. */
const sinceBoot = (): Millis => uptime() * 1000;

const groupOf = ({ process, token }: RunningCommand): Group => ({ leader: process, mark: `${COMMAND_VARIABLE}=${token}` });

const describe = ({ code, signal }: ProcessExit): string => (signal === undefined ? `exit code ${code}` : `ended by ${signal}`);
