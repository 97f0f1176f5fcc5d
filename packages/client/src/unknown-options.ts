// Plain JavaScript has no compiler to find an option that a call does not take. Programs that pass one exist, so it is no error.

export const CALL_OPTIONS: readonly string[] = ['endpoint', 'timeoutMs', 'signal'];

/** A program that passes data in place of options must not fill the memory or the log. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

/** Warns once for each name in a process, also if the options pass through several calls. One that is undefined counts as absent. */
export function warnOfUnknown(call: string, options: object | undefined, known: readonly string[]): void {
  // A number in their place is usually meant as a TTL.
  if (typeof options === 'number') warnOfUnknown(call, { 'a number given as its options': true }, known);
  // The text is left out of the message, because it may be a secret value.
  if (typeof options === 'string' && options !== '')
    throw new TypeError(`${call} got a string in place of an object with any of ${known.join(', ')}`);
  for (const name in options) {
    if (known.includes(name) || Reflect.get(options, name) === undefined) continue;
    if (warned.has(name) || warned.size >= WARNINGS_MAX) continue;
    warned.add(name);
    process.emitWarning(`reknit: ${call} ignores ${name}; it takes ${known.join(', ')}`, { code: 'REKNIT_UNKNOWN_OPTION' });
  }
}
