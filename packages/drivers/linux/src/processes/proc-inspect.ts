// Inspects a process through /proc: how its main thread spends its time and, for human readers, what state it is in.
// Everything is best effort: another platform, another user or a process that has just ended yields nothing.
//
// Only the main thread counts. The garbage collector and the thread pool may be busy while the event loop is stuck, and
// idle while it works.

import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { attempt } from '@reknit/base';
import type { Effort, Seen } from '@reknit/model';
import { listDirectory } from './proc-table.js';

/** `schedstat` holds the nanoseconds on a processor, the nanoseconds in the run queue and the time slices; see proc(5). */
export function readEffort(pid: number): Omit<Effort, 'at'> | undefined {
  const [ran, queued] = readLine(`/proc/${pid}/schedstat`).split(' ').map(Number);
  if (ran === undefined || queued === undefined || !Number.isFinite(ran) || !Number.isFinite(queued)) return undefined;
  return { ranMs: ran / 1e6, queuedMs: queued / 1e6 };
}

const LINE = Buffer.allocUnsafe(128);

/** It is read for each process several times a second, and `readFileSync` would allocate 64 KiB each time. */
function readLine(path: string): string {
  try {
    const file = openSync(path, 'r');
    try {
      return LINE.toString('latin1', 0, readSync(file, LINE, 0, LINE.length, 0));
    } finally {
      closeSync(file);
    }
  } catch {
    return '';
  }
}

/** Each source is cut to the length that a person would read. */
const TEXT_MAX = 1500;
/** A node has about a dozen threads. */
const THREADS_MAX = 32;
const STATUS_LINES = /^(State|VmRSS|VmSwap|Threads|SigPnd|ShdPnd|voluntary_ctxt_switches|nonvoluntary_ctxt_switches):/;

export function lookAt(pid: number): readonly Seen[] {
  const status = read(`/proc/${pid}/status`)
    ?.split('\n')
    .filter((line) => STATUS_LINES.test(line))
    .map((line) => line.replace(/\s+/g, ' '))
    .join('; ');
  const sources = {
    status,
    wchan: read(`/proc/${pid}/wchan`),
    'kernel stack': read(`/proc/${pid}/stack`),
    syscall: read(`/proc/${pid}/syscall`),
    schedstat: read(`/proc/${pid}/schedstat`),
    threads: threads(pid),
    pressure: read('/proc/pressure/cpu'),
  };
  return Object.entries(sources).flatMap(([source, text]) => {
    const trimmed = text?.trim() ?? '';
    return trimmed === '' || trimmed === '0' ? [] : [{ source, text: trimmed.slice(0, TEXT_MAX) }];
  });
}

function threads(pid: number): string {
  return listDirectory(`/proc/${pid}/task`)
    .slice(0, THREADS_MAX)
    .map((tid) => {
      const stat = read(`/proc/${pid}/task/${tid}/stat`) ?? '';
      const name = stat.slice(stat.indexOf('(') + 1, stat.lastIndexOf(')'));
      return `${tid} ${name} ${stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3)}`;
    })
    .join(', ');
}

const read = (path: string): string | undefined => attempt(() => readFileSync(path, 'latin1'));
