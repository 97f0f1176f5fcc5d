// The processes that copy a program's output from their standard input to their standard output: a shell, and the `cat` that it replaces.
// No command line names Node.js or Reknit, so that a kill by name leaves them.
import type { SpawnOptions } from '@reknit/runtime';

export const RELAY_TITLE = 'log writer';

/**
 * `cat` fails on a full disk, and the line that is read after it keeps the loop from spinning. A shell exits when it cannot fork, and
 * then copies with its own commands. With `setsid`, the `cat` outlives a kill of the shell's process group.
 */
const SCRIPT = `trap '' HUP INT TERM PIPE XFSZ
exec 2> /dev/null 3<&0
copy_line() { IFS= read -r line || return 1; printf '%s\\n' "$line" || :; }
trap 'while copy_line; do :; done' EXIT
apart=$(command -v setsid)
while :; do $apart cat <&3 & wait $! && exit; [ $? = 137 ] || copy_line || exit; done`;

export const RELAY_COMMAND: Pick<SpawnOptions, 'command' | 'args' | 'env'> = {
  command: '/bin/sh',
  args: ['-c', 'eval "$LOG_SCRIPT"', RELAY_TITLE],
  env: { LOG_SCRIPT: SCRIPT, PATH: `/usr/bin:/bin:${process.env.PATH ?? ''}`, LC_ALL: 'C' },
};

/** True if a process with these variables belongs to a relay that another version has started with another script. */
export const runsOtherScript = (environment: readonly string[]): boolean =>
  environment.some((entry) => entry.startsWith('LOG_SCRIPT=') && entry !== `LOG_SCRIPT=${SCRIPT}`);
