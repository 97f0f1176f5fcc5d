// A finding outlives the outage that it describes: the error stays in the caller's log, and a trace is remembered. So the claim that
// a callee is down is compared with that callee's own condition before anybody reads it.
import type { Millis } from '@reknit/base';
import { type Coded, codeAndValues, render, type Said, say } from '@reknit/base/codes';
import { explanationOf } from '../../diagnose/causes/cause-entry.js';
import type { RootCause } from '../../model/root-cause.js';
import { conditionsNamed, type HealthCondition } from './condition.js';

/** Hosts report every second. An older report may be the last one of a host that is gone. */
const FRESH_MS: Millis = 2000;
const OF_INSTANCE: ReadonlySet<unknown> = new Set(['cause.chain.absent', 'cause.chain.failing']);
const OF_OUTAGE: ReadonlySet<unknown> = new Set(['evidence.none-runs', 'evidence.none-passes']);

const partOf = ({ values }: Coded, name: string): Coded => (values?.[name] ?? {}) as Coded;

/** Returns the component or instance that these words call down. */
function calledDown(words: Coded): unknown {
  if (words.code === 'cause.dependency-down') return words.values?.name;
  if (words.code === 'cause.dependency-down.unreachable') return partOf(words, 'service').values?.name;
  if (!OF_INSTANCE.has(partOf(words, 'cause').code)) return undefined;
  // On a single machine an instance is named without its host.
  return partOf(words, 'instance').values?.subject ?? words.values?.instance;
}

/** While its component is degraded, a single instance may well be down. */
function serves(name: string, all: readonly HealthCondition[]): boolean {
  const now = Math.max(...all.map(({ evidenceAt }) => evidenceAt ?? 0));
  return conditionsNamed(all, name).some(
    (each) =>
      each.kind === 'component' &&
      now - (each.evidenceAt ?? 0) <= FRESH_MS &&
      (each.state === 'ok' || each.code === 'component.fails-callers' || (each.state === 'degraded' && each.name === name)),
  );
}

/** Rewords a cause that calls a serving callee down. Whom it blames stays the same, so it changes no page's time or scope. */
export function asOfNow(cause: RootCause, all: readonly HealthCondition[]): RootCause {
  const refuted: string[] = [];
  const correct = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map(correct);
    const values = Object.fromEntries(Object.entries((value as Coded).values ?? {}).map(([key, part]) => [key, correct(part)]));
    const name = calledDown(value);
    if (typeof name !== 'string' || !serves(name, all)) return { ...value, values };
    refuted.push(name);
    return { code: 'cause.dependency-down.serves', values: { name, ...(values.more !== undefined && { more: values.more }) } };
  };
  const reword = (words: Said): Said => {
    const before = refuted.length;
    const coded = correct(codeAndValues(words)) as Coded;
    return refuted.length === before ? words : { ...coded, text: render(coded) ?? words.text };
  };
  const summary = reword({ text: cause.summary, ...codeAndValues(cause) });
  const [name] = refuted;
  const chain = cause.chain?.map((link) => ({
    ...link,
    ...(OF_INSTANCE.has(link.code) && serves(link.subject, all) ? say('term.link-passing') : reword(link)),
  }));
  if (name === undefined) return chain === undefined ? cause : { ...cause, chain };
  const isAboutOutage = cause.name === 'dependency-down' && cause.change === undefined;
  const nextStep = isAboutOutage
    ? say('fix.dependency-down.serves', { name })
    : { text: cause.nextStep, ...cause.coded?.nextStep };
  return {
    ...cause,
    ...explanationOf({ summary, nextStep }),
    ...(chain && { chain }),
    ...(isAboutOutage && { confidence: 'likely' }),
    evidence: cause.evidence.filter(({ code }) => !OF_OUTAGE.has(code)),
  };
}

export const withCausesAsOfNow = (all: readonly HealthCondition[]): readonly HealthCondition[] =>
  all.map((each) => (each.rootCause === undefined ? each : { ...each, rootCause: asOfNow(each.rootCause, all) }));
