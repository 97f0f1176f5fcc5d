// A reason as data: a stable code and its values. Decisions read the code, and people read the text that is made from both.
//
//   say('cause.disk-full', { mount: '/srv' })
//   → { code: 'cause.disk-full', values: { mount: '/srv' }, text: 'the disk of /srv is full: no space is left' }
//
// A record keeps the text in its own field, with `code` and `values` beside it. The codes of its other texts are in `coded`.

import { messageOf } from '../errors.js';
import { ownValue } from '../own-value.js';
import { type MessageCode, TEXTS, type Texts } from './texts.js';

type Value = string | number | Coded | readonly Value[];

/** Not every text has a code, and a newer agent may send one that is unknown here. */
export interface Coded {
  readonly code?: string | undefined;
  /** One for each placeholder of the text. `more` lists the clauses that follow it. */
  readonly values?: Readonly<Record<string, Value>> | undefined;
}

/** A text that may have a code. */
export interface Said extends Coded {
  readonly text: string;
}

export interface Message extends Said {
  readonly code: string;
}

export type Wording = string | Said;

type Given = Wording | number | undefined | readonly Wording[];
type Placeholder<Text> = Text extends `${string}{${infer Name}}${infer Rest}` ? Name | Placeholder<Rest> : never;
type ValuesFor<Text> = [Placeholder<Text>] extends [never] ? [] : [values: Readonly<Record<Placeholder<Text>, Given>>];

const PLACEHOLDER = /\{(\w+)\}/g;

const isList = (value: unknown): value is readonly unknown[] => Array.isArray(value);

export function textOf(given: Given): string {
  if (typeof given !== 'object') return String(given);
  return isList(given) ? given.map(textOf).join(', ') : given.text;
}

function asValue(given: Given): Value {
  if (typeof given !== 'object') return given ?? textOf(given);
  if (isList(given)) return given.map(asValue);
  return given.code === undefined ? given.text : codeAndValues(given);
}

/** Each text, split so that the odd parts name its values. All conditions are worded again at every review. */
const partsByText: Map<string, readonly string[]> = new Map();

function partsOf(text: string): readonly string[] {
  if (!partsByText.has(text)) partsByText.set(text, text.split(PLACEHOLDER));
  return partsByText.get(text)!;
}

export function say<Code extends MessageCode>(code: Code, ...values: ValuesFor<Texts[Code]>): Message;
export function say(code: MessageCode, given?: Readonly<Record<string, Given>>): Message {
  if (given === undefined) return { text: TEXTS[code], code };
  const values: Record<string, Value> = {};
  const text = partsOf(TEXTS[code]).reduce((before, part, at) => {
    if (at % 2 === 0) return before + part;
    values[part] = asValue(given[part]);
    return before + textOf(given[part]);
  });
  return { text, code, values };
}

export function codeAndValues(of: Coded | string): Coded {
  if (typeof of === 'string' || of.code === undefined) return {};
  return of.values === undefined ? { code: of.code } : { code: of.code, values: of.values };
}

/** Takes only the text, the code and the values. */
export function said(wording: Wording): Said {
  if (typeof wording === 'string' || wording.code === undefined) return { text: textOf(wording) };
  const { text, code, values } = wording;
  return values === undefined ? { text, code } : { text, code, values };
}

type Classifying = { [Code in MessageCode]: Texts[Code] extends '{reason}' ? Code : never }[MessageCode];

/** Gives this code to a reason that has none of its own. */
export function withCode(reason: Wording, otherwise: Classifying): Said {
  const own = said(reason);
  return own.code === undefined || own.code === 'quoted' ? say(otherwise, { reason }) : own;
}

/** Joins clauses with semicolons. The result has the code of the first. */
export function joined([first = '', ...others]: readonly Wording[]): Said {
  const lead = codeAndValues(first).code === undefined ? say('quoted', { text: first }) : said(first);
  if (others.length === 0) return lead;

  const more = [...clausesAfter(lead), ...others.map(asValue)];
  return { text: [lead, ...others].map(textOf).join('; '), code: lead.code, values: Object.assign({}, lead.values, { more }) };
}

const clausesAfter = ({ values }: Coded): readonly Value[] => (isList(values?.more) ? values.more : []);

/** Makes the text in any language. Returns undefined if a code is unknown there, or a value is missing. */
export function render(coded: Coded, texts: Readonly<Record<string, string>> = TEXTS, semicolon = '; '): string | undefined {
  let isComplete = true;
  const show = (value: Value | undefined): string => {
    if (typeof value === 'string' || typeof value === 'number') return String(value);
    if (isList(value)) return value.map(show).join(', ');
    const text = ownValue(texts, value?.code ?? '');
    if (value === undefined || text === undefined) {
      isComplete = false;
      return '';
    }
    const lead = text.replace(PLACEHOLDER, (_, name: string) => show(value.values?.[name]));
    return [lead, ...clausesAfter(value).map(show)].join(semicolon);
  };
  const text = show(coded);
  return isComplete ? text : undefined;
}

/** Tells whether this code is its own, or that of one of its parts. */
function mentions(value: Value | null, code: MessageCode): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (isList(value)) return value.some((each) => mentions(each, code));
  return value.code === code || mentions(Object.values(value.values ?? {}), code);
}

/** Tells whether a reason, or a part of it, has one of these codes. */
export function means(wording: Wording | undefined, ...codes: readonly MessageCode[]): boolean {
  return wording !== undefined && codes.some((code) => mentions(said(wording), code));
}

/** Tells whether a reason is made of another, by their codes and values. A part without a code counts as a value. */
export function hasPart(whole: Said, part: Said): boolean {
  const leadOf = (value: Value): string =>
    typeof value !== 'object' || isList(value)
      ? JSON.stringify(value)
      : JSON.stringify([value.code, { ...value.values, more: undefined }]);
  const partsIn = (value: Value): readonly Value[] =>
    isList(value)
      ? value.flatMap(partsIn)
      : [value, ...(typeof value === 'object' ? partsIn(Object.values(value.values ?? {})) : [])];
  const known = partsIn(asValue(whole)).map(leadOf);
  return [asValue(part), ...clausesAfter(part)].every((each) => known.includes(leadOf(each)));
}

function detailCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  return 'detailCode' in error && typeof error.detailCode === 'string' ? error.detailCode : detailCodeOf(error.cause);
}

/** Returns an error's message, with its own `detailCode` or that of its cause. */
export const saidBy = (error: unknown): Said => said({ text: messageOf(error), code: detailCodeOf(error) });

type Clean = (text: string) => string;

/**
 * Redacts or shortens the values. A secret may be recognised only by the words around it, so the values are left out unless they
 * make up exactly the cleaned text.
 */
export function cleanedValues(coded: Coded, clean: Clean): Coded['values'] {
  const cleanAll = (values: Coded['values']): Coded['values'] =>
    values && Object.fromEntries(Object.entries(values).map(([name, value]) => [name, cleanOne(value)]));
  const cleanOne = (value: Value): Value => {
    if (typeof value === 'string') return clean(value);
    if (typeof value !== 'object' || value === null) return value;
    return isList(value) ? value.map(cleanOne) : codeAndValues({ code: value.code, values: cleanAll(value.values) });
  };
  const text = render(coded);
  const values = cleanAll(coded.values);
  return text !== undefined && render({ code: coded.code, values }) === clean(text) ? values : undefined;
}

/** Redacts or shortens a text together with its values. */
export function cleaned<Own extends Said>(own: Own, clean: Clean): Own {
  return { ...own, text: clean(own.text), ...(own.values && { values: cleanedValues(own, clean) }) };
}
