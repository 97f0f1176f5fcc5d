// The scalars of reknit.yaml. They accept every spelling that has only one meaning, such as `"3"` for 3 and `yes` for true.
import { formatDuration, parseLenientDuration } from '@reknit/base';
import * as v from 'valibot';
import { fillIn, VARIABLES, variablesIn } from '../variables.js';
import type { Field } from '../yaml/reader.js';
import { convert, named, refine, type Schema, type Scope, storedAs, withKeywords } from './schema.js';
import * as stored from './stored-form.js';
import { PORT_MAX, parseBytes } from './units.js';

/** @param inputOf returns what `shape` validates. The default is the text as it stands in the file. */
function scalar<Value>(
  expected: string,
  shape: v.GenericSchema<unknown, Value>,
  form?: stored.Form,
  inputOf: (field: Field) => unknown = (field) => field.source,
): Schema<Value> {
  return {
    expected,
    shape,
    stored: form,
    read(field) {
      if (!field.isPresent) return undefined;
      const result = v.safeParse(shape, inputOf(field));
      return result.success ? result.output : field.wrong(expected);
    },
  };
}

/** A number may stand for a text, and keeps its spelling. */
const TEXT = v.pipe(v.union([v.pipe(v.string(), v.nonEmpty()), v.number()]), v.transform(String));

/** A scalar that `parse` turns into its value, or into undefined if it is wrong. */
export const parsed = <Value>(expected: string, parse: (text: string) => Value | undefined): Schema<Value> =>
  scalar(
    expected,
    v.pipe(
      v.union([v.string(), v.number()]),
      v.transform((input) => parse(String(input))),
      v.custom<Value>((value) => value !== undefined),
    ),
  );

export const text = (expected: string): Schema<string> =>
  refine(
    named(
      'text',
      scalar(expected, TEXT, stored.text, (field) => (typeof field.value === 'number' ? field.source : field.value)),
    ),
    (value, field) => {
      if (value.startsWith('~/') && field.isUnquoted)
        field.warn('begins with ~, which only a shell replaces by the home directory: write the whole path');
      return value;
    },
  );

/** A text that must also fit `shape`. */
export const textOf = <Value>(expected: string, shape: v.GenericSchema<string, Value>): Schema<Value> => ({
  ...convert(text(expected), (_, field, scope) => scalar(expected, shape).read(field, scope)),
  shape,
});

export const whole = (min: number, max: number): Schema<number> =>
  scalar(
    `a whole number from ${min} to ${max}`,
    v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max)),
    stored.whole(min),
    ({ source, value }) => (/^\d+$/.test(source ?? '') ? Number(source) : value),
  );

export const port: Schema<number> = named('port', whole(1, PORT_MAX));

export const flag: Schema<boolean> = scalar('true or false', v.boolean(), stored.flag, ({ source = '' }) =>
  /^(?:true|yes|on)$/i.test(source) ? true : /^(?:false|no|off)$/i.test(source) ? false : source,
);

/** The comparison ignores case. */
export function oneOf<const Choice extends string>(
  choices: readonly Choice[],
  aliases: Readonly<Record<string, NoInfer<Choice>>> = {},
): Schema<Choice> {
  const spellings = [...choices.map((choice) => [choice, choice] as const), ...Object.entries(aliases)];
  const expected = choices.join(', ');
  return {
    expected,
    shape: v.picklist(spellings.map(([spelling]) => spelling)),
    stored: v.picklist(choices, `is wrong: expected one of ${expected}`),
    read(field) {
      if (!field.isPresent) return undefined;
      const found = spellings.find(([spelling]) => spelling.toLowerCase() === field.source?.toLowerCase());
      return found?.[1] ?? field.wrong(`${expected}${didYouMean(field, choices)}`);
    },
  };
}

export function didYouMean(field: Field, known: readonly string[]): string {
  const near = field.closestWord(known);
  return near === undefined ? '' : ` (did you mean "${near}"?)`;
}

const DAY_MS = 24 * 3_600_000;
const UNITS = 'ns|us|µs|ms|msecs?|milliseconds?|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?';
/** This is only for editors. The reader's own parser takes linear time. */
const DURATION_PATTERN = `^(0|((\\d+(\\.\\d*)?|\\.\\d+) *(${UNITS}) *)+)$`;

/** Gives milliseconds. No sensible interval or timeout is longer than a week. */
export function duration({
  minMs = 1,
  maxDays = 7,
}: {
  readonly minMs?: number;
  readonly maxDays?: number;
} = {}): Schema<number> {
  const expected = `a duration with its unit, such as 500ms, 1s or 10m${minMs > 1 ? `, of at least ${formatDuration(minMs)}` : ''}`;
  const shape = v.pipe(
    v.string(),
    v.metadata({ pattern: DURATION_PATTERN }),
    v.transform(parseLenientDuration),
    v.number(),
    v.minValue(minMs),
  );
  return refine(named('duration', scalar(expected, shape, stored.milliseconds(Math.min(minMs, 1)))), (ms, field) =>
    ms > maxDays * DAY_MS ? field.wrong(`a duration of ${maxDays} days at the most`) : ms,
  );
}

/** Gives bytes. */
export const size = (expected: string, min: number, max: number = Number.MAX_SAFE_INTEGER): Schema<number> =>
  named(
    'size',
    storedAs(
      v.number(stored.expected('a number of bytes')),
      parsed(expected, (source) => {
        const bytes = parseBytes(source) ?? 0;
        return bytes >= min && bytes <= max ? bytes : undefined;
      }),
    ),
  );

export const pattern: Schema<string> = refine(
  withKeywords(text('a regular expression'), { format: 'regex' }),
  (source, field) => {
    try {
      new RegExp(source);
      return source;
    } catch (error) {
      return field.fail(`is not a valid regular expression: ${error instanceof Error ? error.message : String(error)}`);
    }
  },
);

// biome-ignore lint/suspicious/noTemplateCurlyInString: it is what stands in the file
export const PORT = '${port}';

const SAMPLE: Readonly<Record<string, string>> = { port: '8001', instance: '1', subject: 'name-1', component: 'name' };

/**
 * A text that may contain variables.
 * @param isRight checks the text with sample values filled in
 */
export const template = (expected: string, isRight: (sample: string) => boolean = () => true): Schema<string> =>
  refine(text(expected), (value, field, scope) => {
    if (!checkVariables(value, field, scope)) return undefined;
    return isRight(fillIn(value, SAMPLE)) ? value : field.wrong(expected);
  });

/** Reports unknown variables when the file is read, instead of when the text is used. Returns whether all are right. */
export function checkVariables(value: string, field: Field, { hasPorts }: Scope): boolean {
  const wrong = [...new Set(variablesIn(value))].filter((name) => !Object.hasOwn(SAMPLE, name) || (name === 'port' && !hasPorts));
  for (const name of wrong) {
    const near = field.closestWord(VARIABLES, name);
    const hint =
      near === undefined ? `there are ${VARIABLES.map((known) => `\${${known}}`).join(', ')}` : `did you mean \${${near}}?`;
    field.fail(
      name === 'port'
        ? `uses ${PORT}, but the component has no ports: add  ports: 8001`
        : `uses \${${name}}, which is not a known variable: ${hint} (write $\${ for the characters themselves)`,
    );
  }
  return wrong.length === 0;
}
