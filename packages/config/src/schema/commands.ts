// Commands and their environment.
import * as v from 'valibot';
import type { Field } from '../yaml/reader.js';
import { parseCommandLine, shellOnlyProgram } from './command-line.js';
import { checkVariables, duration, template } from './scalars.js';
import {
  anyMap,
  convert,
  either,
  field,
  list,
  map,
  named,
  notEmpty,
  type Output,
  refine,
  type Schema,
  shorthand,
} from './schema.js';
import * as stored from './stored-form.js';

/** YAML reads the programs and arguments `true` and `false` as booleans. */
const isBoolean = ({ source }: Field): boolean => source === 'true' || source === 'false';

const lineText = template('a command, or a list of a program and its arguments');
const line = convert<string, readonly string[]>(
  {
    expected: lineText.expected,
    shape: v.pipe(v.string(), v.nonEmpty()),
    read: (given, scope) => (isBoolean(given) ? given.source : lineText.read(given, scope)),
  },
  (source, given) => {
    const parsed = parseCommandLine(source);
    if (parsed.ok && parsed.warning !== undefined) given.warn(parsed.warning);
    return parsed.ok ? parsed.words : given.fail(parsed.text);
  },
);

const wordText = notEmpty(template('a text'), 'a text; put ~ and null in quotes');
const word: Schema<string> = {
  expected: wordText.expected,
  shape: v.union([v.string(), v.number()]),
  stored: stored.string,
  read: (given, scope) => (given.source === '' || isBoolean(given) ? given.source : wordText.read(given, scope)),
};

const wordList = refine(list('a list', word, { min: 1 }), (all, given) => {
  if (given.items.length === 0) return given.wrong('a program and its arguments');
  return all.length === given.items.length ? all : undefined;
});

/** A command line, or the list of its words. It gives the program and its arguments. */
export const words = refine(named('command', either({ other: line, list: wordList })), (all, given) => {
  const warning = shellOnlyProgram(all[0] ?? '');
  if (warning !== undefined) given.warn(warning);
  return all;
});

export const timedCommand = named(
  'timedCommand',
  map('a map', {
    run: field(
      words,
      "The command. It runs with the instance's directory, environment and user, and the incident on its input.",
      {
        as: 'command',
        required: 'a command, as in { run: ./repair.sh, timeout: 1m }',
      },
    ),
    // A repair waits for the command, so one that hangs must not hold it up for long.
    timeout: field(duration(), 'After this time its process group is killed.', { as: 'timeoutMs', default: '30s' }),
  }),
);

/** A command beside the program. */
export type DeclaredCommand = Output<typeof timedCommand>;

export const hook = shorthand('run', words, timedCommand);

/** In a Compose file, a name without a value passes the caller's variable on. Here the secret would be empty. */
const SECRET_NAME = /PASSWORD|SECRET/i;
const NO_SECRET =
  'has no value, so it would be empty: write the value, move it into an  envFile: , or write  ""  to leave it empty';

/** A map of templates. Any scalar counts as the text that stands in the file. */
export const texts = (expected: string): Schema<Readonly<Record<string, string>>> => ({
  ...named(
    'texts',
    anyMap(expected, v.record(v.string(), v.union([v.string(), v.number(), v.boolean(), v.null()])), (given, scope) =>
      Object.fromEntries(
        given.names.map((name) => {
          const each = given.get(name);
          checkVariables(each.source ?? each.wrong('a text') ?? '', each, scope);
          const value = each.source ?? '';
          const lost = each.lostText ?? (SECRET_NAME.test(name) && each.isUnquoted && value === '' ? NO_SECRET : undefined);
          if (lost !== undefined) each.misread(lost, `${JSON.stringify(name)}:${JSON.stringify(value)}`);
          return [name, value];
        }),
      ),
    ),
  ),
  stored: stored.record(stored.string),
});
