// Reads a program's command and its start scripts, to learn which kind of output it needs. It runs nothing, and reads a bounded amount.
import { closeSync, readSync, statSync } from 'node:fs';
import { basename, delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import { attempt, ownValue } from '@reknit/base';
import { guardedFs } from '@reknit/linux/guarded-fs';

export interface ProgramTraits {
  /** It is Node.js, or starts it. */
  readonly runsNode: boolean;
  /** It names its output by a path such as /dev/stderr. */
  readonly reopensOutput: boolean;
  /** It reads, sets or restricts the options of Node.js, so one more of them could change what it does. */
  readonly handlesNodeOptions: boolean;
}

export interface Program {
  readonly words: readonly string[];
  readonly cwd: string;
  /** The variables that were declared for it. */
  readonly env: Readonly<Record<string, string>>;
}

const NODE = /^(?:node(?:js)?(?:-?\d+)?|npm|npx|yarn|pnpm|corepack|NODE(?:_BIN|_EXE|_CMD)?)$/;
/** These take their commands from a file in the working directory. */
const RUNNERS: Readonly<Record<string, readonly string[]>> = {
  make: ['GNUmakefile', 'makefile', 'Makefile'],
  just: ['justfile', 'Justfile'],
  task: ['Taskfile.yml', 'Taskfile.yaml'],
  foreman: ['Procfile'],
  honcho: ['Procfile'],
};
const OTHER_SCRIPT = /\.(?:py|rb|pl|php)$/;
/** How a script in such a language starts it: as a line for a shell, or as a list of words. */
const STARTS_NODE = /["'/](?:node|npm|npx|yarn|pnpm)(?: +|["'], *["'])(?:--|start\b|run\b|[^\s"']+\.[cm]?js\b)/;
const OUTPUT_PATH = /\/(?:dev\/std(?:out|err)|(?:dev|proc\/[^/\s]{1,16})\/fd\/[12])\b/;
const NODE_OPTIONS = /NODE_OPTIONS|--(?:experimental-)?permission|--env-file/;
const JAVASCRIPT = /\.[cm]?[jt]sx?$/;
const SHELL = /^(?:ba|da|a|k|z)?sh$/;
const TAKES_PROGRAM = /^(?:exec|source|\.|cd|-c|--|--prefix)$/;
/** The agent's event loop waits for this at each start. */
const LIMITS = { files: 32, words: 2000, bytes: 1024 * 1024 };

class Survey {
  runsNode = false;
  readonly texts: string[] = [];
  readonly #seen: Set<string> = new Set();
  readonly #places: readonly string[];
  #files = 0;

  constructor({ cwd, env }: Program) {
    this.#places = (env.PATH ?? process.env.PATH ?? '').split(delimiter).map((place) => resolve(cwd, place));
  }

  /** @param bases the directories from which a relative path may start */
  readCommands(text: string, bases: readonly string[]): void {
    const commands = text.replace(/(?:^|\s)#.*/g, '');
    this.texts.push(commands);
    for (const [at, command] of commands.split(/[\n;&|]/, LIMITS.words).entries()) {
      // The default of a variable counts, as in ${NODE:-node}.
      const words = command.replaceAll(':-', ' ').match(/[\w./@+-]+/g) ?? [];
      if (/^(?:echo|printf)$/.test(words[0] ?? '')) continue;
      for (const [position, word] of words.entries()) {
        const before = words[position - 1];
        if (before === 'exec' || (before === undefined && at === 0)) this.#readFromPath(word, bases);
        this.#readWord(word, basename(before ?? 'exec'), bases);
      }
    }
  }

  #readFromPath(program: string, bases: readonly string[]): void {
    if (program.includes('/') || NODE.test(program)) return;
    const found = this.#places.map((place) => join(place, program)).find(isFile);
    if (found !== undefined) this.#readPath(found, bases);
  }

  /** Follows a word that names a script or a package. Other absolute paths are left alone, because their file system may hang. */
  #readWord(word: string, before: string, bases: readonly string[]): void {
    const name = basename(word);
    if (NODE.test(name)) {
      this.runsNode = true;
      if (!/^node/i.test(name)) for (const base of bases) this.#readPath(base);
      return;
    }
    for (const file of ownValue(RUNNERS, name) ?? []) this.#readRunnerFile(join(bases[0]!, file), bases);
    // In "$(dirname "$0")/run.sh" the word begins with a slash.
    for (const base of bases) this.#readPath(join(base, word), bases);
    const isRun =
      [TAKES_PROGRAM, SHELL, NODE].some((each) => each.test(before)) ||
      word.endsWith('.sh') ||
      JAVASCRIPT.test(word) ||
      OTHER_SCRIPT.test(word);
    if (isRun && isAbsolute(word)) this.#readPath(word, bases);
  }

  #readRunnerFile(path: string, bases: readonly string[]): void {
    if (this.#seen.has(`run ${path}`) || !isFile(path)) return;
    this.#seen.add(`run ${path}`);
    this.readCommands(headOf(path, LIMITS.bytes).replaceAll('\t@', '\t'), bases);
  }

  #readPath(path: string, bases: readonly string[] = []): void {
    if (this.#seen.has(path) || this.#seen.size >= LIMITS.words || this.#files >= LIMITS.files) return;
    this.#seen.add(path);
    if (/^\/(?:dev|proc|sys)(?:\/|$)/.test(path)) return;
    if (isFile(path)) this.#readScript(path, bases);
    else if (isFile(join(path, 'package.json'))) this.#readPackage(path);
  }

  #readScript(path: string, bases: readonly string[]): void {
    const interpreter = /^#!.*/.exec(headOf(path, 256))?.[0].split(/[\s/]+/) ?? [];
    const isNode = interpreter.some((word) => NODE.test(word));
    const isShell = path.endsWith('.sh') || interpreter.some((word) => SHELL.test(word));
    if (!isNode && !isShell && !JAVASCRIPT.test(path) && !OTHER_SCRIPT.test(path)) return;
    this.#files++;
    const text = headOf(path, LIMITS.bytes);
    this.runsNode ||= isNode || (OTHER_SCRIPT.test(path) && STARTS_NODE.test(text));
    if (isShell) this.readCommands(text, [...new Set([...bases, dirname(path)])]);
    else this.texts.push(text);
  }

  /** A package's scripts matter only to a command that runs them, so they do not make a program one of Node.js. */
  #readPackage(directory: string): void {
    this.#files++;
    const { runsNode } = this;
    const commands = attempt(() => {
      const { main, scripts } = JSON.parse(headOf(join(directory, 'package.json'), LIMITS.bytes));
      return [main, ...Object.values(scripts ?? {})].join('\n');
    });
    this.readCommands(commands ?? '', [directory]);
    this.runsNode = runsNode;
  }
}

export function traitsOf(program: Program): ProgramTraits {
  const survey = new Survey(program);
  survey.readCommands(program.words.join(' '), [program.cwd]);
  const names = (pattern: RegExp): boolean => survey.texts.some((text) => pattern.test(text));
  return {
    runsNode: survey.runsNode,
    reopensOutput: names(OUTPUT_PATH) || Object.values(program.env).some((value) => OUTPUT_PATH.test(value)),
    handlesNodeOptions: names(NODE_OPTIONS) || NODE_OPTIONS.test(program.env.NODE_OPTIONS ?? ''),
  };
}

const isFile = (path: string): boolean => attempt(() => statSync(path, { throwIfNoEntry: false })?.isFile()) === true;

/** Returns an empty text for a file that cannot be read. */
function headOf(path: string, bytesMax: number): string {
  const descriptor = attempt(() => guardedFs.openSync(path, 'r'));
  if (descriptor === undefined) return '';
  const head = Buffer.allocUnsafe(bytesMax);
  const length = attempt(() => readSync(descriptor, head)) ?? 0;
  closeSync(descriptor);
  return head.toString('utf8', 0, length);
}
