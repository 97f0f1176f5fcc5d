// A shard may be recovered while a member is off or frozen. Two such members would still form a majority of the old shard. So after
// a start or a long stall, a member serves no shard until a read barrier of `_system` has brought its table up to date.
import type { Millis } from '@reknit/base';
import type { Group } from '../group/group.js';
import type { SharedByGroups } from '../group/group-host.js';

export class TableTrust {
  readonly #host: Pick<SharedByGroups, 'runtime' | 'options' | 'ownTime'>;
  /** The sum of this member's stalls at the last look. */
  #stalled: Millis = 0;
  /** Counts the start and the long stalls. */
  #absences = 1;
  #confirmed = 0;
  #asking = false;

  constructor(host: Pick<SharedByGroups, 'runtime' | 'options' | 'ownTime'>) {
    this.#host = host;
  }

  get isCurrent(): boolean {
    const { runtime, options, ownTime } = this.#host;
    const stalled = runtime.clock.now() - ownTime();
    // A recovery first waits this long for the shard to answer.
    if (stalled - this.#stalled > options.electionTimeout) this.#absences++;
    this.#stalled = stalled;
    return this.#confirmed === this.#absences;
  }

  /** Call this about ten times a second, so that short stalls do not add up. */
  tick(system: Group | undefined): void {
    if (this.isCurrent || this.#asking || system?.hasLeader !== true) return;
    const absences = this.#absences;
    const end = (confirmed: number): void => {
      this.#asking = false;
      this.#confirmed = confirmed;
    };
    this.#asking = true;
    system.read({ ready: () => end(absences), failed: () => end(0) });
  }
}
