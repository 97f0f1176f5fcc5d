// Learns which instances keep files on this host, by asking the driver from time to time what they have open for writing.
// The journal remembers the answer, because a program may close its files, and a stopped one has none open.
import type { Millis } from '@reknit/base';
import type { CompleteDriver, Journal, Policy, SubjectMemory } from '@reknit/model';
import { type KeptFiles, NO_FILES, UNKNOWN_FILES } from '@reknit/model';
import type { Runtime, Timer } from '@reknit/runtime';

/** Most programs open their files soon after their start, so a new process is inspected at this pace for `YOUNG_MS`. */
const YOUNG_EVERY_MS: Millis = 1000;
const YOUNG_MS: Millis = 10_000;
/** An instance with a single host is in no hurry: only a change of its declaration could move it. */
const EVERY_MS: Readonly<Record<'movable' | 'fixed', Millis>> = { movable: 5000, fixed: 30_000 };

/** `HostContext` documents the members. */
interface WatchedHost {
  readonly runtime: Runtime;
  readonly driver: CompleteDriver;
  readonly journal: Journal;
  readonly supervisors: ReadonlyMap<string, unknown>;
  readonly places: { isMovable(subject: string): boolean };
  readonly hasEnded: boolean;
  recall(subject: string): SubjectMemory;
  policy(subject: string): Policy;
}

interface Schedule {
  readonly pid: number | undefined;
  readonly since: Millis;
  readonly nextAt: Millis;
}

export class FileWatch {
  readonly #host: WatchedHost;
  readonly #schedules: Map<string, Schedule> = new Map();
  #timer: Timer | undefined;
  #hasLooked = false;

  constructor(host: WatchedHost) {
    this.#host = host;
  }

  begin(): void {
    void this.#inspectAll();
  }

  end(): void {
    this.#timer?.cancel();
  }

  /** Returns undefined for a subject that is not judged, or has not served yet. */
  of(subject: string): KeptFiles | undefined {
    const { files } = this.#host.policy(subject);
    const known = this.#host.recall(subject);
    if (files === undefined) return known.files;
    if (files !== 'local') return NO_FILES;
    return (known.process ?? known.boot) && { kind: 'declared', paths: [] };
  }

  /** Like `of`, for an instance that belongs here. If it has kept files on another host, it is taken to keep them here too. */
  claim(subject: string, recorded: KeptFiles | undefined): KeptFiles | undefined {
    if (recorded?.kind === 'seen') this.#note(subject, recorded);
    return this.of(subject);
  }

  /** The instance belongs to another host now. Returns what it has left behind. */
  abandon(subject: string): KeptFiles | undefined {
    const left = this.of(subject);
    if (this.#host.recall(subject).files === undefined) return undefined;
    this.#note(subject, NO_FILES);
    return left;
  }

  async #inspectAll(): Promise<void> {
    const { supervisors, runtime } = this.#host;
    for (const subject of this.#schedules.keys()) if (!supervisors.has(subject)) this.#schedules.delete(subject);
    for (const subject of supervisors.keys()) if (!this.#host.hasEnded && this.#isDue(subject)) await this.#inspect(subject);
    this.#hasLooked = true;
    if (!this.#host.hasEnded) this.#timer = runtime.clock.after(YOUNG_EVERY_MS, () => void this.#inspectAll());
  }

  #isDue(subject: string): boolean {
    const { process, boot, files } = this.#host.recall(subject);
    if (files?.kind === 'seen' || (process ?? boot) === undefined) return false;
    const now = this.#host.runtime.clock.now();
    const known = this.#schedules.get(subject);
    const isSame = known !== undefined && known.pid === process?.pid;
    if (isSame && now < known.nextAt) return false;
    // The first seconds in which it serves count, however long its start has taken.
    const since = isSame && boot !== undefined ? known.since : now;
    const everyMs = now - since < YOUNG_MS ? 0 : EVERY_MS[this.#host.places.isMovable(subject) ? 'movable' : 'fixed'];
    this.#schedules.set(subject, { pid: process?.pid, since, nextAt: now + everyMs });
    // Without a process there is nothing to see. But one that has served before any agent looked may have left files.
    return process !== undefined || (files === undefined && !this.#hasLooked);
  }

  async #inspect(subject: string): Promise<void> {
    const host = this.#host;
    const before = host.recall(subject);
    const found = await host.driver.openFiles(subject)?.catch(() => ({ paths: [], isComplete: false }));
    if (found === undefined || host.hasEnded || !host.supervisors.has(subject)) return;
    const { process, files } = host.recall(subject);
    if (found.paths.length > 0) return this.#note(subject, { kind: 'seen', paths: found.paths });
    // A process that is still starting, or has exited meanwhile, proves nothing.
    if (before.boot === undefined || files?.kind === 'seen' || process?.pid !== before.process?.pid) return;
    if (found.isComplete) this.#note(subject, NO_FILES);
    else if (process === undefined ? files === undefined : host.driver.state(process) !== 'gone')
      this.#note(subject, UNKNOWN_FILES);
  }

  #note(subject: string, files: KeptFiles): void {
    const { budget, files: known } = this.#host.recall(subject);
    if (known?.kind !== files.kind) this.#host.journal.commit({ kind: 'budget', subject, budget, files });
  }
}
