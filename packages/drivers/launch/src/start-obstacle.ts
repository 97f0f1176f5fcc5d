// Finds out, without starting anything, why an instance could not be started on this machine now. It reports only what is certain,
// because nothing that runs is stopped while it reports something.

import { accessSync, closeSync, constants, readSync, type Stats, statSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import { attempt, messageOf } from '@reknit/base';
import { guardedFs } from '@reknit/linux/guarded-fs';
import type { SpawnOptions } from '@reknit/runtime';
import type { ProcessInstance } from './instantiate.js';
import { prepareLaunch } from './launch.js';

export interface MissingProgram {
  readonly cause: string;
  readonly cure: string;
  /** The same in the words of the system. The diagnosis reads those, and not Reknit's own. */
  readonly systemError: string;
}

export interface StartObstacle {
  readonly text: string;
  readonly systemError?: string | undefined;
}

type Program = Pick<ProcessInstance, 'command' | 'cwd' | 'env'> & Pick<SpawnOptions, 'ids'>;

/** The kernel reads this much of a script to find its interpreter. */
const SHEBANG_BYTES_MAX = 256;

/** Checks the working directory, the user, the env files and the program. */
export function startObstacle(instance: ProcessInstance): StartObstacle | undefined {
  const { cwd, command, hooks } = instance;
  if (statOf(cwd)?.isDirectory() !== true)
    return {
      text: `its working directory ${cwd} is not there`,
      systemError: `ENOENT: no such file or directory, chdir '${cwd}'`,
    };
  // The hook may be what writes the env files, or builds the program.
  const isPrepared = hooks?.['before-start'] !== undefined;
  try {
    const { options } = prepareLaunch(instance, isPrepared ? 'if present' : 'required');
    const missing = isPrepared ? undefined : findMissingProgram({ command, ...options });
    return missing && { text: `${missing.cause}; ${missing.cure}`, systemError: missing.systemError };
  } catch (error) {
    return { text: messageOf(error), systemError: systemErrorIn(error) };
  }
}

const systemErrorIn = (error: unknown): string | undefined =>
  error instanceof Error ? ('syscall' in error ? error.message : systemErrorIn(error.cause)) : undefined;

/** Looks for the program as the kernel will. */
export function findMissingProgram({ command, cwd, env, ids }: Program): MissingProgram | undefined {
  const path = env.PATH ?? process.env.PATH;
  const isPath = command.includes('/');
  // Without a PATH, the system searches a default one.
  if (path === undefined && !isPath) return undefined;
  const names = isPath ? [command] : (path ?? '').split(delimiter).map((place) => join(place, command));
  const problems = names.filter((name) => statOf(resolve(cwd, name))?.isFile()).map((name) => whyNotRunnable(name, cwd, ids));
  if (problems.length > 0) return problems.includes(undefined) ? undefined : problems[0];
  return {
    cause: isPath ? `there is no program ${resolve(cwd, command)}` : `there is no program "${command}" in PATH`,
    cure: cureOfMissing(command, cwd),
    systemError: `exec: "${isPath ? resolve(cwd, command) : command}": executable file not found`,
  };
}

function cureOfMissing(command: string, cwd: string): string {
  if (/^[A-Za-z_]\w*=/.test(command)) return 'only a shell sets a variable in this way, so put  env  before it';
  if (/\s/.test(command)) return 'write the program and its arguments as separate words';
  const file = resolve(cwd, command);
  if (statOf(file)?.isFile() !== true) return 'check its spelling, or give its path';
  return isExecutable(file)
    ? `write  ./${command}  for the file in its working directory`
    : 'put the interpreter before that file, such as node or python3';
}

const isExecutable = (file: string): boolean => attempt(() => accessSync(file, constants.X_OK) ?? true) === true;

function whyNotRunnable(name: string, cwd: string, ids: SpawnOptions['ids']): MissingProgram | undefined {
  const file = resolve(cwd, name);
  const systemError = `EACCES: permission denied, cannot execute '${file}'`;
  if (!isExecutable(file))
    return {
      cause: `${file} is not executable`,
      cure: `run  chmod +x ${file}  or put its interpreter in the command`,
      systemError,
    };
  // The working directory is entered before the user changes, so only an absolute name needs the directories above it.
  const closed = (isAbsolute(name) ? withAncestors(file) : [file]).find((each) => isClosedTo(ids?.uid ?? 0, statOf(each)));
  if (closed !== undefined)
    return {
      cause: `uid ${ids?.uid} may not execute ${file}`,
      cure: `change the owner or the permissions of ${closed}`,
      systemError,
    };
  const interpreter = attempt(() => interpreterOf(file));
  if (interpreter === undefined || statOf(resolve(cwd, interpreter)) !== undefined) return undefined;
  return {
    cause: `the interpreter ${JSON.stringify(interpreter)} of ${file} is not there`,
    cure: interpreter.endsWith('\r')
      ? 'the file has Windows line ends (CRLF), so convert them to LF'
      : 'install it, or correct the first line',
    systemError: `${file}: ${JSON.stringify(interpreter).slice(1, -1)}: bad interpreter`,
  };
}

/** A bit for the group may stand for an access control list, so only a file without one is certain to be closed. */
export const isClosedTo = (uid: number, stats: Stats | undefined): boolean =>
  uid !== 0 && stats !== undefined && (stats.mode & (stats.uid === uid ? 0o100 : 0o011)) === 0;

export const withAncestors = (path: string): readonly string[] => (path === '/' ? [] : [path, ...withAncestors(dirname(path))]);

const interpreterOf = (file: string): string | undefined => /^#![ \t]*([^ \t\n]+)[ \t\n]/.exec(headOf(file))?.[1];

/** @throws if it is no file that can be read */
function headOf(file: string): string {
  const head = Buffer.alloc(SHEBANG_BYTES_MAX);
  const descriptor = guardedFs.openSync(file, 'r');
  try {
    return head.toString('utf8', 0, readSync(descriptor, head));
  } finally {
    closeSync(descriptor);
  }
}

const statOf = (path: string): Stats | undefined => attempt(() => statSync(path));
