// Without `fleet.remoteCommands`, other hosts may not read what a healthy instance logs. They get codes and numbers only.
import { type Coded, joined, render, type Said, say } from '@reknit/base/codes';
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

export function withoutText({ cause, signs, timeline, ...rest }: Testimony, { subject, component, host }: Place): Testimony {
  const changes = timeline?.changes.map((change) => (change.kind === 'edit' ? { ...change, what: [] } : change)) ?? [];
  const testimony = { ...rest, timeline: timeline && { ...timeline, changes } };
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
