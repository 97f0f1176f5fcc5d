// The options of soaks and benchmarks. One declaration gives the parser, the checks and the help.
import { parseArgs } from 'node:util';

export const PROTOCOLS = ['raft', 'paxos', 'zab'];

/** A mistake on the command line. The runner prints its message, and exits with code 2. */
export class UsageError extends Error {}

/** `parse` returns undefined for a text that is not `expected`. An option without `help` is for the runner's own processes. */
export const option = ({ hint, help, expected, parse, fallback }) => ({ hint, help, expected, parse, fallback });

export const flag = (help) => option({ help, fallback: false });

export const text = (hint, help, { fallback } = {}) => option({ hint, help, fallback, parse: (given) => given });

export const whole = (help, { fallback, min = 1 } = {}) =>
  option({
    hint: 'N',
    help,
    fallback,
    expected: `a whole number from ${min}`,
    parse: (given) => (/^\d{1,15}$/.test(given) && Number(given) >= min ? Number(given) : undefined),
  });

export const number = (help) =>
  option({
    hint: 'N',
    help,
    expected: 'a number above 0',
    parse: (given) => (Number.isFinite(Number(given)) && Number(given) > 0 ? Number(given) : undefined),
  });

export const choice = (help, choices, { fallback } = {}) =>
  option({
    hint: 'NAME',
    help: `${help}: ${choices.join(', ')}`,
    fallback,
    expected: `one of ${choices.join(', ')}`,
    parse: (given) => choices.find((each) => each === given),
  });

/** Takes several values of an option, separated by commas. */
export const listOf = (item, { fallback } = {}) =>
  option({
    ...item,
    hint: `${item.hint},...`,
    fallback,
    parse: (given) => {
      const values = given.split(',').map(item.parse);
      return values.includes(undefined) ? undefined : values;
    },
  });

/** Checks words that are no options. */
export function requireKnown(words, known) {
  const unknown = words.find((word) => !known.includes(word));
  if (unknown !== undefined) throw new UsageError(`"${unknown}" is not one of ${known.join(', ')}.`);
}

const flagOf = (name) => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

function parse(options, args, allowPositionals) {
  const types = Object.entries(options).map(([name, { hint }]) => [flagOf(name), { type: hint ? 'string' : 'boolean' }]);
  try {
    return parseArgs({ args, allowPositionals, options: Object.fromEntries(types) });
  } catch (error) {
    throw new UsageError(error.message.split('. To specify')[0]);
  }
}

/** @param options by their names in camel case: `inFlight` is given as --in-flight */
export function readOptions(options, args, { takesWords = false } = {}) {
  const { values, positionals } = parse(options, args, takesWords);
  const read = (name, { parse, expected, fallback }) => {
    const given = values[flagOf(name)];
    if (typeof given !== 'string') return given ?? fallback;
    const value = parse(given);
    if (value === undefined) throw new UsageError(`--${flagOf(name)} takes ${expected}, not "${given}".`);
    return value;
  };
  const entries = Object.entries(options).map(([name, each]) => [name, read(name, each)]);
  return { values: Object.fromEntries(entries), words: positionals };
}

export function describeOptions(options) {
  const rows = Object.entries(options)
    .filter(([, { help }]) => help !== undefined)
    .map(([name, { hint = '', help, fallback }]) => {
      const isAll = Array.isArray(fallback) && help.endsWith(`: ${fallback.join(', ')}`);
      const said = isAll ? 'all' : fallback;
      return [`--${flagOf(name)} ${hint}`, said === undefined || said === false ? help : `${help} (default: ${said})`];
    });
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, help]) => `  ${name.padEnd(width)}  ${help}`).join('\n');
}
