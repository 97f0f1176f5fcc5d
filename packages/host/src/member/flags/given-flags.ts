// Collects the flags that an operator has given on the command line and in `ETCD_*` variables, and checks them against the table.
// Nothing is dropped in silence: whatever has no effect leaves a warning.
import { assert } from '@reknit/base';
import { FLAGS, OWN_FLAGS, SPELLINGS, type UnsupportedFlag } from './flag-table.js';
import { FlagError, type FlagValue, parseBoolean, parseValue } from './flag-values.js';

/** One flag as it was given, before its value is parsed. */
export interface GivenFlag {
  /** One of `SPELLINGS`. */
  readonly spelling: string;
  readonly text: string;
  /** Where it was found, as in `flag -name` or `variable ETCD_NAME`. */
  readonly origin: string;
}

/** A line for the log, which does not exist yet while the flags are read. It never holds a value, since that may be a password. */
export interface FlagWarning {
  readonly message: string;
  readonly setting: string;
  readonly reason: string;
}

export type Environment = Readonly<Record<string, string | undefined>>;

export const ignoredSetting = (setting: string, reason: string): FlagWarning => ({
  message: 'a setting has no effect',
  setting,
  reason,
});

/** Images and scripts use these variables for their own purposes, as in `ETCD_VERSION=3.6.4` or `ETCD_PROTOCOL=https`. */
const AMBIGUOUS_VARIABLES: ReadonlySet<string> = new Set(['version', 'help', 'json', 'protocol', 'join']);

/** Reads words as Go does: `-name` or `--name`, the value after `=` or in the next word, and booleans without a value. */
export function flagsFromWords(words: readonly string[]): GivenFlag[] {
  const given: GivenFlag[] = [];
  for (let at = 0; at < words.length; at++) {
    const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(words[at]!);
    if (match === null) throw unexpectedArgument(words[at]!, at);
    const spelling = match[1]!;
    const flag = FLAGS.get(SPELLINGS.get(spelling) ?? '');
    if (flag === undefined) throw new FlagError(`flag provided but not defined: -${spelling}${suggestion(spelling)}`);
    const text = match[2] ?? (flag.type.kind === 'boolean' ? 'true' : words[++at]);
    if (text === undefined) throw new FlagError(`flag needs an argument: -${spelling}`);
    given.push({ spelling, text, origin: `flag -${spelling}` });
  }
  return given;
}

/** `ETCD_DATA_DIR` stands for `--data-dir`. An empty variable counts as unset. */
export function flagsFromEnvironment(environment: Environment, warnings: FlagWarning[]): GivenFlag[] {
  const spellings = new Map([...SPELLINGS.keys()].map((name) => [`ETCD_${name.toUpperCase().replaceAll('-', '_')}`, name]));
  const given: GivenFlag[] = [];
  for (const [variable, text = ''] of Object.entries(environment)) {
    if (!variable.startsWith('ETCD_') || text === '') continue;
    const origin = `variable ${variable}`;
    const spelling = spellings.get(variable);
    if (spelling === undefined) warnings.push(ignoredSetting(origin, 'there is no such flag'));
    else if (isForeign(spelling, text)) warnings.push(ignoredSetting(origin, `its value is not valid for --${spelling}`));
    else given.push({ spelling, text, origin });
  }
  return given;
}

/** Returns whether a flag still counts when there is a --config-file. */
export const countsBesideConfigFile = ({ spelling }: GivenFlag): boolean =>
  Object.hasOwn(OWN_FLAGS, spelling) || spelling === 'config-file';

/** The parsed values of the working flags. Asking for an unknown name or with the wrong type is a defect, and fails an assertion. */
export class Flags {
  readonly #given = new Map<string, GivenFlag>();
  readonly #values = new Map<string, FlagValue>();

