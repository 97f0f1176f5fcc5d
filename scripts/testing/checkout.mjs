// What git knows of the checkout in the current directory.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const git = (...words) => execFileSync('git', words, { encoding: 'utf8', maxBuffer: 1024 ** 3 });
const pathsOf = (command, ...words) =>
  git(command, '-z', ...words)
    .split('\0')
    .filter(Boolean);

/** The changes of so many commits count as recent. It is about the number that is pushed at once. */
const RECENT_COMMITS = 50;

/** The files that are committed, or would be by `git add`. */
export const listFiles = () =>
  [...new Set(pathsOf('ls-files', '--cached', '--others', '--exclude-standard'))].filter(existsSync).sort();

/** A commit's number is one more than that of its first parent. */
export const numberOf = (commit) => Number(git('rev-list', '--count', '--first-parent', commit));

export const changedUpTo = (commit) => pathsOf('log', `-${RECENT_COMMITS}`, '--format=', '--name-only', '--no-renames', commit);

export const uncommitted = () => [
  ...pathsOf('diff', '--name-only', 'HEAD'),
  ...pathsOf('ls-files', '--others', '--exclude-standard'),
];
