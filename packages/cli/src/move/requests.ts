// How `--switch-over` reaches the running move: by a request and an answer, which are files in the move's directory. Whoever holds the
// directory's lock runs the move.
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { MoveResult } from '@reknit/backup';
import { hasCode, invalidError, sleep, systemReason } from '@reknit/operations/common';
import { createNodeDisk, replaceNodeFile } from '@reknit/runtime/node';
import { EXIT, type ExitCode } from '../exit-codes.js';

export type Answer =
  { readonly result: MoveResult } | { readonly problem: string; readonly cure: string; readonly exitCode: ExitCode };

interface Request {
  /** The process that waits for the answer. */
  readonly pid: number;
  readonly quietMs: number;
}

const POLL_MS = 100;

export class WorkDirectory {
  readonly path: string;
  readonly #disk = createNodeDisk();

  constructor(path: string) {
    this.path = path;
  }

  /** Returns false if a move runs here. The lock lasts as long as this process. */
  lock(name: 'move' | 'switch-over' = 'move'): boolean {
    try {
      // The snapshot holds all keys and the password hashes.
      mkdirSync(this.path, { recursive: true, mode: 0o700 });
      return this.#disk.lock(join(this.path, `${name}.lock`));
    } catch (error) {
      throw invalidError(`cannot write ${this.path}: ${systemReason(error)}`, 'choose another directory with --work-dir');
    }
  }

  /** Returns the quiet time of a request. One whose command was interrupted is dropped. */
  takeRequest(): number | undefined {
    const request = this.#take<Request>('request');
    return request !== undefined && isRunning(request.pid) ? request.quietMs : undefined;
  }

  answer(answer: Answer): void {
    this.#write('answer', answer);
  }

  /** Waits for the answer of the running move. */
  async requestSwitchOver(quietMs: number): Promise<Answer> {
    if (!this.lock('switch-over')) throw invalidError('a switch-over is under way', 'wait for its result');
    this.#take('answer');
    this.#write('request', { pid: process.pid, quietMs } satisfies Request);
    for (;;) {
      await sleep(POLL_MS);
      const hasEnded = this.lock();
      const answer = this.#take<Answer>('answer');
      if (answer !== undefined) return answer;
      if (hasEnded) return { problem: 'the move has ended without a switch-over', cure: 'run it again', exitCode: EXIT.failed };
    }
  }

  #write(name: string, value: object): void {
    replaceNodeFile(join(this.path, `${name}.json`), JSON.stringify(value), { durability: 'cached' });
  }

  /** A file that is missing or was cut short by a crash counts as none. */
  #take<Value>(name: string): Value | undefined {
    const path = join(this.path, `${name}.json`);
    try {
      const value: Value = JSON.parse(readFileSync(path, 'utf8'));
      rmSync(path);
      return value;
    } catch {
      return undefined;
    }
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return hasCode(error, 'EPERM');
  }
}
