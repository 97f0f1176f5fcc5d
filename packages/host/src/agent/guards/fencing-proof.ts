// Proves that the fencing watchdog works on this machine: a real one must kill a process of no importance at its deadline.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt, type Millis, messageOf, nextBackOffMs } from '@reknit/base';
import { type Runtime, sleep, type Timer } from '@reknit/runtime';
import { createFencingWatchdog } from '../fencing-watchdog.js';

const DEADLINE_MS: Millis = 100;
/** The wait is counted in looks, so that a stall of this process is not held against the watchdog. */
const LOOKS_MAX = 160;
const LOOK_EVERY_MS: Millis = 25;
/** A failure may be due to a passing shortage, so the proof is repeated after this pause, which doubles. */
const RETRY_MS = { first: 1000, max: 60_000 };

const CURE = 'it needs /bin/sh, its own entry in /proc, and a /proc/uptime that either advances or is absent';

/**
 * Returns cause and cure, or undefined if the watchdog works. Never rejects.
 * @param directory takes its files if no temporary directory has room for them
 */
export async function whyFencingFails(runtime: Runtime, directory: string): Promise<string | undefined> {
  let failure: unknown;
  for (const parent of [tmpdir(), '/dev/shm', directory]) {
    try {
      return (await killsInTime(runtime, parent)) ? undefined : `the fencing watchdog did not kill a test process: ${CURE}`;
    } catch (error) {
      failure = error;
    }
  }
  return `the fencing watchdog cannot be started (${messageOf(failure)}): it needs /bin/sh, two processes and room for its files`;
}

async function killsInTime(runtime: Runtime, parent: string): Promise<boolean> {
  const { clock, processes } = runtime;
  const directory = mkdtempSync(join(parent, 'reknit-fencing-'));
  // It waits on a pipe, so it ends with this process at the latest.
  const victim = spawn('/bin/sh', ['-c', 'read _'], { cwd: '/', env: {}, detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  const leader = victim.pid === undefined ? undefined : processes.identify(victim.pid);
  const watchdog = createFencingWatchdog({
    runtime,
    directory,
    markOf: () => `REKNIT_TEST=${directory}`,
    leaderOf: () => leader,
  });
  try {
    await once(victim, 'spawn');
    watchdog.hold(['test'], clock.now() + DEADLINE_MS);
    for (let looks = 0; looks < LOOKS_MAX && victim.signalCode === null; looks++) await sleep(clock, LOOK_EVERY_MS);
    return victim.signalCode === 'SIGKILL';
  } finally {
    watchdog.release();
    victim.stdin?.destroy();
    attempt(() => rmSync(directory, { recursive: true }));
  }
}

/** The proof of one agent. */
export class FencingProof {
  failure: string | undefined;
  readonly #runtime: Runtime;
  readonly #directory: string;
  #state: 'unasked' | 'unproven' | 'proven' | 'ended' = 'unasked';
  #retry: Timer | undefined;

  constructor(runtime: Runtime, directory: string) {
    this.#runtime = runtime;
    this.#directory = directory;
  }

  get isProven(): boolean {
    return this.#state === 'proven';
  }

  /** It does nothing the second time. */
  begin(): void {
    if (this.#state !== 'unasked') return;
    this.#state = 'unproven';
    void this.#prove(RETRY_MS.first);
  }

  end(): void {
    this.#state = 'ended';
    this.#retry?.cancel();
  }

  async #prove(retryMs: Millis): Promise<void> {
    this.failure = await whyFencingFails(this.#runtime, this.#directory);
    if (this.#state === 'ended') return;
    if (this.failure === undefined) this.#state = 'proven';
    else this.#retry = this.#runtime.clock.after(retryMs, () => void this.#prove(nextBackOffMs(RETRY_MS, retryMs)));
  }
}
