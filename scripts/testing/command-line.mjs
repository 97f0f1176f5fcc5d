// The arguments of the scripts that run tests.
import { parseArgs } from 'node:util';

export function refuse(message) {
  console.error(message);
  process.exit(2);
}

/** Prints the usage and exits for `--help` or a mistake. @param usage it begins with the command */
export function readCommandLine(usage, options) {
  try {
    const parsed = parseArgs({ options: { ...options, help: { type: 'boolean' } }, allowPositionals: true });
    if (!parsed.values.help) return parsed;
  } catch (error) {
    refuse(`${error.message.split('. To specify')[0]}\nSee ${usage.split(' -- ')[0]} -- --help.`);
  }
  console.log(usage);
  process.exit(0);
}

/** Keeps the test files whose paths contain one of the words, or all if there is no word. */
export function filterByWords(tests, words) {
  const unmatched = words.find((word) => !tests.some((path) => path.includes(word)));
  if (unmatched !== undefined) refuse(`No test file of this run has "${unmatched}" in its path.`);
  return tests.filter((path) => words.length === 0 || words.some((word) => path.includes(word)));
}
