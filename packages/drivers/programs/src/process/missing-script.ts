// Finds the script that an interpreter is told to run, and tells whether it is gone. It reports only what is certain, so it gives up at
// any option that it does not know: the next word may be that option's value.
import { statSync } from 'node:fs';
import { basename, delimiter, resolve } from 'node:path';
import type { ProcessInstance } from '@reknit/launch';

interface Interpreter {
  readonly name: RegExp;
  /** The options that are one word, and leave the meaning of the script alone. */
  readonly options: RegExp;
  /** Those whose value is the next word. */
  readonly withValue?: RegExp;
  /** The words that are paths, if others may be subcommands, classes or modules. */
  readonly script?: RegExp;
}

const SHELL = /^(sh|bash|dash|ash|ksh|zsh)$/;
const NODE = /^node(js)?$/;

const INTERPRETERS: readonly Interpreter[] = [
  {
    name: NODE,
    options:
      /^--((max[-_]|env-file|require|import|unhandled|dns-|title|stack)[\w-]*=.*|inspect(=.*)?|enable-source-maps|expose[-_]gc|no-[\w-]+|trace-(warnings|deprecation|uncaught))$/,
    withValue: /^(-r|--require|--import|--env-file)$/,
    script: /^(?!inspect$)/,
  },
  { name: /^(bun|deno|tsx|ts-node)$/, options: /^(run|-A|--allow-.*)$/, script: /^[^:]*\.[cm]?[jt]sx?$/ },
  { name: /^(python|pypy)[\d.]*$/, options: /^-[bBEIOqsSu]+$/, withValue: /^-[WX]$/ },
  { name: SHELL, options: /^-[eux]+$/, withValue: /^-[eux]*o$/ },
  { name: /^(ruby|perl)[\d.]*$/, options: /^-([wWT]|[IMr].+|-yjit)$/ },
  { name: /^php[\d.]*$/, options: /^-(f|d.+)$/, withValue: /^-[cd]$/ },
  { name: /^java$/, options: /^-([DX].+|server|ea|jar|javaagent:.+)$/, script: /\.[jw]ar$/ },
  { name: /^dotnet$/, options: /^exec$/, script: /\.dll$/ },
];

/** Node.js and its loaders try these too. */
const EXTENSIONS = ['.js', '.cjs', '.mjs', '.json', '.node', '.ts', '.tsx', '.coffee'];
/** A line for a shell that holds nothing but words. */
const PLAIN_LINE = /^[\w ./:=,@-]+$/;

/** Returns the cause and the cure. A hook or the driver of its kind may write the script just before the start. */
export function missingScript({ command, args, cwd, env, hooks, target }: ProcessInstance): string | undefined {
  if (hooks?.['before-start'] !== undefined || target !== undefined) return undefined;
  const [program = '', ...words] = unwrapped([command, ...args]);
  const script = scriptAmong(basename(program), words);
  if (script === undefined) return undefined;
  const searchesPath = SHELL.test(basename(program)) && !script.includes('/');
  const places = searchesPath ? (env.PATH ?? process.env.PATH ?? '').split(delimiter) : [];
  const path = resolve(cwd, script);
  const others = NODE.test(basename(program)) ? EXTENSIONS.map((extension) => path + extension) : [];
  const isGone = [path, path.replace(/js$/, 'ts'), ...others, ...places.map((place) => resolve(cwd, place, script))].every(
    isAbsent,
  );
  return isGone ? `its script ${path} is not there; put it back, or correct the command` : undefined;
}

function unwrapped(words: readonly string[]): readonly string[] {
  const [first = '', option, line = ''] = words;
  if (first === 'exec' || basename(first) === 'env' || /^(?!PATH=)\w+=/.test(first)) return unwrapped(words.slice(1));
  return SHELL.test(basename(first)) && option === '-c' && PLAIN_LINE.test(line) ? unwrapped(line.trim().split(/ +/)) : words;
}

function scriptAmong(program: string, [word, ...rest]: readonly string[]): string | undefined {
  const interpreter = INTERPRETERS.find(({ name }) => name.test(program));
  if (interpreter === undefined || word === undefined) return undefined;
  if (interpreter.withValue?.test(word)) return scriptAmong(program, rest.slice(1));
  if (interpreter.options.test(word)) return scriptAmong(program, rest);
  return /^[-+]|\$/.test(word) || interpreter.script?.test(word) === false ? undefined : word;
}

function isAbsent(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    // The program's user may see what the agent cannot.
    return false;
  }
}
