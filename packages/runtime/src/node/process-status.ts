// Reads /proc/PID/stat; see proc_pid_stat(5). The command's name stands in parentheses and may itself hold spaces and
// parentheses, so the fields are counted from the last ')'.
import type { ProcessState } from '../processes.js';
import { readStatLine } from './stat-line.js';

export interface ProcessStatus {
  /** The kernel's state letter. */
  readonly letter: string;
  readonly threads: number;
  /** The start time, in clock ticks since boot. */
  readonly startTime: number;
}

/** In the manual, state is field 3, num_threads 20 and starttime 22. */
const FIELDS = /(\S) (?:\S+ ){16}(\d+) \S+ (\d+)/y;

export function readProcessStatus(pid: number): ProcessStatus | undefined {
  const line = readStatLine(pid);
  return line === undefined ? undefined : parseProcessStatus(line);
}

export function parseProcessStatus(text: string): ProcessStatus {
  FIELDS.lastIndex = text.lastIndexOf(')') + 2;
  const fields = FIELDS.exec(text) ?? [];
  return { letter: fields[1] ?? '', threads: Number(fields[2]), startTime: Number(fields[3]) };
}

export function toProcessState({ letter, threads }: ProcessStatus): ProcessState {
  switch (letter) {
    case 'Z':
    case 'X':
    case 'x':
      // A killed process may have a thread in an unfinished disk write. Its files and sockets stay open until that ends.
      return threads > 1 ? 'blocked' : 'gone';
    case 'T':
      return 'stopped';
    case 'D':
      return 'blocked';
    // This includes a process that a debugger holds for a moment ('t'), because somebody is in control of it.
    default:
      return 'running';
  }
}
