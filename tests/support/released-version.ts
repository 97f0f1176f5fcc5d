// An older version of Reknit, as it was released: its sources from the history of this checkout, built once, beside the dependencies that are
// installed here.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withLock } from '../../packages/cli/bin/build-if-stale.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Its launcher; undefined, and a line that says why, where the history does not go back so far. */
export function releasedLauncher(commit: string): string | undefined {
  const home = join(ROOT, 'tmp', 'released', commit);
  const launcher = join(home, 'packages/cli/bin/reknit.mjs');
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT });
  if (status !== 0) {
    console.warn(`not tried beside version ${commit}: this checkout has no history that goes back so far (a shallow clone?)`);
    return undefined;
  }
  // Test files run side by side, and more than one of them needs it.
  withLock(join(ROOT, 'tmp', 'released'), () => existsSync(launcher) || unpack(commit, home));
  // The launcher builds what is not built, under a lock of its own.
  execFileSync(process.execPath, [launcher, '--version'], { stdio: ['ignore', 'ignore', 'inherit'] });
  return launcher;
}

function unpack(commit: string, home: string): void {
  const unfinished = `${home}.${process.pid}`;
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  const archive = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 1024 ** 3 });
  execFileSync('tar', ['-x', '-C', unfinished], { input: archive });
  linkDependencies(unfinished);
  // It was checked against the types of its own libraries, which have changed since.
  const settings = join(unfinished, 'tsconfig.base.json');
  writeFileSync(settings, readFileSync(settings, 'utf8').replace('"strict": true', '"strict": true, "noCheck": true'));
  renameSync(unfinished, home);
}

/** Its own packages are its own. All others are the ones installed here, where lmdb 3 has another name. */
function linkDependencies(home: string): void {
  const installed = join(ROOT, 'node_modules');
  const modules = join(home, 'node_modules');
  mkdirSync(join(modules, '@reknit'), { recursive: true });
  for (const name of readdirSync(installed))
    if (!['@reknit', 'reknit', '.bin', 'lmdb'].includes(name)) symlinkSync(join(installed, name), join(modules, name));
  const hasLmdb3 = /"lmdb": "\^?3\./.test(readFileSync(join(home, 'packages/mvcc/package.json'), 'utf8'));
  symlinkSync(join(installed, hasLmdb3 ? 'lmdb-3' : 'lmdb'), join(modules, 'lmdb'));
  for (const name of readdirSync(join(home, 'packages')))
    if (name !== 'cli') symlinkSync(join('../../packages', name), join(modules, '@reknit', name));
  symlinkSync('../packages/cli', join(modules, 'reknit'));
}
