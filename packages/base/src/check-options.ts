// Checks the options that an application passes to the library. Plain JavaScript has no compiler to find a misspelt name or a wrong
// value, and a mistake that is ignored shows up much later as a hang or as a default that nobody wanted.
import { ownValue } from './own-value.js';

export interface OptionRule {
  /** What the value must be, to complete "… must be". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  readonly required?: boolean;
  /** A wrong value is left out of the message. */
  readonly secret?: boolean;
}

/** One rule for each option, so that the compiler notices an option without a rule. */
export type OptionRules<Options> = { readonly [Name in keyof Options]-?: OptionRule };

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const optionRule = {
  text: { expected: 'a string that is not empty', accepts: (value) => typeof value === 'string' && value !== '' } as OptionRule,
  boolean: { expected: 'true or false', accepts: (value) => typeof value === 'boolean' } as OptionRule,
  function: { expected: 'a function', accepts: (value) => typeof value === 'function' } as OptionRule,
  object: { expected: 'an object', accepts: isObject, secret: true } as OptionRule,
  milliseconds: {
    expected: 'a number of milliseconds above 0',
    accepts: (value) => typeof value === 'number' && value > 0,
  } as OptionRule,
  oneOf: (choices: readonly string[]): OptionRule => ({
    expected: `one of ${choices.map((choice) => `'${choice}'`).join(', ')}`,
    accepts: (value) => choices.some((choice) => choice === value),
  }),
  withMethods: (expected: string, methods: readonly string[]): OptionRule => ({
    expected,
    accepts: (value) => isObject(value) && methods.every((method) => typeof value[method] === 'function'),
  }),
};

/**
 * Throws a TypeError for the first option that is unknown, missing or wrong. An option that is undefined counts as absent.
 * @param owner begins the message, for example `createClient`
 */
export function checkOptions(owner: string, options: unknown, rules: Readonly<Record<string, OptionRule>>): void {
  const names = Object.keys(rules);
  if (!isObject(options)) throw new TypeError(`${owner}: the options must be an object with any of ${names.join(', ')}`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || ownValue(rules, name) !== undefined) continue;
    const meant = names.find((known) => areAlike(known.toLowerCase(), name.toLowerCase()));
    const cure = meant === undefined ? `the options are ${names.join(', ')}` : `did you mean ${meant}?`;
    throw new TypeError(`${owner}: there is no option ${name}; ${cure}`);
  }
  for (const [name, { expected, accepts, required, secret }] of Object.entries(rules)) {
    const value = options[name];
    if (value === undefined) {
      if (required) throw new TypeError(`${owner}: ${name} is missing; it must be ${expected}`);
    } else if (!accepts(value)) {
      throw new TypeError(`${owner}: ${name} must be ${expected}${secret ? '' : `, not ${describe(value)}`}`);
    }
  }
}

const areAlike = (left: string, right: string): boolean => left.startsWith(right) || right.startsWith(left);

function describe(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'this array';
  return isObject(value) ? 'this object' : String(value);
}
