// The declaration of a component that runs as processes, as plain data that goes to the agent as JSON. Texts are
// templates: `${port}`, `${instance}`, `${subject}` and `${component}` are filled in for each instance when it starts, so
// that an instance that moves to another port takes everything with it.
import type { Millis } from '@reknit/base';
import type { Action, DetectSpec, Hook, Policy, VerifySpec } from '@reknit/recovery';

export type StopSignal = 'SIGTERM' | 'SIGINT' | 'SIGHUP' | 'SIGQUIT' | 'SIGUSR1' | 'SIGUSR2';

export type ReloadSignal = StopSignal | 'SIGWINCH';

/** A command beside the program. It runs with the instance's directory, environment and user. */
export interface DeclaredCommand {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** After this time its process group is killed. */
  readonly timeoutMs: Millis;
}

export interface Limits {
  readonly memoryBytes?: number;
  /** The number of processors, where 0.5 is half of one. */
  readonly cpu?: number;
  /** The limit on open files for each process. */
  readonly files?: number;
}

/** Each of these is absent unless it is declared, so that a declaration without them equals that of an older version. */
export interface ProcessOptions {
  /** A name or a number. The default is the agent's user. */
  readonly user?: string;
  /** A name or a number. The default is the primary group of `user`. */
  readonly group?: string;
  /** Absolute paths, which are read at each start. A later file wins over an earlier one, and `env` over all of them. */
  readonly envFiles?: readonly string[];
  /** The limits apply to each instance separately. */
  readonly limits?: Limits;
  readonly hooks?: Readonly<Partial<Record<Hook, DeclaredCommand>>>;
  readonly reload?: { readonly signal: ReloadSignal } | DeclaredCommand;
  /** The command of each `run` in the ladder, in its order. */
  readonly runs?: readonly DeclaredCommand[];
}

export interface ProcessComponent extends ProcessOptions {
  /** The name of a built-in kind, or the absolute path of a module. */
  readonly driver: string;
  /** The kind's own fields and repair actions. This is absent if it has none. */
  readonly kind?: { readonly settings: Readonly<Record<string, unknown>>; readonly actions: readonly Action[] };
  /** Its instances are `NAME-1`, `NAME-2`, … */
  readonly name: string;
  readonly instances: number;
  /** The program and its arguments: no shell looks at them. It must stay in the foreground. */
  readonly command: readonly string[];
  /** An absolute path. */
  readonly cwd: string;
  /** These variables are added to the agent's own environment and `PORT`. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Instance i starts on the i-th port, and the remaining ports are spares to move to. The list is empty if it serves on
   * none.
   */
  readonly ports: readonly number[];
  readonly stop: {
    readonly signal: StopSignal;
    /** The time from the signal to SIGKILL. Without it the agent's default applies. */
    readonly graceMs?: Millis;
  };
  readonly log: OutputLog;
  /** The absolute paths of files that it reads at its start. A change of one is a change of the component. */
  readonly config: readonly string[];
  readonly detect: readonly DetectSpec[];
  readonly verify: VerifySpec;
  readonly policy: Policy;
  /** A process that somebody else started. It is observed and never signalled. */
  readonly observe?: { readonly pid: number };
  /** False forbids a roll-back to an earlier program of this name, because somebody has typed what to run. */
  readonly rollBack?: false;
}

/** The location and rotation of an instance's output. */
export interface OutputLog {
  /** An absolute path. By default the log lies in the agent's directory. */
  readonly file?: string;
  /** A larger file is rotated. */
  readonly bytesMax: number;
  /** The number of rotated files that are kept. `FILE.1` is the newest. */
  readonly keep: number;
}

export const LOG_DEFAULTS: OutputLog = { bytesMax: 10 * 1024 * 1024, keep: 3 };

/** The names that templates may use. */
export const VARIABLES = ['port', 'instance', 'subject', 'component'] as const;

export const subjectsOf = ({ name, instances }: Pick<ProcessComponent, 'name' | 'instances'>): readonly string[] =>
  Array.from({ length: instances }, (_, at) => `${name}-${at + 1}`);
