// Machines on this one: each is the set of processes that inherit a variable, so all of them can be killed at once.
import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync, closeSync, mkdirSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Its value is the directory of the run and the machine's name. */
const MARK = 'TRUTH_MACHINE';
/** It ends a command that hangs. */
const COMMAND_MS = 120_000;

export interface Ended {
  readonly code: number;
  readonly output: string;
  readonly errors: string;
}

/** The operator's own machine has the backup's share, but no cluster. */
export const WORKSTATION = 'workstation';

export class Machines {
  readonly #directory: string;
  readonly #launcher: string;

  constructor(directory: string, launcher: string) {
    this.#directory = directory;
    this.#launcher = launcher;
    mkdirSync(join(directory, 'tmp'));
  }

  /** Starts `reknit` in the background. Its output goes to MACHINE.log. */
  start(machine: string, words: readonly string[]): ChildProcess {
    const log = openSync(join(this.#directory, `${machine}.log`), 'a');
    const child = spawn(process.execPath, [this.#launcher, ...words], { ...this.#options(machine), stdio: ['ignore', log, log] });
    closeSync(log);
    return child;
  }

  /** Runs `reknit` to its end, and notes the result in commands.log. */
  run(machine: string, words: readonly string[]): Promise<Ended> {
    const options = { ...this.#options(machine), timeout: COMMAND_MS, killSignal: 'SIGKILL' } as const;
    const child = spawn(process.execPath, [this.#launcher, ...words], { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    let [output, errors] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    return new Promise((resolve, reject) => {
      child.once('error', reject).once('close', (code) => {
        const line = `${new Date().toISOString()} ${machine}: reknit ${words.join(' ')}: exit code ${code}`;
        appendFileSync(join(this.#directory, 'commands.log'), `${line}\n${output}${errors}`);
        resolve({ code: code ?? -1, output, errors });
      });
    });
  }

  /** Kills these machines, or all. The processes are stopped first, so that none sees another one die. */
  async kill(machines?: readonly string[]): Promise<void> {
    for (let pids = this.#pids(machines); pids.length > 0; pids = this.#pids(machines)) {
      for (const pid of pids) signal(pid, 'SIGSTOP');
      for (const pid of this.#pids(machines)) signal(pid, 'SIGKILL');
      await sleep(20);
    }
  }

  #pids(machines: readonly string[] | undefined): number[] {
    const prefix = `\0${MARK}=${this.#directory}/`;
    const marks = machines?.map((machine) => `${prefix}${machine}\0`) ?? [prefix];
    return readdirSync('/proc')
      .filter((entry) => /^\d+$/.test(entry))
      .filter((pid) => {
        const environment = environmentOf(pid);
        return marks.some((mark) => environment.includes(mark));
      })
      .map(Number);
  }

  #options(machine: string): { readonly cwd: string; readonly env: NodeJS.ProcessEnv; readonly detached: true } {
    const home = join(this.#directory, machine);
    const env = {
      PATH: process.env.PATH,
      [MARK]: home,
      REKNIT_DATA: machine === WORKSTATION ? undefined : home,
      REKNIT_CGROUPS: 'off',
      XDG_STATE_HOME: join(this.#directory, 'state', machine),
      TMPDIR: join(this.#directory, 'tmp'),
    };
    return { cwd: this.#directory, env, detached: true };
  }
}

/** It is empty for a process that has exited or belongs to another user. */
function environmentOf(pid: string): string {
  try {
    return `\0${readFileSync(`/proc/${pid}/environ`, 'utf8')}`;
  } catch {
    return '';
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
