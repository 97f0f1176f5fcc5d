// Parsers for the values of flags. An error says what is wrong and what would be right.

import { formatDuration, parseLenientDuration } from '@reknit/base';
import type { RemoteHost } from '@reknit/operations/cluster';
import { invalidError, type OperationError } from '@reknit/operations/common';
import { exactMoment } from './moment.js';

/** The help text of --endpoints in every command. */
export const ENDPOINTS: string =
  'member addresses: HOST:PORT,… (default: from REKNIT_DATA or REKNIT_ENDPOINTS, else the last "reknit up")';

export const whole =
  (flag: string, min: number, max: number): ((text: string) => number) =>
  (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw invalidError(`${flag} is ${JSON.stringify(text)}`, `use a whole number from ${min} to ${max}`);
  };

/** Collects the values of a repeatable flag. Its `--no-` form has set false. */
export const repeated = (text: string, earlier?: readonly string[] | false): readonly string[] => [...(earlier || []), text];

export const notOneOf = (flag: string, text: string, choices: readonly string[]): OperationError =>
  invalidError(`${flag} is ${JSON.stringify(text)}`, `use ${choices.join(' or ')}`);

/** The parser carries its choices for the shell completion. */
export function oneOf<Choice extends string>(flag: string, choices: readonly Choice[]): (text: string) => Choice {
  const parse = (text: string): Choice => {
    const found = choices.find((choice) => choice === text);
    if (found !== undefined) return found;
    throw notOneOf(flag, text, choices);
  };
  return Object.assign(parse, { choices });
}

/** Parses a duration of at least one second into milliseconds. */
export const duration = (flag: string, maxMs: number): ((text: string) => number) => durationFrom(flag, 1000, maxMs);

/** Parses a duration into milliseconds. */
export const durationFrom =
  (flag: string, minMs: number, maxMs: number): ((text: string) => number) =>
  (text) => {
    const ms = parseLenientDuration(text);
    if (ms !== undefined && ms >= minMs && ms <= maxMs) return ms;
    throw invalidError(
      `${flag} is ${JSON.stringify(text)}`,
      `use a duration from ${formatDuration(minMs)} to ${formatDuration(maxMs)}, for example 90s, 10m or 1h30m`,
    );
  };

/** Parses a past time into whole milliseconds since 1970. */
export const moment =
  (flag: string, now: () => number = Date.now): ((text: string) => number) =>
  (text) =>
    Math.floor(exactMoment(flag, text, now()));

export interface ConfirmFlag {
  /** The databases that may give up what does not replicate. */
  readonly confirm?: readonly string[];
}

export interface JsonFlag {
  readonly json?: boolean | undefined;
}

/** The flags of every command that can run on another host. */
export interface RoutedFlags extends JsonFlag {
  readonly data?: string;
  readonly file?: string;
  readonly host?: string;
  /** on-hosts.ts adds this for another host. */
  readonly remote?: RemoteHost | undefined;
}

/** The options of every command that queries a cluster. */
export interface QueryOptions extends RoutedFlags {
  readonly endpoints?: string;
}

/** Collects the values of a repeatable option. */
export const again = (text: string, before: readonly string[] = []): readonly string[] => [...before, text];
