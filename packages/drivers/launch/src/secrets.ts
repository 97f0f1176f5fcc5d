// The values that must not be shown of each instance: those of its `env` and its command line, and those that its env files held whenever they were read.
import { createRedactor, type Redactor, secretsInCommand } from '@reknit/base';
import { type Coded, cleanedValues } from '@reknit/base/codes';
import type { Login } from '@reknit/diagnosis';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import type { ProcessInstance } from './instantiate.js';
import { envFileEntries } from './launch.js';

/**
 * The limit applies to each instance. Only files whose values keep changing reach this; then the values that were read
 * longest ago are forgotten.
 */
const VALUES_MAX = 10_000;

export type Variable = readonly [name: string, value: string];

export const secretsIn = ({ [ADDRESS_VARIABLE]: _address, ...env }: ProcessInstance['env']): readonly Variable[] =>
  Object.entries(env);

export const declaredSecretsOf = ({ env, command, args }: ProcessInstance): readonly Variable[] => [
  ...secretsIn(env),
  ...secretsInCommand([command, ...args]),
];

/** Returns where the probes of these components keep the passwords of their logins. */
export const loginPasswordsOf = (
  components: readonly Partial<Pick<ProcessInstance, 'detect'>>[],
): readonly NonNullable<Login['password']>[] =>
  components.flatMap(({ detect = [] }) => detect.flatMap((spec) => (spec.kind === 'probe' && spec.probe.login?.password) || []));

export class Secrets {
  /** A subject whose values can change while it runs enters here what adds the new ones. */
  readonly updates: Map<string, () => void> = new Map();
  readonly #fromFiles: Map<string, readonly Variable[]> = new Map();
  readonly #formerOf: (subject: string) => readonly Variable[];

  /** @param formerOf returns the values that were kept on the disk, also by earlier agents */
  constructor(formerOf: (subject: string) => readonly Variable[] = () => []) {
    this.#formerOf = formerOf;
  }

  add(subject: string, variables: readonly Variable[]): void {
    const fresh = new Map(variables.map((variable) => [variable[1], variable]));
    const older = (this.#fromFiles.get(subject) ?? []).filter(([, value]) => !fresh.has(value));
    this.#fromFiles.set(subject, [...fresh.values(), ...older].slice(0, Math.max(fresh.size, VALUES_MAX)));
  }

  /**
   * Adds the secrets of a process that an earlier agent started. Its files may have changed since, so its own values
   * count too.
   */
  addAdopted(instance: ProcessInstance, variableOf: (name: string) => string | undefined): void {
    this.add(
      instance.subject,
      envFileEntries(instance).flatMap(([name, value]) =>
        [value, variableOf(name) ?? value].map((each): Variable => [name, each]),
      ),
    );
  }

  of(instance: ProcessInstance): readonly Variable[] {
    const { subject } = instance;
    this.updates.get(subject)?.();
    // The log of a process that ended before this agent began is read too.
    if (!this.#fromFiles.has(subject)) this.addAdopted(instance, () => undefined);
    return [...declaredSecretsOf(instance), ...(this.#fromFiles.get(subject) ?? []), ...this.#formerOf(subject)];
  }

  /** Redacts the detail, which may quote declared commands and URLs with their passwords. */
  redacted<Outcome extends Coded & { readonly detail: string }>(
    { instance }: { readonly instance: ProcessInstance },
    outcome: Outcome,
  ): Outcome {
    const redact = this.redactorOf(instance);
    return { ...outcome, detail: redact(outcome.detail), ...(outcome.values && { values: cleanedValues(outcome, redact) }) };
  }

  redactorOf(instance: ProcessInstance): Redactor {
    return createRedactor(this.of(instance));
  }

  /** Unlike `redactorOf`, it also knows the values that are added later. */
  liveRedactorOf(instance: ProcessInstance): (text: string) => string {
    let built: { readonly from: readonly Variable[] | undefined; readonly redact: Redactor } | undefined;
    return (text) => {
      this.updates.get(instance.subject)?.();
      const from = this.#fromFiles.get(instance.subject);
      if (built === undefined || built.from !== from) built = { from, redact: this.redactorOf(instance) };
      return built.redact(text);
    };
  }
}
