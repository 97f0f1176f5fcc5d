/** Scripts may rely on these exit codes. `reknit --help` lists them too. */
export const EXIT = {
  ok: 0,
  /** The command could not do it, or what it looked at is not healthy. */
  failed: 1,
  /** The command line, or a file that it names, is wrong or contradicts what exists. */
  usage: 2,
  /** No member and no agent of the cluster answers. */
  unreachable: 3,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];
