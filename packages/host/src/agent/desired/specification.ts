// Holds the agent's goal: the declaration with its revision, the previous one, and the rollout between them. Every change
// is written to the configuration file first, and then told to whoever follows the rollout.
import type { Logger } from '@reknit/runtime';
import type { AgentConfig } from '../agent-config.js';
import { updateConfigFile } from './config-file.js';
import type { Declaration, Rollout } from './rollout.js';

export interface RolloutReport {
  /** It rises with each change of this report and starts again with each agent process. */
  readonly sequence: number;
  /** The revision of the declaration that is in force. */
  readonly revision: number;
  /** The latest rollout. */
  readonly rollout?: Rollout;
  /** Why the rollout waits: a pause, or the kill switch. */
  readonly restraint?: string;
}

type Kept = Declaration & Pick<AgentConfig, 'previous' | 'rollout'> & { readonly revision: number };

export class Specification {
  readonly #file: string | undefined;
  readonly #log: Logger;
  readonly #followers: Set<() => void> = new Set();
  #kept: Kept;
  #restraint: string | undefined;
  #sequence = 1;

  /** @param file undefined if the agent may not change its configuration */
  constructor(
    { components = [], pages = [], backup, revision = 1, previous, rollout }: AgentConfig,
    file: string | undefined,
    log: Logger,
  ) {
    this.#file = file;
    this.#log = log;
    this.#kept = { components, pages, backup, revision, ...(previous && { previous }), ...(rollout && { rollout }) };
  }

  get canChange(): boolean {
    return this.#file !== undefined;
  }

  get declaration(): Declaration {
    const { components, pages, backup } = this.#kept;
    return { components, pages, ...(backup && { backup }) };
  }

  get previous(): Declaration | undefined {
    return this.#kept.previous;
  }

  get report(): RolloutReport {
    const { revision, rollout } = this.#kept;
    const restraint = this.#restraint;
    return { sequence: this.#sequence, revision, ...(rollout && { rollout }), ...(restraint === undefined ? {} : { restraint }) };
  }

  /** Resolves as soon as the report has another sequence than this one. */
  async reportAfter(sequence: number): Promise<RolloutReport> {
    if (sequence === this.#sequence) await new Promise<void>((resolve) => void this.#followers.add(resolve));
    return this.report;
  }

  /** Begins the next revision. @throws if it cannot be written, and then nothing has changed */
  revise(declaration: Declaration, rollout: Rollout): void {
    const next = this.#revised(declaration, rollout);
    this.#write(next);
    this.#take(next);
  }

  /** Begins the next revision, also on a full disk: a broken program must not stay because of that. */
  restore(declaration: Declaration, rollout: Rollout): void {
    this.#keep(this.#revised(declaration, rollout));
  }

  /** Progress that cannot be written only makes the next agent look at a step again. */
  noteProgress(rollout: Rollout): void {
    this.#keep({ ...this.#kept, rollout });
  }

  noteRestraint(restraint: string | undefined): void {
    if (restraint === this.#restraint) return;
    this.#restraint = restraint;
    this.#take(this.#kept);
  }

  #revised({ components, pages, backup }: Declaration, rollout: Rollout): Kept {
    const { revision } = this.#kept;
    return { components, pages, backup, revision: revision + 1, previous: { revision, ...this.declaration }, rollout };
  }

  #keep(next: Kept): void {
    try {
      this.#write(next);
    } catch (error) {
      const cause = error instanceof Error ? error.message : String(error);
      this.#log.log('warn', `${this.#file} cannot be written (${cause}); once it can, apply the file that should run again`);
    }
    this.#take(next);
  }

  #write(next: Kept): void {
    if (this.#file !== undefined) updateConfigFile(this.#file, next);
  }

  #take(next: Kept): void {
    this.#kept = next;
    this.#sequence++;
    for (const follower of this.#followers) follower();
    this.#followers.clear();
  }
}
