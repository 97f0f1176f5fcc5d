// Splits a command line into a program and its arguments. No shell ever sees it, so shell syntax is refused with a hint
// on how to ask for a shell.

export type CommandLine =
  | { readonly ok: true; readonly words: readonly string[]; readonly warning?: string }
  | { readonly ok: false; readonly text: string };

/** Each is filled in for every instance. */
const WORDS_MAX = 10_000;
const SHELL_ONLY = /^(?:\|\|?|&&?|;|<|>>?|2>&?1?|2>>)$/;
const IN_WORD = /[`;|&<>]|\$\(|\$[A-Za-z_]/;
const QUOTED = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/g;
/** A shell would put a home directory or the names of files in its place. */
const EXPANDED = /^~(?:\/|$)|\*\.|\/\*/;
const USE_A_SHELL = 'write  [sh, -c, "…"]  for a shell';
const BUILTINS: ReadonlyMap<string, string> = new Map([
  ['cd', 'name the directory with  cwd:'],
  ['exec', 'leave it out'],
  ['export', 'set variables with  env:'],
  ...['source', '.', 'eval', 'set', 'ulimit', 'umask'].map((name) => [name, USE_A_SHELL] as const),
]);

/** Single quotes keep everything, double quotes all but `\"` and `\\`; a backslash keeps the next character. */
export function parseCommandLine(text: string): CommandLine {
  const words: { word: string; bare: boolean; outsideQuotes: string }[] = [];
  const part = /\s*((?:[^\s'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+)/gy;
  let end = 0;
  for (let found = part.exec(text); found !== null; found = part.exec(text)) {
    if (words.length === WORDS_MAX) return { ok: false, text: `has more than ${WORDS_MAX} words: put them into a script` };
    end = part.lastIndex;
    words.push({ word: unquoted(found[1]!), bare: !/['"\\]/.test(found[1]!), outsideQuotes: found[1]!.replace(QUOTED, '_') });
  }
  if (text.slice(end).trim() !== '') return { ok: false, text: 'has a quote that is not closed' };
  const shell = words.find(({ word, bare }) => bare && (SHELL_ONLY.test(word) || IN_WORD.test(word)));
  if (shell !== undefined)
    return { ok: false, text: `has "${shell.word}", which only a shell understands: write  [sh, -c, "exec …"]  if you mean one` };
  if (words.length === 0) return { ok: false, text: 'is empty' };
  const literal = words.find(({ outsideQuotes }) => EXPANDED.test(outsideQuotes) || IN_WORD.test(outsideQuotes));
  const line = { ok: true, words: words.map(({ word }) => word) } as const;
  if (literal === undefined) return line;
  return {
    ...line,
    warning: `has "${literal.word}", which is passed on literally: put it in quotes if you mean that, or ${USE_A_SHELL}`,
  };
}

/** Returns why the first word of a command names no program, if only a shell would understand it. */
export function shellOnlyProgram(word: string): string | undefined {
  const variable = /^([A-Za-z_]\w*)=/.exec(word)?.[1];
  if (variable !== undefined)
    return `begins with ${variable}=, which is not a program: set the variable with  env: { ${variable}: … }`;
  const cure = BUILTINS.get(word);
  return cure === undefined ? undefined : `begins with "${word}", which is a shell command, not a program: ${cure}`;
}

const unquoted = (word: string): string =>
  word.replace(
    QUOTED,
    (_, single?: string, double?: string, escaped?: string) => single ?? double?.replace(/\\(["\\])/g, '$1') ?? escaped ?? '',
  );
