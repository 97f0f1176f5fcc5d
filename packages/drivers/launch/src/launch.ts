// Resolves the directory, user and environment for an instance and its commands, as they are on this machine right now.

import { existsSync } from 'node:fs';
import { attempt } from '@reknit/base';
import type { Limits } from '@reknit/config';
import { controllersOf, findController, notEnforced, readText, resolveAccount } from '@reknit/linux';
import type { ProcessExit, Processes, ProcessIdentity, SpawnOptions } from '@reknit/runtime';
import { expanding, readEnvFile, type Variables } from './env-file.js';
import type { ProcessInstance } from './instantiate.js';

export interface Launch {
  readonly options: Required<Pick<SpawnOptions, 'cwd' | 'env'>> & Pick<SpawnOptions, 'ids'>;
  /** The variables from the env files. */
  readonly fromFiles: Variables;
}

/**
 * @param envFiles `if present` is for the hook that runs before a start, which may be what writes them
 * @throws with cause and cure, when the user or an env file is not usable
 */
export function prepareLaunch(instance: ProcessInstance, envFiles: 'required' | 'if present' = 'required'): Launch {
  const { ids, env } = resolveAccount(instance);
  const paths = (instance.envFiles ?? []).filter((path) => envFiles === 'required' || existsSync(path));
  const convert = conversionOf(instance);
  const fromFiles = Object.fromEntries(paths.flatMap((path) => Object.entries(readEnvFile(path, convert))));
  return {
    options: { cwd: instance.cwd, env: { ...env, ...fromFiles, ...instance.env }, ...(ids === undefined ? {} : { ids }) },
    fromFiles,
  };
}

/** Returns why its user or its env files would keep it from starting on this machine now. */
export function launchObstacle(instance: ProcessInstance): string | undefined {
  try {
    prepareLaunch(instance, instance.hooks?.['before-start'] === undefined ? 'required' : 'if present');
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Works like `Processes.spawn`, but an error names the user. */
export function spawnAs(processes: Processes, options: SpawnOptions, onExit: (exit: ProcessExit) => void): ProcessIdentity {
  try {
    return processes.spawn(options, onExit);
  } catch (cause) {
    if (options.ids === undefined) throw cause;
    const { message, code, syscall } = cause as NodeJS.ErrnoException;
    const who = `uid ${options.ids.uid} and gid ${options.ids.gid}`;
    if (syscall !== 'spawn' || (code !== 'EPERM' && code !== 'EINVAL')) throw new Error(`${message} (as ${who})`, { cause });
    const cure = 'give the agent CAP_SETUID and CAP_SETGID and map these ids in its container, or remove  user:  and  group:';
    throw new Error(`the kernel refuses to switch to ${who} (${code}): ${cure}`, { cause });
  }
}

/** Each name and value in those of its env files that can be read now. */
export function envFileEntries(instance: EnvSources): readonly (readonly [string, string])[] {
  const convert = conversionOf(instance);
  // A file that cannot be expanded still holds secrets.
  const read = (path: string): Variables => attempt(() => readEnvFile(path, convert)) ?? attempt(() => readEnvFile(path)) ?? {};
  return (instance.envFiles ?? []).flatMap((path) => Object.entries(read(path)));
}

type EnvSources = Pick<ProcessInstance, 'envFiles' | 'expandEnv'> & { readonly env?: Variables };

const conversionOf = ({ expandEnv, env = {} }: EnvSources): ReturnType<typeof expanding> | undefined =>
  expandEnv === true ? expanding(env) : undefined;

/** One sentence for each limit that this process could not enforce. Changes nothing. */
export function limitWarnings(limits: Limits = {}): readonly string[] {
  const ofCgroups = controllersOf(limits).map((controller) => {
    const found = findController(controller);
    return 'obstacle' in found ? notEnforced(controller, found.obstacle) : undefined;
  });
  return [...ofCgroups, fileLimitWarning(limits.files)].filter((warning) => warning !== undefined);
}

// The limit on open files. Node.js cannot set it for a child, so a small program sets it and then becomes the child.

/** This is preferred to a shell, which drops variables with names such as `discovery.type`. */
const PRLIMIT = '/usr/bin/prlimit';

/** A child cannot get more than the hard limit of this process. */
const filesMax = (): number =>
  Number(/^Max open files +\S+ +(\d+)/m.exec(readText('/proc/self/limits'))?.[1] ?? Number.POSITIVE_INFINITY);

/** Returns undefined if the limit can be set as declared. */
export function fileLimitWarning(files: number | undefined): string | undefined {
  if (files === undefined || files <= filesMax()) return undefined;
  return `limits.files is lowered to the agent's own limit of ${filesMax()}: raise that with  ulimit -n  or LimitNOFILE=`;
}

export function withFileLimit(words: readonly string[], files: number | undefined): readonly string[] {
  if (files === undefined) return words;
  const limit = Math.min(files, filesMax());
  if (existsSync(PRLIMIT)) return [PRLIMIT, `--nofile=${limit}:${limit}`, '--', ...words];
  return ['/bin/sh', '-c', `ulimit -n ${limit} && exec "$@"`, 'sh', ...words];
}
