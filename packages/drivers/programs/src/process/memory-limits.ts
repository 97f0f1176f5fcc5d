// Enforces `limits.memory` where no cgroup does. An instance that stays above its limit gets the signal of a breached metric, so the
// engine restarts it gracefully and under its brakes. Where a restart could do harm, the excess is only reported.
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { attempt, type Millis } from '@reknit/base';
import { steadyStamp } from '@reknit/diagnosis';
import { keep, readStateFile } from '@reknit/linux';
import { type Signal, sameProcess } from '@reknit/model';
import { type ProcessIdentity, type Runtime, type Timer, untilMultiple } from '@reknit/runtime';
import * as v from 'valibot';
import { anonymousBytesAbove } from './anonymous-memory.js';
import type { ManagedInstance } from './managed-instance.js';
import type { ProcessTrees } from './process-trees.js';

const EXEMPTION = v.object({ exemptFrom: v.optional(v.number()) });

const POLL_MS: Millis = 2000;
/** A peak that the next garbage collection removes is no reason for a restart. */
const POLLS_ABOVE_MIN = 3;
/** A program that has kept its limit for ten minutes shows that it can. */
const POLLS_WITHIN_MIN = 300;

export interface MemoryLimitsOptions {
  readonly runtime: Runtime;
  readonly directory: string;
  readonly trees: ProcessTrees | undefined;
  readonly bySubject: ReadonlyMap<string, ManagedInstance>;
  readonly processOf: (subject: string) => ProcessIdentity | undefined;
}

interface Reading {
  readonly process: ProcessIdentity;
  readonly limitBytes: number;
  /** It is undefined within the limit. */
  readonly bytes: number | undefined;
  readonly at: number;
  /** The polls in a row on this side of the limit. */
  readonly polls: number;
  /** It exceeded this limit under a version that did not enforce it, so the limit may simply be too low. */
  readonly isExempt: boolean;
}

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;

export class MemoryLimits {
  readonly #options: MemoryLimitsOptions;
  readonly #stamp: () => number;
  readonly #readings: Map<string, Reading> = new Map();
  #timer: Timer | undefined;
  #hasEnded = false;

  constructor(options: MemoryLimitsOptions) {
    this.#options = options;
    this.#stamp = steadyStamp(options.runtime.clock);
  }

  /** A process was started or adopted. The polls begin with the first one that needs them. */
  noteProcess(managed: ManagedInstance): void {
    if (this.#timer === undefined && this.#polledLimit(managed) !== undefined) this.#pollLater();
  }

  signals(subject: string): readonly Signal[] {
    const excess = this.#excessOf(subject);
    if (excess === undefined || excess.whySpared !== undefined) return [];
    const { at, bytes, limitBytes, polls } = excess;
    const threshold = `memory > ${megabytes(limitBytes)} (limits.memory)`;
    return [{ kind: 'metric', name: 'limits.memory', at, value: bytes, threshold, breached: true, forMs: (polls - 1) * POLL_MS }];
  }

  /** Describes an excess for which the instance is not restarted. */
  describeSpared(subject: string): string | undefined {
    const excess = this.#excessOf(subject);
    if (excess?.whySpared === undefined) return undefined;
    return `it uses ${megabytes(excess.bytes)}, above its limits.memory of ${megabytes(excess.limitBytes)}, and is left running because ${excess.whySpared}; raise the limit, or make it use less`;
  }

  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
  }

  #excessOf(subject: string): (Reading & { readonly bytes: number; readonly whySpared: string | undefined }) | undefined {
    const [reading, managed] = [this.#readings.get(subject), this.#options.bySubject.get(subject)];
    if (reading?.bytes === undefined || reading.polls < POLLS_ABOVE_MIN || managed === undefined) return undefined;
    if (!sameProcess(reading.process, this.#options.processOf(subject))) return undefined;
    return { whySpared: whySpared(managed, reading), ...reading, bytes: reading.bytes };
  }

  #polledLimit({ instance: { subject, limits } }: ManagedInstance): number | undefined {
    return limits?.memoryBytes !== undefined && this.#options.trees?.hasMemoryLimit(subject) === false
      ? limits.memoryBytes
      : undefined;
  }

  #pollLater(): void {
    const { clock } = this.#options.runtime;
    if (!this.#hasEnded)
      this.#timer = clock.after(untilMultiple(clock, POLL_MS), () => void this.#pollAll().then(() => this.#pollLater()));
  }

  async #pollAll(): Promise<void> {
    for (const managed of this.#options.bySubject.values()) {
      if (this.#polledLimit(managed) === undefined) continue;
      await nextTurn();
      await this.#poll(managed.instance.subject);
    }
  }

  /** The limit and the process are read in one turn, or a new process could inherit the exemption from an old limit. */
  async #poll(subject: string): Promise<void> {
    const managed = this.#options.bySubject.get(subject);
    const limitBytes = managed && this.#polledLimit(managed);
    const process = this.#options.processOf(subject);
    if (managed === undefined || limitBytes === undefined || process === undefined || this.#hasEnded) return;
    const bytes = await anonymousBytesAbove(limitBytes, this.#options.trees?.trackedPids(subject) ?? []);
    const known = this.#readings.get(subject);
    const last = sameProcess(known?.process, process) ? known : undefined;
    const isAbove = bytes !== undefined;
    const polls = last !== undefined && isAbove === (last.bytes !== undefined) ? last.polls + 1 : 1;
    const isAdopted = managed.variables === undefined;
    const wasExempt = last?.isExempt ?? this.#recallExemption(subject, limitBytes) ?? (isAdopted && isAbove);
    const isExempt = wasExempt && (isAbove || polls < POLLS_WITHIN_MIN);
    this.#readings.set(subject, { process, limitBytes, bytes, at: this.#stamp(), polls, isExempt });
    if (isExempt !== known?.isExempt)
      attempt(() => keep(this.#options.runtime.disk, this.#pathOf(subject), isExempt ? { exemptFrom: limitBytes } : {}));
  }

  /** Returns undefined if no agent has ever polled this instance. */
  #recallExemption(subject: string, limitBytes: number): boolean | undefined {
    const record = readStateFile(this.#options.runtime.disk, this.#pathOf(subject), EXEMPTION);
    return record && record.exemptFrom === limitBytes;
  }

  #pathOf(subject: string): string {
    return join(this.#options.directory, `${subject}.memory.json`);
  }
}

function whySpared({ component: { replication, policy } }: ManagedInstance, { isExempt }: Reading): string | undefined {
  if (replication !== undefined) return 'it is a database';
  if (policy.state === 'volatile') return 'a restart would lose its data';
  return isExempt ? 'it was above that limit before the upgrade' : undefined;
}
