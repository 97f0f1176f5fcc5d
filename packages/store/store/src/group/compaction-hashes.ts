// Keeps the hash that each of the last compactions found, because etcd's HashKV repeats it for that revision. As in etcd, they
// are lost at a restart, so clients must look at the answer's compact revision.
import type { HashResult, Job, KeySpace, Outcome } from '@reknit/mvcc';
import type { Clock } from '@reknit/runtime';
import { unlessDamaged } from './state-damage.js';

const KEPT_MAX = 10;
/** The hash reads every version, which a compaction does not. A larger state is not worth that time. */
const STATE_BYTES_MAX = 64 * 1024 * 1024;

interface KeptHash {
  readonly job: Job<Outcome<HashResult>>;
  outcome?: Outcome<HashResult> | undefined;
}

export class CompactionHashes {
  readonly #space: KeySpace;
  readonly #clock: Clock;
  readonly #damaged: (damage: string) => void;
  /** They are found by revision, and the oldest comes first. */
  readonly #kept: Map<number, KeptHash> = new Map();

  constructor(space: KeySpace, clock: Clock, damaged: (damage: string) => void) {
    this.#space = space;
    this.#clock = clock;
    this.#damaged = damaged;
  }

  /**
   * Call this as soon as a compaction is applied, before anything is removed.
   * @param previous the compact revision before it
   */
  begin(previous: number, stateBytes: number): void {
    const { compactRevision: revision } = this.#space;
    // A request for revision 0 means the current one.
    if (revision === 0 || stateBytes > STATE_BYTES_MAX) return;
    const job = unlessDamaged(() => this.#space.hashJob(revision, previous), this.#damaged);
    if (job === undefined) return;
    this.#kept.set(revision, { job });
    for (const old of [...this.#kept.keys()].slice(0, -KEPT_MAX)) this.#drop(old);
    this.#work(revision);
  }

  /** Returns undefined if no hash is kept for this revision. The job waits for one that is not finished. */
  jobFor(revision: number): Job<Outcome<HashResult>> | undefined {
    const kept = this.#kept.get(revision);
    if (kept === undefined) return undefined;
    const step = (): Outcome<HashResult> | undefined =>
      kept.outcome ?? (this.#kept.get(revision) === kept ? undefined : { ok: false, error: 'compacted' });
    return { step, cancel: () => undefined };
  }

  clear(): void {
    for (const revision of [...this.#kept.keys()]) this.#drop(revision);
  }

  #work(revision: number): void {
    const kept = this.#kept.get(revision);
    if (kept === undefined) return;
    const outcome = unlessDamaged(() => kept.job.step() ?? 'more', this.#damaged);
    if (outcome === undefined) this.#drop(revision);
    else if (outcome === 'more') this.#clock.soon(() => this.#work(revision));
    else kept.outcome = outcome;
  }

  #drop(revision: number): void {
    this.#kept.get(revision)?.job.cancel();
    this.#kept.delete(revision);
  }
}
