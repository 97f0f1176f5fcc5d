// Notices which values of an instance must outlast this agent. Its output does not pass through the agent, so the log is searched only
// when a process has become ready and when it has exited. That covers a value which is replaced while no agent runs.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { attempt, isPathOrAddress } from '@reknit/base';
import type { ProcessInstance } from '@reknit/launch';
import { declaredSecretsOf, envFileEntries, type Secrets, type Variable } from '@reknit/launch';
import { KeptSecrets } from './kept-secrets.js';
import type { Logs } from './logs.js';
import type { ManagedInstance } from './managed-instance.js';

/** A bundle takes this much of a log's end. */
const SEARCHED_BYTES_MAX = 1024 * 1024;

interface Sources {
  readonly directory: string;
  readonly logs: Logs;
  readonly secrets: Secrets;
  readonly bySubject: ReadonlyMap<string, ManagedInstance>;
}

/** A path or an address that is no longer declared helps a diagnosis, and is no secret. */
const withoutPlaces = (variables: readonly Variable[]): readonly Variable[] =>
  variables.filter(([, value]) => !isPathOrAddress(value));

export class FormerSecrets {
  readonly #sources: Sources;
  readonly #kept: Map<string, KeptSecrets> = new Map();
  /** The times of the env files of each started instance when they were last read. */
  readonly #stamps: Map<string, string> = new Map();
  readonly #starting: Set<string> = new Set();
  #isLooking = false;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  of(subject: string): readonly Variable[] {
    return this.#keptOf(subject).variables;
  }

  /** Call it when a process has been started or adopted. */
  noteProcess(instance: ProcessInstance): void {
    // An owned service keeps its own values in the same file.
    if (this.#sources.secrets.updates.has(instance.subject)) return;
    this.#stamps.set(instance.subject, '');
    this.#starting.add(instance.subject);
    this.#learn(instance);
  }

  /** Most programs that print their settings do so at their start. */
  noteReady(subject: string): void {
    if (this.#starting.delete(subject)) this.searchLog(subject);
  }

  searchLog(subject: string): void {
    const [managed, kept] = [this.#sources.bySubject.get(subject), this.#kept.get(subject)];
    if (managed === undefined || !kept?.hasUnkept) return;
    const output = attempt(() => this.#sources.logs.readSince(managed.instance, managed.outputFrom, SEARCHED_BYTES_MAX));
    kept.noteOutput(output?.text ?? '');
  }

  /** A process goes on with its values after an edit. One `stat` at a time lets a hung mount block only one thread. */
  async checkEnvFiles(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    for (const [subject, before] of this.#stamps) {
      const instance = this.#sources.bySubject.get(subject)?.instance;
      let stamps = '';
      for (const file of instance?.envFiles ?? []) stamps += `${(await stat(file).catch(() => undefined))?.ctimeMs},`;
      if (stamps === before || instance === undefined || instance !== this.#sources.bySubject.get(subject)?.instance) continue;
      this.#stamps.set(subject, stamps);
      this.#learn(instance);
    }
    this.#isLooking = false;
  }

  #learn(instance: ProcessInstance): void {
    const declared = [...declaredSecretsOf(instance), ...envFileEntries(instance)];
    this.#keptOf(instance.subject).learn(withoutPlaces(declared), withoutPlaces(this.#sources.secrets.of(instance)));
  }

  #keptOf(subject: string): KeptSecrets {
    return this.#kept.getOrInsertComputed(subject, () => new KeptSecrets(join(this.#sources.directory, `${subject}.log`)));
  }
}
