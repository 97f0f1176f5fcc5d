// The secrets of an owned service. Its declaration is not enough: a process keeps the values that it was started with, an env file may
// be edited at any time, and the owner's log still has what earlier processes have printed.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, formsOf, isPathOrAddress, readJson, secretsInCommand } from '@reknit/base';
import * as v from 'valibot';
import { createOwners } from '../owners/create-owners.js';
import type { ServiceDeclaration, ServiceState } from '../owners/owner.js';
import { pidsOf } from '../owners/service-processes.js';
import { variablesInFile } from '../owners/unit-declaration.js';
import { type ProcessComponent, subjectsOf } from '../process/component.js';
import type { Variable } from '../process/secrets.js';
import { serviceNameOf } from './standing.js';

/** A wrapper may export a secret that only its child has. */
const PROCESSES_MAX = 4;
const VALUES_MAX = 1000;
/** systemd gives its times in whole seconds. */
const ROUNDING_MS = 1000;
/** systemd, Docker and shells set these. Their values are ordinary words of a log, such as `postgres`. */
const OF_THE_SYSTEM =
  /^(?:PATH|USER|LOGNAME|HOSTNAME|TERM|LANG|LANGUAGE|LC_\w+|\w+_PID|JOURNAL_STREAM|LISTEN_\w+|WATCHDOG_USEC|INVOCATION_ID)$/;

const KEPT = v.array(v.tuple([v.string(), v.string()]));
const keptFile = (logFile: string): string => logFile.replace(/(?:\.log)?$/, '.redact.json');
const readKept = (logFile: string): readonly Variable[] =>
  readJson(KEPT, () => attempt(() => readFileSync(keptFile(logFile), 'utf8'))) ?? [];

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

/**
 * The next agent and `reknit bundle` learn from a file what they could no longer read. It gets only values that have been replaced, or
 * that the log beside it shows anyway, so that no secret in use reaches the disk through it.
 */
export class ServiceSecrets {
  readonly #logFile: string;
  readonly #onSecrets: (variables: readonly Variable[]) => void;
  #declaration: ServiceDeclaration | undefined;
  #state: ServiceState | undefined;
  /** The times of its env files when they were last read. */
  #stamps = '';
  /** The content of the file. */
  #kept: readonly Variable[];
  /** The other known values. */
  readonly #unkept: Map<
    string,
    { readonly variable: Variable; readonly forms: readonly string[]; readonly isDeclared: boolean }
  > = new Map();
  /** The invocation that was started with values that nobody can read any more. */
  #unknownIn: ServiceState | undefined;

  constructor(logFile: string, onSecrets: (variables: readonly Variable[]) => void) {
    this.#logFile = logFile;
    this.#onSecrets = onSecrets;
    this.#kept = readKept(logFile);
    onSecrets(this.#kept);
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
    this.#keep(text);
  }

  #stampsNow(): string {
    return this.#declaration?.envFiles.map(editedAt).join() ?? '';
  }

  #add(ofProcesses: readonly Variable[]): void {
    const { env, envFiles, command } = this.#declaration!;
    this.#stamps = this.#stampsNow();
    const present: Record<string, string> = Object.assign({}, env, ...envFiles.map(variablesInFile));
    const variables = [...Object.entries(present), ...Object.entries(env), ...secretsInCommand(command), ...ofProcesses];
    const fresh = variables.filter(([, value]) => !this.#unkept.has(value) && this.#kept.every((each) => each[1] !== value));
    if (fresh.length > 0) this.#onSecrets(variables);
    for (const variable of fresh) {
      const forms = [...new Set(formsOf(variable))];
      this.#unkept.set(variable[1], { variable, forms, isDeclared: variable[0] in present });
    }
    const log = fresh.length === 0 ? '' : (attempt(() => readFileSync(this.#logFile, 'utf8')) ?? '');
    const values = new Set(Object.values(present));
    this.#keep(log, (value) => !values.has(value));
    for (const value of [...this.#unkept.keys()].slice(0, -VALUES_MAX)) this.#unkept.delete(value);
  }

  #keep(output: string, isReplaced: (value: string) => boolean = () => false): void {
    const due = [...this.#unkept].filter(
      ([value, { forms, isDeclared }]) => (isDeclared && isReplaced(value)) || forms.some((form) => output.includes(form)),
    );
    if (due.length === 0) return;
    for (const [value] of due) this.#unkept.delete(value);
    this.#kept = [...this.#kept, ...due.map(([, { variable }]) => variable)].slice(-VALUES_MAX);
    attempt(() => writeFileSync(keptFile(this.#logFile), JSON.stringify(this.#kept), { mode: 0o600 }));
  }
}

/**
 * Returns the variables that these components have or had. It asks no owner unless a component names it.
 * @param directory where the agent keeps the files of its components
 */
export async function ownedSecretsOf(components: readonly ProcessComponent[], directory: string): Promise<readonly Variable[]> {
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
  const former = owned.flatMap(subjectsOf).flatMap((subject) => readKept(join(directory, `${subject}.log`)));
  return [...present.flat(), ...former];
}
