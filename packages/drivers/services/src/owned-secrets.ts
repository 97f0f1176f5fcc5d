// The secrets of an owned service. Its declaration is not enough: a process keeps the values that it was started with, an env file may
// be edited at any time, and the owner's log still has what earlier processes have printed.
import { readFileSync, statSync } from 'node:fs';
import { attempt, isPathOrAddress, secretsInCommand } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import type { Variable } from '@reknit/launch';
import type { ServiceDeclaration, ServiceState } from '@reknit/owners';
import { createOwners, pidsOf, variablesInFile } from '@reknit/owners';
import { KeptSecrets } from '@reknit/programs';
import { serviceNameOf } from './standing.js';

/** A wrapper may export a secret that only its child has. */
const PROCESSES_MAX = 4;
/** systemd gives its times in whole seconds. */
const ROUNDING_MS = 1000;
/** systemd, Docker and shells set these. Their values are ordinary words of a log, such as `postgres`. */
const OF_THE_SYSTEM =
  /^(?:PATH|USER|LOGNAME|HOSTNAME|TERM|LANG|LANGUAGE|LC_\w+|\w+_PID|JOURNAL_STREAM|LISTEN_\w+|WATCHDOG_USEC|INVOCATION_ID)$/;

/** It is empty if this user may not look, or if the processes have overwritten their environment with a title. */
function environmentOf(state: ServiceState | undefined): readonly Variable[] {
  const pids = state === undefined || state.end !== undefined ? [] : pidsOf(state).slice(0, PROCESSES_MAX);
  return pids
    .flatMap((pid) => attempt(() => readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0')) ?? [])
    .flatMap((entry): Variable[] => {
      const [, name, value] = /^(\w+)=(.*)$/s.exec(entry) ?? [];
      return name === undefined ? [] : [[name, value!]];
    });
}

const secretsAmong = (variables: readonly Variable[], { env }: ServiceDeclaration): readonly Variable[] =>
  variables.filter(([name, value]) => name in env || !(OF_THE_SYSTEM.test(name) || isPathOrAddress(value)));

const editedAt = (file: string): number => attempt(() => statSync(file, { throwIfNoEntry: false }))?.mtimeMs ?? 0;

export class ServiceSecrets {
  readonly #logFile: string;
  readonly #onSecrets: (variables: readonly Variable[]) => void;
  #declaration: ServiceDeclaration | undefined;
  #state: ServiceState | undefined;
  /** The times of its env files when they were last read. */
  #stamps = '';
  readonly #kept: KeptSecrets;
  /** The invocation that was started with values that nobody can read any more. */
  #unknownIn: ServiceState | undefined;

  constructor(logFile: string, onSecrets: (variables: readonly Variable[]) => void) {
    this.#logFile = logFile;
    this.#onSecrets = onSecrets;
    this.#kept = new KeptSecrets(logFile);
    onSecrets(this.#kept.variables);
  }

  get areUnknown(): boolean {
    const isLost = this.#unknownIn !== undefined && this.#unknownIn.invocation === this.#state?.invocation;
    return this.#declaration === undefined || this.#declaration.unreadEnvFiles.length > 0 || isLost;
  }

  /** Call it with each state. */
  note(declaration: ServiceDeclaration, state: ServiceState): void {
    const isFirst = this.#declaration === undefined;
    this.#declaration = declaration;
    this.#state = state;
    const wasEdited = declaration.envFiles.some((file) => editedAt(file) > (state.since ?? Date.now()) + ROUNDING_MS);
    if (isFirst && wasEdited && !environmentOf(state).some(([name]) => name === 'INVOCATION_ID')) this.#unknownIn = state;
    this.readProcesses();
  }

  readProcesses(): void {
    const declaration = this.#declaration;
    if (declaration !== undefined) this.#add(secretsAmong(environmentOf(this.#state), declaration));
  }

  /** It costs one `stat` for each env file, unless one has been edited. */
  readFiles(): void {
    if (this.#stampsNow() !== this.#stamps) this.#add([]);
  }

  noteOutput(text: string): void {
    this.readFiles();
    this.#kept.noteOutput(text);
  }

  #stampsNow(): string {
    return this.#declaration?.envFiles.map(editedAt).join() ?? '';
  }

  #add(ofProcesses: readonly Variable[]): void {
    const { env, envFiles, command } = this.#declaration!;
    this.#stamps = this.#stampsNow();
    const present: Record<string, string> = Object.assign({}, env, ...envFiles.map(variablesInFile));
    const [declared, others] = [Object.entries(present), [...Object.entries(env), ...secretsInCommand(command), ...ofProcesses]];
    if (!this.#kept.learn(declared, others)) return;
    this.#onSecrets([...declared, ...others]);
    this.#kept.noteOutput(attempt(() => readFileSync(this.#logFile, 'utf8')) ?? '');
  }
}

/** Returns the variables that these components have. It asks no owner unless a component names it. */
export async function ownedSecretsOf(components: readonly ProcessComponent[]): Promise<readonly Variable[]> {
  const owned = components.filter(serviceNameOf);
  if (owned.length === 0) return [];
  const owners = createOwners();
  const variablesOf = async (kind: keyof typeof owners, name: string): Promise<readonly Variable[]> => {
    const asked = Promise.all([owners[kind].declaration(name), owners[kind].read(name)]);
    const [declaration, state] = await asked.catch(() => []);
    if (declaration === undefined) return [];
    const { env, command, instances } = declaration;
    const ofInstance = instances.length === 1 ? await variablesOf(kind, instances[0]!) : [];
    return [
      ...Object.entries(env),
      ...secretsInCommand(command),
      ...secretsAmong(environmentOf(state), declaration),
      ...ofInstance,
    ];
  };
  const present = await Promise.all(owned.map((each) => serviceNameOf(each)!).map(({ kind, name }) => variablesOf(kind, name)));
  for (const owner of Object.values(owners)) owner.close();
  return present.flat();
}
