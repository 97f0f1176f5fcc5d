// Takes a reason apart into its clauses, and tells by their codes in which row of a page each belongs. It reads no sentence. Pure.
import { ownValue } from '@reknit/base';
import { type Coded, type MessageCode, render, type Said, TEXTS } from '@reknit/base/codes';
import { isPhaseKind } from '@reknit/model';
import { BRIEF_TEXTS, REFUSALS, SHORT_TEXTS, STEPS } from './terms.js';

type Value = NonNullable<Coded['values']>[string];

/** `finding` says what is wrong, `handling` what Reknit does about it, and `background` what is in order. */
type Role = 'finding' | 'handling' | 'step' | 'count' | 'log' | 'background' | 'none';

export interface Clause extends Said {
  readonly role: Role;
  /** The instances that it is about. */
  readonly names: readonly string[];
}

/** An entry that ends with a dot stands for a family of codes. Anything else is a finding. */
const ROLES: Readonly<Partial<Record<MessageCode | `${string}.`, Role>>> = {
  'fix.': 'step',
  'loss.bring-back': 'none',
  'loss.bring-back-for': 'none',
  'component.agents-reach': 'step',
  'restraint.': 'handling',
  'promotion.': 'handling',
  'promotion.blocked': 'finding',
  'incident.all-steps-failed': 'handling',
  'incident.needs-operator': 'handling',
  'incident.no-step-left': 'handling',
  'instance.unblocked': 'handling',
  'owner.interrupted': 'handling',
  'component.count': 'count',
  'component.count-of-one': 'none',
  'component.more': 'none',
  'component.unfinished': 'none',
  'page.approval': 'none',
  'fix.recent-change.or': 'none',
  'incident.last-log-line': 'log',
  'role.': 'background',
  'database.primary': 'background',
};

/** These only put the name of an instance before another reason. */
const NAMING: Readonly<Partial<Record<MessageCode, readonly [name: string, reason: string]>>> = {
  'cause.chain': ['instance', 'cause'],
  'fix.chain.there': ['instance', 'step'],
  'instance.down': ['name', 'reason'],
  'instance.named': ['name', 'reason'],
  'loss.not-moved': ['name', 'reason'],
};

/** It stands for the application whose error a proxy has copied into its own log. */
export const BEHIND_PROXY = 'the application behind it';

const listOf = (value: Value | undefined): readonly Value[] =>
  value === undefined ? [] : Array.isArray(value) ? value : [value];

/** Words a code as a page does. Returns undefined if a code or a value is unknown. */
export const shortTextOf = (coded: Coded): string | undefined => render(inPlainWords(coded), { ...TEXTS, ...SHORT_TEXTS });

export const briefTextOf = (coded: Coded): string | undefined =>
  render(inPlainWords(coded), { ...TEXTS, ...SHORT_TEXTS, ...BRIEF_TEXTS });

/** Replaces the name of a cause among the values, however deep it lies. */
function inPlainWords({ code, values = {} }: Coded): Coded {
  if (code === 'cause.refuses-callers' && values.cause !== undefined)
    return { code, values: { ...values, cause: ownValue(REFUSALS, `${values.cause}`) ?? 'it refuses its callers' } };
  const plain = (value: Value): Value =>
    typeof value !== 'object' || value === null ? value : Array.isArray(value) ? value.map(plain) : inPlainWords(value as Coded);
  return { code, values: Object.fromEntries(Object.entries(values).map(([name, value]) => [name, plain(value)])) };
}

const wordsOf = (value: Value): string => (typeof value === 'object' ? (shortTextOf(value as Coded) ?? '') : `${value}`);

/** Equal clauses about several instances become one. A reason whose values were redacted stays whole. */
export function clausesOf(...reasons: readonly (Said | undefined)[]): readonly Clause[] {
  const all = reasons.flatMap((reason): readonly Clause[] => {
    if (reason === undefined) return [];
    if (render(reason) === reason.text) return partsOf({ code: reason.code, values: reason.values }, []);
    return [{ text: reason.text, code: reason.code, role: roleOf(reason.code), names: [] }];
  });
  return Map.groupBy(all, ({ text }) => text)
    .values()
    .map((alike) => ({ ...alike[0]!, names: [...new Set(alike.flatMap(({ names }) => names))] }))
    .filter(({ text }) => text !== '')
    .toArray();
}

function roleOf(code: string | undefined = ''): Role {
  return ownValue(ROLES, code) ?? ownValue(ROLES, `${code.split('.')[0]}.`) ?? 'finding';
}

function partsOf(value: Value, names: readonly string[], role?: Role): readonly Clause[] {
  if (typeof value !== 'object') return [{ text: `${value}`, role: role ?? 'finding', names }];
  const { code = '', values: { more, ...values } = {} } = value as Coded;
  const after = listOf(more).flatMap((each) => partsOf(each, names, role));
  const inner = (name: string, given = names, as = role): readonly Clause[] =>
    listOf(values[name]).flatMap((each) => partsOf(each, given, as));
  const naming = ownValue(NAMING, code);
  if (naming !== undefined) return [...inner(naming[1], listOf(values[naming[0]]).map(wordsOf)), ...after];
  if (code === 'component.worse-caller') return [...inner('finding', [`its caller ${values.caller}`]), ...after];
  if (code === 'cause.relayed') return [...inner('cause', [BEHIND_PROXY]), ...after];
  if (code === 'quoted') return [...inner('text'), ...after];
  if (code === 'page.with-step') return [...inner('finding'), ...inner('step', [], 'step'), ...after];
  if (code === 'page.restrained') return [...inner('reason', names, 'handling'), ...after];
  if (code === 'instance.detailed' && isPhaseKind(values.detail)) return [...inner('state'), ...after];
  const own = roleOf(code) === 'finding' ? role : roleOf(code);
  if (code === 'incident.retries-ended') {
    const text = `${wordsOf(values.restraint ?? '')}, so it is no longer started`;
    return [{ text, role: 'handling', names }, ...inner('reason'), ...after];
  }
  const isWrapper = ownValue(TEXTS, code) === '{reason}' && ownValue(SHORT_TEXTS, code) === undefined;
  if (isWrapper) return [...inner('reason', names, own), ...after];
  const step = ownValue(STEPS, code) && render({ code, values }, { ...TEXTS, ...STEPS });
  return [
    { text: wordsOf({ code, values }), code, values, role: own ?? 'finding', names },
    // The short text of a regression leaves its finding to a clause of its own.
    ...(code === 'notice.regression' || code === 'notice.callee-regression' ? inner('finding') : []),
    ...(step ? [{ text: step, code, role: 'step', names: [] } as const] : []),
    ...after,
  ];
}

export const withRole = (clauses: readonly Clause[], wanted: Role): readonly Clause[] =>
  clauses.filter(({ role }) => role === wanted);

export const named = ({ names, text }: Clause): string => (names.length === 0 ? text : `${names.join(', ')}: ${text}`);
