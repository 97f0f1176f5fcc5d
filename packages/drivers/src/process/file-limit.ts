// The limit on open files. Node.js cannot set it for a child, so a small program sets it and then becomes the child.
import { existsSync } from 'node:fs';
import { readText } from './proc-table.js';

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
