// What is declared of a component that is run as processes, as plain data: it goes to the agent as JSON. Texts are
// templates: `${port}`, `${instance}`, `${subject}` and `${component}` are filled in for each instance when it starts,
// so that an instance that moves to another port takes everything with it.
import type { Millis } from '@reknit/base';
import type { DetectSpec, Hook, Policy, VerifySpec } from '@reknit/recovery';

export type StopSignal = 'SIGTERM' | 'SIGINT' | 'SIGHUP' | 'SIGQUIT' | 'SIGUSR1' | 'SIGUSR2';

export type ReloadSignal = StopSignal | 'SIGWINCH';

/** A command beside the program. It runs with the instance's directory, environment and user. */
export interface DeclaredCommand {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Then its process group is killed. */
  readonly timeoutMs: Millis;
}

export interface Limits {
  readonly memoryBytes?: number;
  /** Processors: 0.5 is half of one. */
  readonly cpu?: number;
  /** Open files of each process. */
  readonly files?: number;
}

/** Each of these is absent unless it is declared, so that a declaration without them equals that of an older version. */
export interface ProcessOptions {
  /** A name or a number. Absent: the agent's. */
  readonly user?: string;
  /** A name or a number. Absent: the primary group of `user`. */
  readonly group?: string;
  /** Absolute; read at each start. A later file wins over an earlier one, and `env` over all of them. */
  readonly envFiles?: readonly string[];
  /** Of each instance. */
  readonly limits?: Limits;
  readonly hooks?: Readonly<Partial<Record<Hook, DeclaredCommand>>>;
  readonly reload?: { readonly signal: ReloadSignal } | DeclaredCommand;
  /** The command of each `run` in the ladder, in its order. */
  readonly runs?: readonly DeclaredCommand[];
}

export interface ProcessComponent extends ProcessOptions {
  readonly driver: 'process';
  /** Its instances are `NAME-1`, `NAME-2`, … */
  readonly name: string;
  readonly instances: number;
  /** The program and its arguments: no shell looks at them. It must stay in the foreground. */
  readonly command: readonly string[];
  /** Absolute. */
  readonly cwd: string;
  /** Beside the agent's own environment and `PORT`. */
  readonly env: Readonly<Record<string, string>>;
  /** Instance i begins on the i-th; what is left over is where instances can move to. Empty: it serves on none. */
  readonly ports: readonly number[];
  readonly stop: {
    readonly signal: StopSignal;
    /** From the signal to SIGKILL; absent: the agent's own default. */
    readonly graceMs?: Millis;
  };
  readonly log: OutputLog;
  /** Files that it reads at its start, absolute: a change of one is a change of the component. */
  readonly config: readonly string[];
  readonly detect: readonly DetectSpec[];
  readonly verify: VerifySpec;
  readonly policy: Policy;
  /** A process that somebody else started: it is looked at, and never touched. */
  readonly observe?: { readonly pid: number };
  /** Somebody has typed what to run: no earlier program of this name runs in its place. Absent: it may go back to what ran well. */
  readonly rollBack?: false;
}

/** Where an instance's output goes. */
export interface OutputLog {
  /** Absolute; absent: in the agent's directory. */
  readonly file?: string;
  /** A file that is larger is set aside. */
  readonly bytesMax: number;
  /** How many of those set aside are kept: `FILE.1` is the youngest. */
  readonly keep: number;
}

export const LOG_DEFAULTS: OutputLog = { bytesMax: 10 * 1024 * 1024, keep: 3 };

/** The names that templates may use. */
export const VARIABLES = ['port', 'instance', 'subject', 'component'] as const;

export const subjectsOf = ({ name, instances }: Pick<ProcessComponent, 'name' | 'instances'>): readonly string[] =>
  Array.from({ length: instances }, (_, at) => `${name}-${at + 1}`);
