// Runs regular expressions on a worker thread, so that no log or page can block the caller's event loop. The thread
// starts with the first task and does not keep the process alive while it is idle.
//
// A thread that dies or stays silent for too long costs only its current task. The others go to the next thread.
import { statSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { attempt, type Millis } from '@reknit/base';
import type { LogMatches, LogQuestion, LogReader, TailPosition } from '@reknit/diagnosis';
import type { Timer } from '@reknit/runtime';
import { answerTimeout } from '../answer-timeout.js';
import type { Matching } from './bounded-matching.js';
import type { Answer, LogMatching, LogTask, Task, TextTask } from './tasks.js';

/** A task ends by itself within about a second, unless the file system does not answer or the machine stands still. */
const SILENT_MS_MAX: Millis = 30_000;

/** The thread died while it worked on the task. */
interface Lost {
  readonly lost: string;
}

const SILENCE = `no answer within ${SILENT_MS_MAX} ms`;

interface Pending {
  readonly task: TextTask | LogTask;
  readonly settle: (answer: Answer | Lost) => void;
}

class ExpressionHost {
  /** The tasks in the order in which they are answered. */
  readonly #pending: Pending[] = [];
  #thread: Worker | undefined;
  /** Keeps the process alive while a task is under way. */
  #silence: Timer | undefined;

  ask(task: TextTask): Promise<Matching | Lost>;
  ask(task: LogTask): Promise<LogMatching | Lost>;
  ask(task: TextTask | LogTask): Promise<Answer | Lost> {
    return new Promise((settle) => {
      this.#pending.push({ task, settle });
      this.#post(task);
      if (this.#pending.length === 1) this.#awaitAnswer();
    });
  }

  close(log: number): void {
    this.#thread?.postMessage({ kind: 'close', log } satisfies Task);
  }

  #post(task: Task): void {
    this.#thread ??= this.#start();
    this.#thread.postMessage(task);
  }

  #start(): Worker {
    const thread = new Worker(new URL('expression-thread.js', import.meta.url));
    thread.unref();
    thread.on('message', (answer: Answer) => this.#settle(answer));
    thread.on('error', (error) => this.#lose(thread, String(error)));
    thread.on('exit', (code) => this.#lose(thread, `exit code ${code}`));
    return thread;
  }

  #settle(answer: Answer | Lost): void {
    const answered = this.#pending.shift();
    this.#awaitAnswer();
    answered?.settle(answer);
  }

  #awaitAnswer(): void {
    this.#silence?.cancel();
    if (this.#pending.length > 0) this.#silence = answerTimeout(SILENT_MS_MAX, () => this.#lose(this.#thread, SILENCE));
  }

  #lose(thread: Worker | undefined, cause: string): void {
    if (thread === undefined || thread !== this.#thread) return;
    this.#thread = undefined;
    thread.removeAllListeners('message');
    void thread.terminate();
    for (const { task } of this.#pending.slice(1)) this.#post(task);
    this.#settle({ lost: `the thread that matches regular expressions exited: ${cause}` });
  }
}

const host = new ExpressionHost();
let logs = 0;

/**
 * Describes how the text relates to the expression, in words that the expression can follow in a message.
 * @throws SyntaxError if the pattern is invalid
 */
export async function tryOn(pattern: string, text: string): Promise<string> {
  new RegExp(pattern);
  const answer = await host.ask({ kind: 'text', pattern, text });
  if ('lost' in answer) return `could not be matched against (${answer.lost})`;
  if (answer.passedOver > 0) return 'takes too long to be matched against';
  return answer.matched > 0 ? 'matches' : 'does not match';
}

export function createLogReader(question: LogQuestion): LogReader {
  const log = logs++;
  let from: TailPosition | 'end' = question.from === 'end' ? endOf(question.path) : question.from;
  return {
    read: async (): Promise<LogMatches> => {
      const answer = await host.ask({ ...question, kind: 'log', log, from });
      const isLost = 'lost' in answer;
      // The lines that killed the thread are not read again.
      from = isLost ? 'end' : (answer.position ?? BEGINNING);
      if (isLost) return { matched: 0, passedOver: 0, failed: answer.lost };
      return answer.position === undefined ? { isUnread: true, ...answer } : answer;
    },
    close: () => host.close(log),
  };
}

/** The position in a file that does not exist yet. */
const BEGINNING: TailPosition = { file: -1, offset: 0 };

function endOf(path: string): TailPosition {
  const stats = attempt(() => statSync(path));
  return stats === undefined ? BEGINNING : { file: stats.ino, offset: stats.size };
}
