// The shape of one entry of the catalogue, and the helpers that entries share.

import type { Millis } from '@reknit/base';
import { codeAndValues, type Message, type MessageCode, type Said, said, say, type Wording } from '@reknit/base/codes';
import type { CauseEvidence, CauseLocation, RootCause } from '@reknit/model';
import type { CauseFacts, LoggedError, OtherProcess, PathFacts, UsedOfLimit } from './facts.js';
import { pathsIn } from './log/mentions.js';

export interface Finding extends Partial<Pick<RootCause, 'location'>> {
  readonly summary: Message;
  readonly nextStep?: Message;
  /** `observed` and `guessed` are both shown as likely. The first outranks what the log only `said`, and the second yields to it. */
  readonly support: 'confirmed' | 'observed' | 'said' | 'guessed';
  readonly blamed?: RootCause['blamed'] | undefined;
  readonly evidence?: readonly (CauseEvidence | undefined)[];
}

type NameIn<Code> = Code extends `fix.${infer Name}` ? (Name extends `${string}.${string}` ? never : Name) : never;

export interface CauseEntry {
  /**
   * Its general next step is the text of `fix.NAME`. That only looks. A finding may advise to delete or to kill only if it is
   * confirmed, and has positive proof that this is safe.
   */
  readonly name: NameIn<MessageCode>;
  /** It takes the place of that step for a stock server such as nginx, if that step is about the program's code. */
  readonly serverStep?: Extract<MessageCode, `fix.${string}.server`>;
  /** Of two findings with equal support the lower number wins, so a cause stands before those that it brings about. */
  readonly precedence: number;
  /** The English of its codes, as plain strings. `npm run docs` adds them to the table that `say` and the dashboard read. */
  readonly texts: Readonly<Record<string, string>>;
  /** A restart is known to cure only the causes that lie in the process. */
  readonly location: CauseLocation;
  /** These two are the text of the runbook. Without `confirmedBy` the cause is never more than likely. */
  readonly meaning: string;
  readonly confirmedBy?: string;
  /**
   * Which changes can bring it about; without this, none is blamed.
   * - `own`: one of the program itself, even minutes later.
   * - `abrupt`: it also happens by itself, so only a change that it names, or after which the program was never well.
   * - `load`: as `abrupt`, or one of the client that uses the resource up.
   * - `any`: also one of a job or a neighbour.
   */
  readonly afterChange?: 'own' | 'abrupt' | 'load' | 'any';
  /** The words of the operating system, a protocol or a runtime that suggest it. */
  readonly clue?: RegExp;
  /** Judges a new error that has the clue. It returns undefined if the facts refute it. */
  fromError?(error: LoggedError, facts: CauseFacts): Finding | undefined;
  /** Judges a failing subject without the help of its log. */
  fromState?(facts: CauseFacts): Finding | undefined;
}

/** Joins patterns into one that ignores case. */
export const anyOf = (...patterns: readonly RegExp[]): RegExp => new RegExp(patterns.map(({ source }) => source).join('|'), 'i');

export const says = ({ lines }: LoggedError, pattern: RegExp): boolean => lines.some((line) => pattern.test(line));

/** Returns the first group that has matched. */
export const captured = ({ lines }: LoggedError, pattern: RegExp): string | undefined =>
  lines.flatMap((line) => pattern.exec(line)?.slice(1) ?? []).find((group) => group !== undefined);

export const pathsOf = (error: LoggedError, { paths }: CauseFacts): readonly PathFacts[] =>
  pathsIn(error).flatMap((named) => paths.find((path) => path.named === named) ?? []);

/** Most programs retry, and most probes are repeated, within this time. */
export const CURRENT_MS: Millis = 15_000;

export const isCurrent = ({ lastAt }: LoggedError, { at }: CauseFacts): boolean => at - lastAt <= CURRENT_MS;

/** True if the program ended with this error, or could not start because of it. A client cannot bring that about with a URL. */
export const isFatal = (error: LoggedError, { state, exit }: CauseFacts): boolean =>
  error.source === 'system' ||
  (state === 'exited' && (exit?.code ?? 0) !== 0 && error.linesAfter <= 1 && error.request === undefined);

export const isWarning = ({ headline }: LoggedError): boolean => /\b(?:warn|warning|info|debug|notice)\b/i.test(headline);

/** The program has lived with this error: it is a lone warning, or it ceased while the program was still well. */
export function isIncidental(error: LoggedError, facts: CauseFacts): boolean {
  if (error.source !== 'log') return false;
  if (facts.state === 'exited') return isWarning(error) && error.linesAfter > 0;
  const isLone = error.count < 3;
  if (facts.caller !== undefined) return isLone && (isWarning(error) || !isCurrent(error, facts));
  const hasCeased = error.lastAt < (facts.wellUntil ?? 0) && (isLone || !isCurrent(error, facts));
  return hasCeased || (isLone && isWarning(error));
}

/** Its probe or its clients get no answer. */
export const isSeenSilent = ({ probe, unserved }: CauseFacts): boolean => probe?.outcome === 'silent' || unserved === 'wait';
/** The word of the caller for which it is examined counts too. */
export const isSilent = (facts: CauseFacts): boolean =>
  facts.state !== 'exited' && (isSeenSilent(facts) || facts.caller === 'waits');
export const isNearLimit = (usage: UsedOfLimit | undefined): boolean => usage !== undefined && usage.used >= 0.9 * usage.limit;
export const confirmedIf = (isConfirmed: boolean | undefined): Finding['support'] => (isConfirmed ? 'confirmed' : 'said');
export const system = (fact: Wording): CauseEvidence => ({ source: 'system', ...said(fact) });
export const describeProcess = ({ pid, name }: OtherProcess): string => `pid ${pid} (${name})`;
export const blameProcess = (holder: OtherProcess | undefined): Finding['blamed'] =>
  holder && { kind: 'process', name: describeProcess(holder) };

export function describeSpan(ms: Millis): string {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}

export function quote({ source, count, countBefore, firstAt }: LoggedError, line: string, now: number): CauseEvidence {
  if (count <= 1) return { source, text: line };
  const span = describeSpan(Math.max(1000, now - firstAt));
  return { source, ...say(countBefore === 0 ? 'evidence.new-line' : 'evidence.rare-line', { line, count, span }) };
}

export type Explanation = Pick<RootCause, 'summary' | 'code' | 'values' | 'nextStep' | 'coded'>;

/** The fields in which a cause or a notice says what is wrong, and what to do. */
export const explanationOf = ({ summary, nextStep }: Record<'summary' | 'nextStep', Said>): Explanation => ({
  summary: summary.text,
  ...codeAndValues(summary),
  nextStep: nextStep.text,
  ...(nextStep.code !== undefined && { coded: { nextStep: codeAndValues(nextStep) } }),
});
