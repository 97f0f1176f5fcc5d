// Removes secrets from all that the dashboard sends, by the rules of `reknit bundle`.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { createRedactor, type KnownSecret } from '@reknit/base';
import { type Coded, cleanedValues } from '@reknit/base/codes';
import type { DashboardSources } from '@reknit/host/agent';
import { secretsOf } from '../bundle/secrets.js';

export type Redact = (text: string) => string;

/** Files with secrets can change without a new revision. */
const READ_AGAIN_AFTER_MS = 10_000;

/**
 * The page sends these fields back or chooses by them. They hold names and no free text, and a name may well equal the value of some
 * variable.
 */
const IDENTIFIERS: ReadonlySet<string> = new Set([
  ...['id', 'incident', 'fingerprint', 'next', 'causedBy', 'calls', 'problems', 'storeToken'],
  ...['name', 'subject', 'subjects', 'localSubjects', 'component', 'host', 'nextOn', 'members', 'unavailable', 'leader'],
  ...['kind', 'phase', 'state', 'health', 'outcome', 'action', 'verdict', 'fault', 'code', 'source', 'encoding'],
]);

export class Redaction {
  readonly #sources: Pick<DashboardSources, 'config' | 'specification'>;
  /** Old secrets are kept, because the logs still have them. */
  readonly #known: Map<string, KnownSecret> = new Map();
  #last: { readonly revision: number; readonly at: number; readonly redact: Promise<Redact> } | undefined;

  constructor(sources: Pick<DashboardSources, 'config' | 'specification'>) {
    this.#sources = sources;
  }

  current(): Promise<Redact> {
    const { revision } = this.#sources.specification.report;
    const at = performance.now();
    if (this.#last?.revision !== revision || at - this.#last.at > READ_AGAIN_AFTER_MS)
      this.#last = { revision, at, redact: this.#read() };
    return this.#last.redact;
  }

  /** Each text is redacted by itself, so that the result is still JSON. */
  async toJson(value: unknown): Promise<string> {
    const redact = await this.current();
    const isName = (part: unknown): boolean => typeof part === 'string';
    const clean = (part: unknown, field: string): unknown => {
      if (IDENTIFIERS.has(field) && (isName(part) || (Array.isArray(part) && part.every(isName)))) return part;
      if (typeof part === 'string') return redact(part);
      if (Array.isArray(part)) return part.map((item) => clean(item, ''));
      if (typeof part !== 'object' || part === null) return part;
      const { code } = part as Coded;
      const cleanField = (name: string, item: unknown): unknown =>
        name === 'values' && code !== undefined ? cleanedValues(part, redact) : clean(item, name);
      return Object.fromEntries(Object.entries(part).map(([name, item]) => [name, cleanField(name, item)]));
    };
    return JSON.stringify(clean(value, ''));
  }

  async #read(): Promise<Redact> {
    // The caller may be the engine, in the middle of a repair.
    await nextTurn();
    // Logs are sent line by line, so each line of a secret counts as one.
    for (const secret of await secretsOf(this.#sources.config.dataDir))
      for (const part of [secret, ...(typeof secret === 'string' ? secret.split(/\r?\n/) : [])])
        this.#known.set(JSON.stringify(part), part);
    return createRedactor(this.#known.values());
  }
}
