// The values that must not be shown of each instance: those of its `env`, and those that its env files held whenever they were read.
import { createRedactor, type Redactor } from '@reknit/base';
import type { ProcessInstance } from './instantiate.js';

/** Of one instance. Only files whose values keep changing reach this; then the values that were read longest ago are forgotten. */
const VALUES_MAX = 10_000;

export class Secrets {
  readonly #fromFiles: Map<string, readonly string[]> = new Map();

  add(subject: string, values: readonly string[]): void {
    const fresh = new Set(values);
    const older = (this.#fromFiles.get(subject) ?? []).filter((value) => !fresh.has(value));
    this.#fromFiles.set(subject, [...fresh, ...older].slice(0, Math.max(fresh.size, VALUES_MAX)));
  }

  of({ subject, env }: ProcessInstance): readonly string[] {
    return [...Object.values(env), ...(this.#fromFiles.get(subject) ?? [])];
  }

  redactorOf(instance: ProcessInstance): Redactor {
    return createRedactor(this.of(instance));
  }
}
