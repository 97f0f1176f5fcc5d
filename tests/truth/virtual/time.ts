// Runs a simulated world whose processes use promises, and some of them files and zlib. All that an event has begun is finished before
// the next event runs, so such work takes no virtual time and a seed replays.
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { setImmediate as nextTurn, setTimeout as realSleep } from 'node:timers/promises';
import { Gunzip, Gzip } from 'node:zlib';
import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import type { World } from '@reknit/runtime/simulated';

/** The event loop gets a turn after this many events, so that the test runner is heard. */
const EVENTS_PER_TURN = 20_000;
/** Most work in the thread pool is done within these turns. After them the wait yields the processor. */
const BUSY_TURNS = 20;
const REAL_WORK = /^(FSReq|FileHandleCloseReq|CloseReq|Immediate)/;

export class VirtualTime {
  /** While this is set, any event may begin work outside the simulation. That is slow. */
  expectsRealWork = false;
  readonly #world: World;
  #hasRealWork = false;
  #failure: Error | undefined;

  constructor(world: World) {
    this.#world = world;
    watchUnlistedWork();
  }

  /** Says that the current event may begin work outside the simulation. */
  noteRealWork(): void {
    this.#hasRealWork = true;
  }

  /** Makes `during` reject before the next event. */
  fail(error: Error): void {
    this.#failure = error;
  }

  /** Returns the clock for a process that works with files or zlib. */
  withRealWork(clock: Clock): Clock {
    const noting = (callback: () => void) => (): void => {
      this.noteRealWork();
      callback();
    };
    return {
      now: () => clock.now(),
      wall: () => clock.wall(),
      after: (delay, callback) => clock.after(delay, noting(callback)),
      soon: (callback) => clock.soon(noting(callback)),
    };
  }

  advance(durationMs: Millis): Promise<void> {
    return this.during(new Promise<void>((resolve) => this.#world.after(durationMs, resolve)));
  }

  /** Lets time pass until the work is done. */
  async during<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    work.then(done, done);
    do await this.#finishRealWork();
    while (!isDone && (await this.#runEvents(() => isDone)));
    return await work;
  }

  /** Resolves to true when the event loop is needed. Node runs a tick that a microtask has queued only when no microtask is left. */
  #runEvents(isDone: () => boolean): Promise<true> {
    return new Promise((resolve, reject) => {
      let left = EVENTS_PER_TURN;
      const queue = (): void => process.nextTick(step);
      const step = (): void => {
        if (isDone() || this.#hasRealWork || wholeFiles > 0 || left-- === 0) return resolve(true);
        try {
          if (this.#failure !== undefined) throw this.#failure;
          if (!this.#world.step()) throw new Error('the work waits for something that never happens');
          this.#hasRealWork ||= this.expectsRealWork;
          void SETTLED.then(queue);
        } catch (error) {
          this.#failure = undefined;
          reject(error);
        }
      };
      queue();
    });
  }

  async #finishRealWork(): Promise<void> {
    await nextTurn();
    for (let turn = 0; isZlibBusy() || areFilesBusy(); turn++) await (turn < BUSY_TURNS ? nextTurn() : realSleep(1));
    this.#hasRealWork = false;
  }
}

const SETTLED = Promise.resolve();

const areFilesBusy = (): boolean => wholeFiles > 0 || process.getActiveResourcesInfo().some((kind) => REAL_WORK.test(kind));

/** The streams that have a chunk in the thread pool. */
const transforming: Set<Gzip> = new Set();
/** The number of calls that are reading or writing a whole file. */
let wholeFiles = 0;
let isWatching = false;

/** Node lists most of its file requests as active resources, but not these. */
function watchUnlistedWork(): void {
  if (isWatching) return;
  isWatching = true;
  watchZlib();
  for (const name of ['readFile', 'writeFile', 'appendFile'] as const) {
    const call = files[name] as (...args: unknown[]) => Promise<unknown>;
    const counted = (...args: unknown[]): Promise<unknown> => {
      wholeFiles++;
      return call(...args).finally(() => wholeFiles--);
    };
    Object.assign(files, { [name]: counted });
  }
  syncBuiltinESMExports();
}

function watchZlib(): void {
  for (const { prototype } of [Gzip, Gunzip]) {
    const transform = prototype._transform;
    prototype._transform = function (this: Gzip, chunk, encoding, done) {
      transforming.add(this);
      transform.call(this, chunk, encoding, (error) => {
        transforming.delete(this);
        done(error);
      });
    };
  }
}

function isZlibBusy(): boolean {
  for (const stream of transforming) if (stream.destroyed) transforming.delete(stream);
  return transforming.size > 0;
}
