// Automatic compaction on etcd's schedule. Every member notes revisions, so that a new leader continues without a gap, but only
// the leader proposes compactions.
import type { Millis } from '@reknit/base';
import { createCompactionRequest, encodeCompactionRequest } from '@reknit/etcd-api';
import type { Logger } from '@reknit/runtime';
import { Operation } from '../group/envelope.js';
import type { Group } from '../group/group.js';
import type { AutoCompactionOptions } from '../options.js';

const PERIOD_MAX: Millis = 3_600_000;
const SAMPLES_PER_PERIOD = 10;
const REVISION_MODE_PERIOD: Millis = 300_000;

export class AutoCompaction {
  readonly #options: AutoCompactionOptions;
  readonly #log: Logger;
  /** The time between two compactions. */
  readonly #period: Millis;
  /** The time between two looks, which is also the pause after a failure. */
  readonly #lookEvery: Millis;
  /** The revisions of the last retention period, oldest first. */
  readonly #samples: { readonly at: Millis; readonly revision: number }[] = [];
  #lookAt: Millis;
  #compactAt: Millis = 0;

  constructor(options: AutoCompactionOptions, log: Logger, now: Millis) {
    const isPeriodic = options.mode === 'periodic';
    this.#options = options;
    this.#log = log;
    this.#period = isPeriodic ? Math.min(options.retention, PERIOD_MAX) : REVISION_MODE_PERIOD;
    this.#lookEvery = isPeriodic ? this.#period / SAMPLES_PER_PERIOD : this.#period;
    this.#lookAt = isPeriodic ? now : now + this.#period;
  }

  tick(group: Group, now: Millis): void {
    if (now < this.#lookAt) return;
    this.#lookAt = now + this.#lookEvery;
    const revision = this.#target(group.space.revision, now);
    if (now < this.#compactAt || group.status.role !== 'leader' || revision <= Math.max(group.space.compactRevision, 0)) return;
    this.#compactAt = Number.POSITIVE_INFINITY;
    group.write(Operation.compact, encodeCompactionRequest(createCompactionRequest({ revision })), {
      applied: () => {
        this.#compactAt = now + this.#period;
        this.#log.log('info', 'the history was compacted automatically', {
          keyspace: group.name,
          mode: this.#options.mode,
          revision,
        });
      },
      failed: ({ message }) => {
        this.#compactAt = now;
        this.#log.log('warn', 'an automatic compaction failed and will be repeated', { revision, cause: message });
      },
    });
  }

  /** Returns 0 or less while the whole history must be kept. */
  #target(revision: number, now: Millis): number {
    if (this.#options.mode === 'revision') return revision - this.#options.revisions;
    const samples = this.#samples;
    const keptFrom = now - this.#options.retention;
    samples.push({ at: now, revision });
    while (samples.length > 1 && samples[1]!.at <= keptFrom) samples.shift();
    return samples[0]!.at <= keptFrom ? samples[0]!.revision : 0;
  }
}
