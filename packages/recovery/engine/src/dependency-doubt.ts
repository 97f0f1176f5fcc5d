// A program often shows the failure of its database sooner than the database's own probes may conclude it: errors come at once, and
// time-outs take their time. Judging the program in between would restart what is healthy. So its judgement waits until the probes of
// all that it depends on have answered well again, or that has an incident of its own, which the diagnosis then weighs.
import type { Millis } from '@reknit/base';
import type { ProbeSignal } from '@reknit/model';
import type { HostContext } from './host-context.js';

/** Covers the default interval and time-out of every probe. One that is asked more seldom is not waited for any longer. */
const NEXT_ANSWER_MS: Millis = 20_000;
/** After a short failure of its dependency, a program needs a few good answers to count as well again. */
const RECOVERY_MS: Millis = 5000;

/** One wait: it begins when the subject first looks unwell. */
export class DependencyDoubt {
  readonly #host: HostContext;
  readonly #subject: string;
  readonly #since: Millis;
  /** The answers that were known at the beginning, and so prove nothing. */
  readonly #earlier: readonly ProbeSignal[];
  #failedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(host: HostContext, subject: string) {
    this.#host = host;
    this.#subject = subject;
    this.#since = host.runtime.clock.now();
    this.#earlier = this.#answers();
  }

  /** This is called in every round. */
  lasts(): boolean {
    const now = this.#host.runtime.clock.now();
    const answers = this.#answers();
    if (answers.length === 0 || now - this.#since >= this.#host.settings.patienceMs) return false;
    if (answers.some(({ outcome }) => outcome !== 'good')) this.#failedAt = now;
    if (now - this.#failedAt < RECOVERY_MS) return true;
    const isEarlier = ({ name, at }: ProbeSignal): boolean => this.#earlier.some((old) => old.name === name && old.at === at);
    return now - this.#since < NEXT_ANSWER_MS && answers.some(isEarlier);
  }

  /** Returns the newest signal of each probe of the dependencies that still count as well. */
  #answers(): readonly ProbeSignal[] {
    const host = this.#host;
    const { dependsOn } = host.policy(this.#subject);
    return host
      .kin()
      .filter(({ subject, group, isWell }) => isWell && (dependsOn.includes(subject) || dependsOn.includes(group)))
      .flatMap(({ subject }) => host.signals(subject).filter((signal) => signal.kind === 'probe'));
  }
}
