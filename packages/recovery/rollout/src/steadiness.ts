// Judges from repeated looks at a fleet whether each component serves. That makes up for the soaks, which the takeover of a machine leaves out.

import { isGivenUp, isReady, isWell, type SubjectStatus } from '@reknit/health';
import { componentOf } from '@reknit/model';
import type { Component } from './components.js';

/** A component none of whose instances has stayed up for the soak. */
export interface Unsteady {
  readonly subject: string;
  /** Waiting is of no use, because it is given up or exits again and again. */
  readonly hasFailed: boolean;
}

interface Run {
  readonly pid: number | undefined;
  /** Since when this process has been seen living. */
  readonly since: number | undefined;
  readonly exits: number;
}

/** One exit may have a cause outside the program, such as the loss of its host. */
const EXITS_MAX = 2;

export class Steadiness {
  readonly #soakMs: number;
  readonly #runs: Map<string, Run> = new Map();

  constructor(soakMs: number) {
    this.#soakMs = soakMs;
  }

  /** Jobs are left out, because they have finished in the rollout. */
  look(components: readonly Component[], subjects: readonly SubjectStatus[], now: number): readonly Unsteady[] {
    for (const each of subjects) this.#note(each, now);
    return components
      .filter(({ instances, policy }) => instances > 0 && policy.oneShot !== true)
      .flatMap(({ name, replication }) => {
        const own = subjects.filter(({ subject }) => componentOf(subject) === name);
        const serves = (each: SubjectStatus): boolean =>
          isWell(each) &&
          now - (this.#runs.get(each.subject)!.since ?? Number.POSITIVE_INFINITY) >= this.#soakMs &&
          (replication === undefined || each.writes !== undefined);
        if (own.some(serves)) return [];
        const hasFailed = (each: SubjectStatus): boolean =>
          isGivenUp(each) || (!isReady(each) && this.#runs.get(each.subject)!.exits >= EXITS_MAX);
        return { subject: own[0]?.subject ?? name, hasFailed: own.length > 0 && own.every(hasFailed) };
      });
  }

  #note({ subject, state, process }: SubjectStatus, now: number): void {
    const last = this.#runs.get(subject) ?? { pid: undefined, since: undefined, exits: 0 };
    const isSame = last.pid === process?.pid;
    this.#runs.set(subject, {
      pid: process?.pid,
      since: state === 'living' ? ((isSame ? last.since : undefined) ?? now) : undefined,
      exits: last.exits + (isSame || last.pid === undefined ? 0 : 1),
    });
  }
}
