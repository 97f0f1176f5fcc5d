// Builds the standalone tarballs that the machine installs.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { registryEnvironment } from '../support/environment.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const run = (cwd: string, program: string, ...words: readonly string[]): void =>
  void execFileSync(program, words, { cwd, env: registryEnvironment(), stdio: ['ignore', 'ignore', 'inherit'] });

export function buildTarball(sources: string, tarball: string): string {
  run(sources, process.execPath, 'scripts/build-tarball.mjs', tarball);
  return tarball;
}

/** A release is built by its own script, with the dependencies of its own lock file. The result is kept in tmp/. */
export function releasedTarball(commit: string): string {
  const tarball = join(ROOT, 'tmp', `reknit-${commit}.tar.gz`);
  if (existsSync(tarball)) return tarball;
  const sources = `${tarball}.unfinished`;
  rmSync(sources, { recursive: true, force: true });
  mkdirSync(sources, { recursive: true });
  run(ROOT, 'git', 'archive', '-o', join(sources, 'sources.tar'), commit);
  run(sources, 'tar', '-xf', 'sources.tar');
  run(sources, 'npm', 'ci', '--ignore-scripts', '--prefer-offline');
  renameSync(buildTarball(sources, join(sources, 'built.tar.gz')), tarball);
  rmSync(sources, { recursive: true });
  return tarball;
}
