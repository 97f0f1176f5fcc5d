// Gives each call of the driver a time limit, after which it changes nothing more.
import type { Millis } from '@reknit/base';
import { answerTimeout } from '@reknit/linux';
import type { Call } from '@reknit/model';
import type { Timer } from '@reknit/runtime';
import type { Command, Connection } from './connection.js';
import type { SlowLog } from './slow-log.js';

/** The only way in which a call changes anything. Both throw once the call was cancelled or has timed out. */
export interface Changes {
  send(...commands: readonly Command[]): Promise<unknown>;
  write(action: () => Promise<void>): Promise<void>;
}

/** A turn of the event loop counts for at most this much of a time limit. */
const TURN_MS: Millis = 25;

/**
 * A call takes a turn of the event loop for each access to a file, and the preparation of a start takes about a hundred.
 * On an overloaded machine each turn is slow, which says nothing about the server or its disk. So only one stall that lasts the
 * whole limit counts in full.
 */
function timeoutInTurns(limitMs: Millis, callback: () => void): Timer {
  let turn: Timer;
  const wait = (leftMs: Millis): void => {
    const began = performance.now();
    turn = answerTimeout(TURN_MS, () =>
      leftMs > TURN_MS && performance.now() - began < limitMs ? wait(leftMs - TURN_MS) : callback(),
    );
  };
  wait(limitMs);
  return { cancel: () => turn.cancel() };
}

export class LimitedCalls {
  readonly #subject: string;
  readonly #server: Connection;
  readonly #slowLog: SlowLog;
  /** A change of files cannot be cancelled halfway, so the next call waits for it. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(subject: string, server: Connection, slowLog: SlowLog) {
    this.#subject = subject;
    this.#server = server;
    this.#slowLog = slowLog;
  }

  within<Result>(limitMs: Millis, { signal }: Call, work: (changes: Changes) => Promise<Result>): Promise<Result> {
    const subject = this.#subject;
    let ending: Error | undefined;
    const changes: Changes = {
      send: (...commands) => (ending === undefined ? this.#server.sendNow(commands) : Promise.reject(ending)),
      write: (action) => {
        if (ending !== undefined) return Promise.reject(ending);
        const written = action();
        this.#writing = written.catch(() => undefined);
        return written;
      },
    };
    return new Promise((resolve, reject) => {
      const end = (why: string): void => {
        ending = new Error(why);
        reject(ending);
      };
      const cancel = (): void => end(`the call to ${subject} was cancelled`);
      if (signal.aborted) return cancel();
      signal.addEventListener('abort', cancel);
      const timer = timeoutInTurns(limitMs, () =>
        end(`${subject} did not answer within ${limitMs} ms${this.#slowLog.explainSilence()}`),
      );
      this.#writing
        .then(() => work(changes))
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
  }
}
