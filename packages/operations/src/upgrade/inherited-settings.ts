// The settings of a process that its children inherit beside the environment: the umask, the limits, the nice value, the processors and
// the score for the OOM killer. An agent that is started again after a failed upgrade gets those that it had, and not the shell's.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { orElse, textOf } from '../common/files.js';

/** The options of `prlimit`, in the order of the lines in /proc/PID/limits. */
const RESOURCES = 'cpu fsize data stack core rss nproc nofile memlock as locks sigpending msgqueue nice rtprio rttime'.split(' ');

export interface InheritedSettings {
  /** The value of each setting that could be read, by its name. A limit is `SOFT:HARD`. */
  readonly [name: string]: string;
}

export function readSettings(pid: number): InheritedSettings {
  const status = textOf(`/proc/${pid}/status`);
  const limits = [...textOf(`/proc/${pid}/limits`).matchAll(/^Max .*?(\d+|unlimited) +(\d+|unlimited)/gm)];
  const all = {
    ...Object.fromEntries(
      limits
        .slice(0, RESOURCES.length)
        .map(([, soft, hard], at) => [`RLIMIT_${RESOURCES[at]!.toUpperCase()}`, `${soft}:${hard}`]),
    ),
    umask: /^Umask:\s*(\d+)/m.exec(status)?.[1],
    CPUAffinity: /^Cpus_allowed_list:\s*(\S+)/m.exec(status)?.[1],
    oom_score_adj: textOf(`/proc/${pid}/oom_score_adj`).trim(),
    nice: orElse(() => `${getPriority(pid)}`, undefined),
  };
  return Object.fromEntries(Object.entries(all).filter((entry): entry is [string, string] => Boolean(entry[1])));
}

/** Gives this process the settings as far as it may, so that the agent that it starts inherits them. */
export function adoptSettings(wanted: InheritedSettings): void {
  const own = readSettings(process.pid);
  for (const [name, value] of Object.entries(wanted)) if (own[name] !== value) orElse(() => set(name, value), undefined);
}

function set(name: string, value: string): void {
  const pid = `${process.pid}`;
  if (name === 'umask') process.umask(value);
  else if (name === 'nice') setPriority(Number(value));
  else if (name === 'oom_score_adj') writeFileSync('/proc/self/oom_score_adj', value);
  else if (name === 'CPUAffinity') spawnSync('taskset', ['-pc', value, pid]);
  else spawnSync('prlimit', ['--pid', pid, `--${name.slice('RLIMIT_'.length).toLowerCase()}=${value}`]);
}
