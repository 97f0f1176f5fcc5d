// A log outlives the values that were printed to it. The next agent and `reknit bundle` learn from a file what they could no longer
// read. It gets only values that have been replaced, or that a log shows anyway, so that no secret in use reaches the disk through it.
import { join } from 'node:path';
import { attempt, formsOf, readJson } from '@reknit/base';
import type { Variable } from '@reknit/launch';
import { guardedFs as fs, listDirectory, readText } from '@reknit/linux/guarded-fs';
import * as v from 'valibot';

/** Each value makes every redaction slower, so the oldest are forgotten. */
const VALUES_MAX = 1000;
const SUFFIX = '.redact.json';
const KEPT = v.array(v.tuple([v.string(), v.string()]));

const readKept = (file: string): readonly Variable[] => readJson(KEPT, () => attempt(() => readText(file))) ?? [];

/** Includes those of removed components, whose logs stay. @param directory where the agent keeps the files of its components */
export const keptSecretsIn = (directory: string): readonly Variable[] =>
  (attempt(() => listDirectory(directory)) ?? []).flatMap((name) =>
    name.endsWith(SUFFIX) ? readKept(join(directory, name)) : [],
  );

interface Unkept {
  readonly variable: Variable;
  readonly forms: readonly string[];
  readonly isDeclared: boolean;
}

export class KeptSecrets {
  readonly #file: string;
  #kept: readonly Variable[];
  /** The other known values. */
  readonly #unkept: Map<string, Unkept> = new Map();

  /** @param logFile the log in the agent's directory, beside which the file lies */
  constructor(logFile: string) {
    this.#file = logFile.replace(/(?:\.log)?$/, SUFFIX);
    this.#kept = readKept(this.#file);
  }

  /** The content of the file. */
  get variables(): readonly Variable[] {
    return this.#kept;
  }

  /** If it is false, no output needs to be searched. */
  get hasUnkept(): boolean {
    return [...this.#unkept.values()].some(({ forms }) => forms.length > 0);
  }

  /**
   * Keeps the values that were declared and are not any more.
   * @param others values from elsewhere, such as the environment of a process
   * @returns whether any value is new
   */
  learn(declared: readonly Variable[], others: readonly Variable[]): boolean {
    const [names, values] = [new Set(declared.map(([name]) => name)), new Set(declared.map(([, value]) => value))];
    const kept = new Set(this.#kept.map(([, value]) => value));
    const fresh = [...others, ...declared].filter(([, value]) => !this.#unkept.has(value) && !kept.has(value));
    for (const variable of fresh)
      this.#unkept.set(variable[1], { variable, forms: [...new Set(formsOf(variable))], isDeclared: names.has(variable[0]) });
    this.#keep(({ variable, forms, isDeclared }) => isDeclared && forms.length > 0 && !values.has(variable[1]));
    for (const value of [...this.#unkept.keys()].slice(0, -VALUES_MAX)) this.#unkept.delete(value);
    return fresh.length > 0;
  }

  /** Keeps the known values that this output shows. */
  noteOutput(output: string): void {
    this.#keep(({ forms }) => forms.some((form) => output.includes(form)));
  }

  #keep(isDue: (value: Unkept) => boolean): void {
    const due = [...this.#unkept.values()].filter(isDue).map(({ variable }) => variable);
    if (due.length === 0) return;
    for (const [, value] of due) this.#unkept.delete(value);
    this.#kept = [...this.#kept, ...due].slice(-VALUES_MAX);
    attempt(() => this.#save());
  }

  #save(): void {
    fs.rmSync(`${this.#file}.tmp`, { force: true });
    const draft = fs.openSync(`${this.#file}.tmp`, 'wx');
    try {
      fs.writeFileSync(draft, JSON.stringify(this.#kept));
    } finally {
      fs.closeSync(draft);
    }
    fs.renameSync(`${this.#file}.tmp`, this.#file);
  }
}
