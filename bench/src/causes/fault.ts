// One entry of the benchmark of root causes. README.md says how it is run.

export interface Program {
  readonly command: string | readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  /** A shell command that compiles it. */
  readonly build?: string;
  /** Fields of reknit.yaml. By default `/health` on its port is probed. */
  readonly fields?: Readonly<Record<string, unknown>>;
}

export interface Fault {
  readonly name: string;
  /** The right answers: names of causes, kinds of notices, or `unknown`. */
  readonly expected: readonly string[];
  /** For a decoy, the wrong cause to which its evidence points. */
  readonly decoy?: string;
  /** The public report of such a failure. */
  readonly report?: string;
  readonly program: Program;
  /** A second component on port `%PEER%`, named in the program's `dependsOn`. */
  readonly dependency?: Program | 'postgres' | 'redis';
  /** A service on port `%PEER%` of which Reknit is told nothing. */
  readonly outside?: Program;
  /** Shell commands, run in the fault's own directory: before anything starts, once all is healthy, and as the fault. */
  readonly prepare?: string;
  readonly warm?: string;
  readonly inject: string;
}
