// The fencing watchdog ends singletons when their agent is dead or hung and another host may soon start them. It is a
// shell that only waits, so it survives whatever brings down an agent. It reads its deadline and its instances from a
// file that the agent rewrites every second. Both work on a full disk: their two files are created early and never removed.
//
// The deadline is counted in time since boot, including suspend, and is rounded down, so it comes early rather than late.
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { ownerTag } from '@reknit/drivers';
import type { FencingWatchdog } from '@reknit/recovery';
import { MARKER_DESCRIPTOR, type ProcessIdentity, type Runtime } from '@reknit/runtime';
import { replaceSmallFile } from './small-file.js';

/**
 * $1 is the file. It holds the deadline and then two lines for each instance: the mark in the environment of its
 * processes, and the tag in the name of their cgroup or marker file, for programs that overwrite their environment. The
 * shell that is named in `$1.holder` is the current watchdog, and an older one exits. It also exits when nothing is left
 * to end. The file may end in spaces, and may be overwritten while it is read, so a deadline that has passed is read twice.
 * It is read again before each kill, because the agent may renew it and start an instance during the search.
 */
const SCRIPT = `
file=$1
end() {
  found=yes
  is_due || return 0
  echo "no word from the agent in time: ending pid $1"
  kill -9 "$1"
}
is_due() {
  read -r until < "$file" || exit 0
  read -r now _ < /proc/uptime
  [ "\${now%%.*}" -ge "$until" ]
}
echo $$ 1<> "$file.holder"
while sleep 1; do
  read -r holder < "$file.holder" && [ "$holder" = $$ ] || exit 0
  is_due && is_due || continue
  marks=$(sed '1d; /^ *$/d' "$file")
  tags=$(printf '%s\\n' "$marks" | grep -v =) || exit 0
  found=
  for process in $({
    grep -lFe "$tags" /proc/[0-9]*/cgroup | cut -d/ -f3
    ls -l /proc/[0-9]*/fd/${MARKER_DESCRIPTOR} | grep -Fe "$tags" | grep -F '(deleted)' | cut -d/ -f3
  } 2> /dev/null); do
    grep -qs '^State:.Z' "/proc/$process/status" || end "$process"
  done
  for process in /proc/[0-9]*; do
    { tr '\\0' '\\n' < "$process/environ" | grep -qxFe "$marks"; } 2> /dev/null && end "\${process#/proc/}"
  done
  [ -n "$found" ] || exit 0
done`;

export interface FencingWatchdogOptions {
  readonly runtime: Runtime;
  readonly directory: string;
  /** The name of its file. The default is that of the singletons' watchdog. */
  readonly name?: string;
  /** Returns the `NAME=value` that is in the environment of all processes of a subject. */
  readonly markOf: (subject: string) => string;
}

export function createFencingWatchdog({ runtime, directory, markOf, name = 'leash' }: FencingWatchdogOptions): FencingWatchdog {
  // The file's name must stay the same across versions: a new agent takes over from the previous watchdog through it.
  const file = join(directory, name);
  const holderFile = `${file}.holder`;
  let holder: ProcessIdentity | undefined;
  const start = (): ProcessIdentity => {
    const options = { command: '/bin/sh', args: ['-c', SCRIPT, 'reknit-leash', file], logFile: `${file}.log` };
    const started = runtime.processes.spawn(options, () => {
      if (holder === started) holder = undefined;
    });
    return started;
  };
  /** An existing file may belong to the watchdog of the last agent, and stays as it is. */
  const reserve = (): void => {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const path of [file, holderFile]) if (!statSync(path, { throwIfNoEntry: false })?.size) write(path, [NOBODY]);
  };
  return {
    reserve,
    hold: (subjects, until) => {
      reserve();
      if (subjects.length === 0 && holder === undefined) return;
      write(file, [
        `${deadlineOf(until - runtime.clock.now())}`,
        ...subjects.map(markOf).flatMap((mark) => [mark, ownerTag(mark)]),
      ]);
      holder ??= start();
    },
    release: () => {
      if (holder !== undefined) runtime.processes.signal(holder, 'SIGKILL');
      holder = undefined;
      try {
        // The watchdog of an earlier agent exits when it reads either.
        if (statSync(holderFile, { throwIfNoEntry: false }) !== undefined) write(holderFile, [NOBODY]);
      } catch {
        rmSync(file, { force: true });
      }
    },
  };
}

/** As a pid it names no watchdog, and as a deadline without instances it ends nothing. */
const NOBODY = '0';

const deadlineOf = (leftMs: Millis): number => Math.floor(uptime() + leftMs / 1000);

const write = (path: string, lines: readonly string[]): void => replaceSmallFile(path, `${lines.join('\n')}\n`, ' ');
