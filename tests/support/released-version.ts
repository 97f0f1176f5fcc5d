// A release of Reknit: its sources from the history of this checkout, built once with the dependencies of its own lock file.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withLock } from '../../packages/cli/bin/build-if-stale.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const BUILDS = join(ROOT, 'tmp', 'releases');

export const launcherIn = (checkout: string): string => join(checkout, 'packages/cli/bin/reknit.mjs');

/** Returns the folder of the built release. */
export function buildRelease(commit: string): string {
  const home = join(BUILDS, commit);
  // Test files run side by side, and more than one of them needs it.
  withLock(BUILDS, () => existsSync(home) || unpack(commit, home));
  // The launcher builds what is not built, under a lock of its own.
  execFileSync(process.execPath, [launcherIn(home), '--version'], { stdio: ['ignore', 'ignore', 'inherit'] });
  return home;
}

/** Returns undefined, and prints why, if the history of this checkout does not have the commit. */
export function releasedLauncher(commit: string): string | undefined {
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT });
  if (status === 0) return launcherIn(buildRelease(commit));
  console.warn(`not tried beside version ${commit}: this checkout has no history that goes back so far (a shallow clone?)`);
  return undefined;
}

function unpack(commit: string, home: string): void {
  const unfinished = `${home}.${process.pid}`;
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  const archive = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 1024 ** 3 });
  execFileSync('tar', ['-x', '-C', unfinished], { input: archive });
  execFileSync('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'], {
    cwd: unfinished,
    stdio: 'pipe',
  });
  // Its types were checked when it was released, and the check takes most of the time of a build.
  const settings = join(unfinished, 'tsconfig.base.json');
  writeFileSync(settings, readFileSync(settings, 'utf8').replace('"strict": true', '"strict": true, "noCheck": true'));
  renameSync(unfinished, home);
}
