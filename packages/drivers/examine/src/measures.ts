// Keeps the latest answers of an instance's probes, and describes a span of its life for the comparison after a change.
import { createHash } from 'node:crypto';
import { availableParallelism, loadavg } from 'node:os';
import { type ErrorHistory, nameOfError, presentableLine } from '@reknit/diagnosis/causes';
import type { MeasuredAnswer, MeasuredError } from '@reknit/model';
import type { AskedProbe } from './subject-view.js';

/** They cover more than the half minute for which a regression must last. */
const ANSWERS_MAX = 32;
const LOAD_FRESH_MS = 1000;

/** A key is stored, and its text may hold a secret. */
const keyOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 12);

export class ProbeAnswers {
  #byName: ReadonlyMap<string, MeasuredAnswer[]> = new Map();

  /** @param names those of all declared probes */
  note(names: readonly string[], asked: readonly AskedProbe[]): void {
    if (names.length !== this.#byName.size || names.some((name) => !this.#byName.has(name)))
      this.#byName = new Map(names.map((name) => [name, this.#byName.get(name) ?? []]));
    for (const each of asked) {
      if (each.answer.outcome !== 'good') continue;
      const { probe, answer, askedAt: at, tookMs } = each;
      const answers = this.#byName.get(probe.name) ?? [];
      // The same answer is read again until the next one comes, and its stamp is converted each time.
      if (at - (answers.at(-1)?.at ?? Number.NEGATIVE_INFINITY) < Math.max(50, answers.at(-1)?.tookMs ?? 0) / 2) continue;
      answers.push({ at, tookMs, status: probe.kind === 'http' ? Number(/^\d{3}\b/.exec(answer.detail)?.[0] ?? 0) : undefined });
      if (answers.length > ANSWERS_MAX) answers.shift();
    }
  }

  between(from: number, until: number): Readonly<Record<string, readonly MeasuredAnswer[]>> {
    return Object.fromEntries(
      [...this.#byName].map(([name, answers]) => [keyOf(name), answers.filter(({ at }) => at > from && at <= until)]),
    );
  }
}

export function errorsBetween(
  history: ErrorHistory,
  span: { readonly from: number; readonly until: number },
  redactor: () => (text: string) => string,
): readonly MeasuredError[] {
  const errors = history.between(span.from, span.until);
  const redact = errors.length === 0 ? String : redactor();
  return errors.map(({ template, block, readings }) => ({
    key: keyOf(template),
    name: presentableLine(nameOfError(block), redact),
    line: presentableLine(block.headline, redact),
    isTrace: block.severity === 'trace',
    readings,
  }));
}

let lastLoad = { at: Number.NEGATIVE_INFINITY, value: 0 };

export function hostLoad(): number {
  const at = performance.now();
  if (at - lastLoad.at > LOAD_FRESH_MS) lastLoad = { at, value: loadavg()[0]! / availableParallelism() };
  return lastLoad.value;
}
