// Without `fleet.remoteCommands`, other hosts may not read what a healthy instance logs. They get codes and numbers only.
import { type Coded, joined, render, type Said, say } from '@reknit/base/codes';
import type { BaseFact } from '@reknit/model';
import { explanationOf } from '../causes/cause-entry.js';
import { SETTING_GROUPS } from './comparisons.js';
import { generalFixOf } from './links.js';
import type { Place, Testimony } from './testimony.js';

type Value = NonNullable<Coded['values']>[string];

const QUANTITY = /^[\d.]{1,12} (?:ms|s|min|h|%|bytes|[kKMGT]?i?B)$/;

function masked(value: Value, names: readonly string[]): Value {
  if (typeof value === 'number') return value;
  if (typeof value === 'string') return QUANTITY.test(value) || names.includes(value) ? value : '…';
  if ('length' in value) return value.map((each) => masked(each, names));
  const values = Object.entries(value.values ?? {}).map(([name, each]) => [name, masked(each, names)]);
  return { code: value.code, values: Object.fromEntries(values) };
}

/** These have only the names of components and of the fields of reknit.yaml. */
const DECLARED: ReadonlySet<unknown> = new Set([
  'term.change-deploy',
  'term.change-job',
  'term.change-container',
  'fact.revision',
  'fact.rollback',
]);

/** Builds the facts anew from their codes and numbers, so that nothing is left of what a program has written. */
export function withoutQuotedText(facts: readonly BaseFact[]): readonly BaseFact[] {
  return facts.flatMap(({ kind, subject, at, isCalm, isElsewhere, code, values }) => {
    const coded = DECLARED.has(code) ? { code, values } : (masked({ code, values }, [subject.replace(/-\d+$/, '')]) as Coded);
    const text = render(coded);
    if (text === undefined || kind === 'output') return [];
    return { kind, subject, at, ...coded, text, ...(isCalm && { isCalm }), ...(isElsewhere && { isElsewhere }) };
  });
}

export function withoutText(
  { cause, signs, timeline, facts, ...rest }: Testimony,
  { subject, component, host }: Place,
): Testimony {
  const changes = timeline?.changes.map((change) => (change.kind === 'edit' ? { ...change, what: [] } : change)) ?? [];
  const testimony = { ...rest, timeline: timeline && { ...timeline, changes }, facts: facts && withoutQuotedText(facts) };
  const settings =
    signs.settings && Object.fromEntries(Object.entries(signs.settings).filter(([name]) => SETTING_GROUPS.includes(name)));
  const numbers = { ...signs, settings };
  if (cause === undefined) return { ...testimony, signs: numbers };
  const mask = (told: Coded): Said | undefined => {
    const coded = masked(told, [subject, component, cause.name]) as Coded;
    const text = render(coded);
    return text === undefined ? undefined : { ...coded, text };
  };
  const { name, confidence, location, restartCures, sharedKey } = cause;
  const evidence = cause.evidence.flatMap(({ source, ...told }) => {
    const fact = source === 'log' || source === 'probe' ? undefined : mask(told);
    return fact === undefined ? [] : { source, ...fact };
  });
  const told = explanationOf({
    summary: mask(cause) ?? { text: name },
    nextStep: joined([generalFixOf(cause) ?? [], say('fix.chain.withheld', { subject, host })].flat()),
  });
  return {
    ...testimony,
    signs: numbers,
    cause: { name, confidence, location, restartCures, evidence, ...told, ...(sharedKey && { sharedKey }) },
  };
}