  /** Later sources win over earlier ones. Throws FlagError. */
  constructor(sources: readonly (readonly GivenFlag[])[], warnings: FlagWarning[]) {
    // Within one source the main spelling wins over the experimental one, and otherwise the last of several does.
    const ordered = sources.flatMap((source) => source.toSorted((a, b) => +FLAGS.has(a.spelling) - +FLAGS.has(b.spelling)));
    for (const given of ordered) {
      const name = SPELLINGS.get(given.spelling)!;
      const earlier = this.#given.get(name);
      if (earlier !== undefined && earlier.origin !== given.origin && earlier.text !== given.text)
        warnings.push(ignoredSetting(earlier.origin, `${given.origin} takes precedence`));
      this.#given.set(name, given);
    }
    for (const [name, flag] of FLAGS) {
      const given = this.#given.get(name);
      if (flag.support === 'works')
        this.#values.set(name, parseValue(flag.type, given?.text ?? flag.fallback, this.origin(name)));
      else if (given !== undefined && !isHarmless(flag, given.text)) reportUnsupported(flag, given, warnings);
    }
  }

  has(name: string): boolean {
    return this.#given.has(name);
  }

  /** The names of the variables whose values are in effect. */
  get variables(): string[] {
    const origins = [...this.#given].filter(([name]) => this.#values.has(name)).map(([, { origin }]) => origin);
    return origins.flatMap((origin) => /^variable (.*)/.exec(origin)?.[1] ?? []);
  }

  origin(name: string): string {
    return this.#given.get(name)?.origin ?? `flag -${name}`;
  }

  text(name: string): string {
    const value = this.#values.get(name);
    assert(typeof value === 'string', 'the flag is a text', () => name);
    return value;
  }

  /** Durations are in milliseconds. */
  number(name: string): number {
    const value = this.#values.get(name);
    assert(typeof value === 'number', 'the flag is a number', () => name);
    return value;
  }

  boolean(name: string): boolean {
    const value = this.#values.get(name);
    assert(typeof value === 'boolean', 'the flag is a boolean', () => name);
    return value;
  }

  list(name: string): readonly string[] {
    const value = this.#values.get(name);
    assert(typeof value === 'object', 'the flag is a list', () => name);
    return value;
  }
}

export function suggestion(spelling: string): string {
  const letters = spelling.toLowerCase().replaceAll(/[-_]/g, '');
  const names = [...FLAGS].filter(([, { support }]) => support === 'works').map(([name]) => name);
  const near =
    names.find((name) => name.replaceAll('-', '') === letters) ??
    names.find((name) => name.startsWith(spelling) || spelling.startsWith(name));
  return near === undefined ? '' : ` (did you mean -${near}?)`;
}

function reportUnsupported({ support, reason }: UnsupportedFlag, { origin }: GivenFlag, warnings: FlagWarning[]): void {
  if (support === 'refused') throw new FlagError(`${origin} is refused: ${reason}`);
  warnings.push(ignoredSetting(origin, reason));
}

const isHarmless = ({ type, harmless }: UnsupportedFlag, text: string): boolean =>
  (type.kind === 'boolean' ? String(parseBoolean(text)) : text) === harmless;

function isForeign(spelling: string, text: string): boolean {
  if (!AMBIGUOUS_VARIABLES.has(spelling)) return false;
  const { type } = FLAGS.get(spelling)!;
  return type.kind === 'choice' ? !type.choices.includes(text) : parseBoolean(text) === undefined;
}

function unexpectedArgument(word: string, position: number): FlagError {
  if (position === 0 && (word === 'gateway' || word === 'grpc-proxy'))
    return new FlagError(
      `there is no ${word} command: connect clients to the members, or run etcd's own ${word} in front of them`,
    );
  const cure = parseBoolean(word) === undefined ? 'flags are --name value or --name=value' : `a boolean flag is --name=${word}`;
  return new FlagError(`unexpected argument ${JSON.stringify(word)}: ${cure}`);
}
