// What git knows of the checkout in the current directory.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { refuse } from './command-line.mjs';

function git(...words) {
  const { status, stdout, stderr } = spawnSync('git', words, { encoding: 'utf8', maxBuffer: 1024 ** 3 });
  return status === 0 ? stdout : refuse(stderr?.split('\n')[0] ?? 'git is not installed.');
}

const pathsOf = (command, ...words) =>
  git(command, '-z', ...words)
    .split('\0')
    .filter(Boolean);

/** The files that are committed, or would be by `git add`. @param named files or folders, each of which must match */
export const listFiles = (named = []) => [
  ...new Set(pathsOf('ls-files', '--cached', '--others', '--exclude-standard', '--error-unmatch', '--', ...named)),
];

export const readTree = () => ({ files: listFiles().filter(existsSync).sort(), read: (path) => readFileSync(path, 'utf8') });

export const headCommit = () => git('rev-parse', '--short', 'HEAD').trim();

export const countCommits = () => Number(git('rev-list', '--count', '--first-parent', 'HEAD'));

/** The files that the last commits have changed, the newest first. */
export const changedByLast = (commits) => pathsOf('log', `-${commits}`, '--format=', '--name-only', '--no-renames');

/** The files that differ from the point where this branch left a commit, and new ones. */
export const changedSince = (commit) => [
  ...pathsOf('diff', '--name-only', '--no-renames', '--merge-base', commit, '--'),
  ...pathsOf('ls-files', '--others', '--exclude-standard'),
];
