// Reads /proc/PID/stat; see proc_pid_stat(5). The command's name stands in parentheses and may itself hold spaces and
// parentheses, so the fields are counted from the last ')'.
import fs from 'node:fs';
import type { ProcessState } from '../processes.js';

export interface ProcessStatus {
  /** The kernel's state letter. */
  readonly letter: string;
  readonly threads: number;
  /** The start time, in clock ticks since boot. */
  readonly startTime: number;
}

/** These are the indexes of the fields after the ')'. In the manual, state is field 3, num_threads 20 and starttime 22. */
const STATE = 0;
const THREADS = 17;
const START_TIME = 19;

/** The line has 52 numbers and a name of at most 64 bytes. It is read a dozen times a second, so the buffer is shared. */
const LINE = Buffer.allocUnsafe(2048);

export function readProcessStatus(pid: number): ProcessStatus | undefined {
  try {
    const file = fs.openSync(`/proc/${pid}/stat`, 'r');
    try {
      const length = fs.readSync(file, LINE, 0, LINE.length, 0);
      return parseProcessStatus(LINE.toString('latin1', 0, length));
    } finally {
      fs.closeSync(file);
    }
  } catch {
    // The process ended before the file was opened (ENOENT) or before it was read (ESRCH).
    return undefined;
  }
}

export function parseProcessStatus(text: string): ProcessStatus {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ', START_TIME + 1);
  return { letter: fields[STATE]!, threads: Number(fields[THREADS]), startTime: Number(fields[START_TIME]) };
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
