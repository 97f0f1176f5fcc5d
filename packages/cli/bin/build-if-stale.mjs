// @ts-check
// Keeps the build of a checkout in step with its sources. The decision compares a digest of every source's path, size
// and modification time with the digest that the last good build left behind: a few milliseconds when nothing changed,
// and unlike "newer than" it also sees deleted files and restored old ones.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { packageFolders } from './package-folders.mjs';

/** This is far above the time of a full build. A launcher that waits longer has found a hung one. */
const WAIT_MS_MAX = 180_000;
const POLL_MS = 50;
/** On Windows a symbolic link needs a privilege. */
const HAS_SYMLINKS = process.platform !== 'win32';

/** @param {string} root */
export const isCheckout = (root) => existsSync(join(root, 'tsconfig.base.json')) && existsSync(join(root, 'packages/base/src'));

/**
 * Whether the packages must be compiled.
 * @param {string} root
 */
export function isStale(root) {
  const unbuilt = packageFolders(root).some((home) => !existsSync(join(root, home, 'dist')));
  return unbuilt || readDigest(root) !== digestSources(root);
}

/**
 * Compiles the checkout at `root` when its sources changed since the last build. Ends the process when that fails.
 * @param {string} root
 */
export function buildIfStale(root) {
  if (!isCheckout(root) || !isStale(root)) return;
  const isBuilt = withLock(join(root, 'dist'), () => {
    if (!isStale(root)) return true;
    process.stderr.write('building…\n');
    return build(root, 'optional');
  });
  if (!isBuilt) process.exit(1);
}

/**
 * Compiles the packages, and builds the sites and the bundles.
 * @param {string} root
 * @param {'required' | 'optional'} bundles without them the modules run, which only start more slowly
 * @returns whether it has succeeded
 */
export function build(root, bundles) {
  const digest = digestSources(root);
  if (!compile(root) || !run([join(root, 'scripts/build-sites.mjs')])) return false;
  const isPacked = run([join(root, 'scripts/pack.mjs')], bundles === 'optional' ? { stdio: 'ignore' } : {});
  if (!isPacked && bundles === 'required') return false;
  writeFileSync(digestPath(root), digest);
  return true;
}

/**
 * The two settings save two fifths of the processor time. Each further checker of a package would infer the same types again, and
 * by default Go collects garbage whenever the heap has doubled. The compiler then takes up to 800 MB.
 * @param {string} root
 * @returns whether it has succeeded
 */
export function compile(root) {
  const tsc = join(createRequire(import.meta.url).resolve('typescript/package.json'), '../bin/tsc');
  return run([tsc, '-b', root, '--checkers', '1'], { env: { GOGC: '400', ...process.env } });
}

/**
 * Standard output is left to the command that waits for the build.
 * @param {string[]} words
 * @param {import('node:child_process').SpawnSyncOptions} [options]
 */
const run = (words, options) => spawnSync(process.execPath, words, { stdio: ['ignore', 2, 2], ...options }).status === 0;

/** @param {string} root */
const digestPath = (root) => join(root, 'dist/.built');

/** @param {string} root */
function readDigest(root) {
  return existsSync(digestPath(root)) ? readFileSync(digestPath(root), 'utf8') : undefined;
}

/** @param {string} root */
export function digestSources(root) {
  const ofPackages = packageFolders(root).flatMap((home) => [
    `${home}/tsconfig.json`,
    `${home}/package.json`,
    ...sourcesIn(root, `${home}/src`),
  ]);
  const lines = ['tsconfig.json', 'tsconfig.base.json', 'package-lock.json', ...ofPackages].map((file) => {
    const stat = statSync(`${root}/${file}`, { throwIfNoEntry: false });
    return `${file} ${stat?.size} ${stat?.mtimeMs}\n`;
  });
  return createHash('sha1').update(lines.sort().join('')).digest('hex');
}

/**
 * Every command in a checkout pays for this, and a recursive `readdirSync` and `join` are slower.
 * @param {string} root
 * @param {string} folder
 * @returns {string[]}
 */
const sourcesIn = (root, folder) =>
  readdirSync(`${root}/${folder}`, { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return sourcesIn(root, path);
    return /\.(tsx?|json|css|html|svg)$/.test(path) ? path : [];
  });

/**
 * Runs `work` while no other launcher runs its own. A lock whose holder is dead is taken over.
 * @template T
 * @param {string} directory
 * @param {() => T} work
 * @returns {T}
 */
export function withLock(directory, work) {
  mkdirSync(directory, { recursive: true });
  const path = join(directory, '.build-lock');
  const deadline = performance.now() + WAIT_MS_MAX;
  while (!tryLock(path)) {
    if (performance.now() > deadline) throw new Error(`another build holds ${path}; remove the file if none is running`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  }
  try {
    return work();
  } finally {
    rmSync(path, { force: true });
  }
}

/**
 * The lock is a symbolic link to the holder's pid, so it is created together with its content. On Windows it is a file.
 * @param {string} path
 */
function tryLock(path) {
  try {
    if (HAS_SYMLINKS) symlinkSync(String(process.pid), path);
    else writeFileSync(path, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if (!isCode(error, 'EEXIST')) throw error;
    const holder = holderOf(path);
    if (holder !== undefined && !isAlive(holder)) removeLockOf(holder, path);
    return false;
  }
}

/**
 * Returns undefined if the lock has just been released, or is not written yet.
 * @param {string} path
 */
function holderOf(path) {
  try {
    return Number(HAS_SYMLINKS ? readlinkSync(path) : readFileSync(path, 'utf8')) || undefined;
  } catch (error) {
    if (isCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/**
 * Several may find the same dead holder, and the slower one must not take away what the faster one has locked since.
 * @param {number} holder
 * @param {string} path
 */
function removeLockOf(holder, path) {
  const aside = `${path}-${process.pid}`;
  try {
    renameSync(path, aside);
  } catch (error) {
    if (isCode(error, 'ENOENT')) return;
    throw error;
  }
  if (holderOf(aside) === holder) rmSync(aside);
  else renameSync(aside, path);
}

/** @param {number} pid */
function isAlive(pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return !isCode(error, 'ESRCH');
  }
}

/**
 * @param {unknown} error
 * @param {string} code
 */
const isCode = (error, code) => error instanceof Error && 'code' in error && error.code === code;
