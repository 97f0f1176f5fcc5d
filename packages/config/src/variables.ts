// The variables in the texts of a component, and the names of its instances.
import { ownValue } from '@reknit/base';

/** The names that templates may use. */
export const VARIABLES = ['port', 'instance', 'subject', 'component'] as const;

/** `$${` stands for `${` itself. */
const VARIABLE = /\$\$\{|\$\{([^}]*)\}/g;

interface Numbered {
  readonly name: string;
  readonly instances: number;
  readonly firstInstance?: number | undefined;
  readonly numbers?: readonly number[] | undefined;
}

export const subjectsOf = ({ name, instances, firstInstance = 1, numbers }: Numbered): readonly string[] =>
  Array.from({ length: instances }, (_, at) => `${name}-${numbers?.[at] ?? firstInstance + at}`);

/** The component that `proxy` or `replication.proxy` adds. */
export const proxyNameOf = (component: string): string => `${component}-proxy`;

/** Fills in the variables of every string in the value, however deeply nested. */
export function fillIn<Value>(value: Value, values: Readonly<Record<string, string>>): Value {
  // The shape stays: texts become texts, lists lists of the same length, records keep their keys.
  return filled(value, values) as Value;
}

function filled(value: unknown, values: Readonly<Record<string, string>>): unknown {
  if (typeof value === 'string')
    return replaceVariables(value, (whole, name) => (name === undefined ? '${' : (ownValue(values, name) ?? whole)));
  if (Array.isArray(value)) return value.map((each) => filled(each, values));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, filled(each, values)]));
}

/** The names that a text asks for. */
export const variablesIn = (text: string): readonly string[] =>
  [...closedPart(text).matchAll(VARIABLE)].flatMap(([, name]) => (name === undefined ? [] : [name]));

/** No variable can end after the last brace. Cutting there keeps each later `${` from being scanned to the end of the text. */
const closedPart = (text: string): string => text.slice(0, text.lastIndexOf('}') + 1);

function replaceVariables(text: string, replace: (whole: string, name?: string) => string): string {
  const closed = closedPart(text);
  return closed.replace(VARIABLE, replace) + text.slice(closed.length).replaceAll('$${', '${');
}
