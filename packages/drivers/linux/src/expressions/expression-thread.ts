// The program of the thread that reads logs and tries regular expressions. It takes one task after the other, and answers each.
import { parentPort } from 'node:worker_threads';
import type { LogTail } from '@reknit/diagnosis';
import { createLogTail } from '../probes/log-tail.js';
import { matchAll } from './bounded-matching.js';
import type { Answer, LogMatching, LogTask, Task } from './tasks.js';

const tails = new Map<number, LogTail>();

parentPort?.on('message', (task: Task) => {
  if (task.kind !== 'close') return parentPort?.postMessage(answerTo(task) satisfies Answer);
  tails.get(task.log)?.close();
  tails.delete(task.log);
});

function answerTo(task: Exclude<Task, { readonly kind: 'close' }>): Answer {
  return task.kind === 'text' ? matchAll(task.pattern, [task.text]) : readLog(task);
}

function readLog({ log, path, from, pattern, lineCharactersMax }: LogTask): LogMatching {
  const tail = tails.getOrInsertComputed(log, () => createLogTail(path, from));
  const { lines, position, skippedBytes } = tail.read();
  const judged = lines.map((line) => line.slice(0, lineCharactersMax));
  return { ...matchAll(pattern, judged), position, skippedBytes };
}
