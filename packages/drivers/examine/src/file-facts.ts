// Collects facts on paths and disks. A path from a log is only resolved and `stat`ed. The only files that are opened are pid
// files, and those are found by listing the program's own directories.
import { execFile } from 'node:child_process';
import type { Stats } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import {
  type CauseFacts,
  type Denial,
  type DiskFacts,
  isFull,
  type LoggedError,
  type PathFacts,
  pathsIn,
  says,
  staleLockFile,
} from '@reknit/diagnosis/causes';
import { withAncestors } from '@reknit/launch';
import {
  entryOf,
  isBelow,
  isInGroup,
  isKernelPath,
  type Mount,
  measure,
  mountOf,
  onMountOf,
  reach,
  withPinned,
} from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { declaredPaths } from './declared.js';
import { boundAs, type FileLock, lockOn, otherProcess, readLocks, searchDescriptors } from './descriptors.js';
import { largestOn } from './disk-usage.js';
import type { Habits } from './habits.js';
import type { Run } from './recorder.js';
import { outputOf, type SubjectView } from './subject-view.js';

const PATHS_MAX = 10;
const FILES_MAX = 40;
/** This is longer than an examination, so a check that is merely late leaves the path unexamined instead of denied. */
const ACCESS_MS_MAX = 5000;
const DEPTH_MAX = 24;
/** A larger directory holds data, and listing it would take long. */
const DIRECTORY_BYTES_MAX: number = 64 * 1024;
const PID_FILE_BYTES_MAX = 256;
const LOCK_FILE = /\.(?:pid|lock|lck)$|^lock$/i;
const LOCK_DIRECTORIES = ['.', 'run', 'var', 'tmp', 'tmp/pids', 'data'];
const SETTINGS_FILE = /\.(?:conf|cfg|cnf|ini|toml|ya?ml|properties|env)$|(?:config|settings)[\w.-]{0,40}\.json$/;
const DEPLOYED_FILE = /\.(?:conf|cfg|cnf|ini|toml|ya?ml|json|properties|xml|env|[cm]?js|ts|py|rb|php|pl|sh|jar|class)$/;

export interface FileScope {
  readonly view: SubjectView;
  readonly habits: Habits;
  readonly mounts: readonly Mount[];
  readonly user: { readonly uid: number; readonly gid?: number | undefined };
  /** False for a file in its folder that is another program's. */
  readonly uses: (path: string) => boolean;
  /** The mounts that were nearly full before its failure. */
  readonly fullWhileWell: readonly string[];
  /** Data change all the time, so their changes count only if it cannot parse something at its start. */
  readonly suspectsData: boolean;
  /** How far the times of files are ahead of stamps. */
  readonly skewMs: number;
}

const statOf = (path: string, { mounts }: FileScope): Promise<Stats | undefined> => onMountOf(path, mounts, fs.promises.stat);

async function filesIn(directory: string, pattern: RegExp, { mounts }: FileScope): Promise<readonly string[]> {
  const names = await onMountOf(directory, mounts, async (at) =>
    (await fs.promises.stat(at)).size > DIRECTORY_BYTES_MAX ? [] : fs.promises.readdir(at),
  );
  return (names ?? [])
    .filter((name) => pattern.test(name))
    .slice(0, FILES_MAX)
    .map((name) => join(directory, name));
}

export async function collectPaths(errors: readonly LoggedError[], scope: FileScope): Promise<readonly PathFacts[]> {
  const lockFiles = errors.some((error) => says(error, staleLockFile.clue!))
    ? await findLockFiles(scope)
    : new Map<string, number>();
  const opened = lockFiles.size > 0 || errors.some((error) => says(error, /locked/)) ? scope.habits.written.slice(-4) : [];
  const named = [...new Set(errors.flatMap(pathsIn))].slice(0, PATHS_MAX);
  const locks = named.length + lockFiles.size + opened.length === 0 ? [] : await readLocks();
  const ownPaths = scope.habits.ownPaths(scope.view);
  const { cwd } = scope.view.managed.instance;
  const facts: PathFacts[] = [];
  for (const name of new Set([...named, ...lockFiles.keys(), ...opened])) {
    const path = resolve(scope.view.pids().length > 0 ? (scope.habits.realCwd ?? cwd) : cwd, name);
    const found = isKernelPath(path) ? undefined : await onMountOf(path, scope.mounts, () => walk(path, scope.mounts));
    if (found === undefined) continue;
    facts.push({
      named: name,
      path,
      exists: found.exists,
      isOwn: ownPaths.some((own) => isBelow(path, own)),
      mount: mountOf(found.realPath, scope.mounts).path,
      ...(await denialIn(found, name, scope)),
      ...(await useOf(found, lockFiles.get(path) || undefined, locks, scope)),
    });
  }
  return facts;
}

/** @param named the pid that the file names */
async function useOf(
  { entries, exists, realPath }: Walked,
  named: number | undefined,
  locks: readonly FileLock[],
  scope: FileScope,
): Promise<Partial<PathFacts>> {
  if (!exists) return {};
  const { stats } = entries.at(-1)!;
  const locker = lockOn({ ...stats, path: realPath }, locks);
  // A container numbers its processes by itself.
  const pid = scope.view.owned?.network === undefined ? named : undefined;
  const holder = locker !== undefined && locker.pid > 0 ? locker.pid : pid && entryOf(pid)?.pid;
  return {
    holder: holder === undefined || scope.view.pids().includes(holder) ? undefined : otherProcess(holder),
    isInUse: locker !== undefined || (stats.isSocket() && (await mayBeBound(basename(realPath), stats, scope))),
    holdsData: stats.isFile() && stats.size > PID_FILE_BYTES_MAX,
    deadPid: pid !== undefined && isUnusedPid(pid) ? pid : undefined,
  };
}

/** A bound socket of the same name counts, unless its path is seen to lead to another file. */
async function mayBeBound(name: string, { dev, ino }: Stats, scope: FileScope): Promise<boolean> {
  for (const path of boundAs(name)) {
    const other = path.startsWith('/') ? await statOf(path, scope) : undefined;
    if (other === undefined || (other.dev === dev && other.ino === ino)) return true;
  }
  return false;
}

/** A restricted /proc hides living processes, so only the kernel's refusal counts. */
function isUnusedPid(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

/** Returns each with the pid in it, or 0. */
async function findLockFiles(scope: FileScope): Promise<ReadonlyMap<string, number>> {
  const { managed } = scope.view;
  const declared = declaredPaths(managed);
  const directories = [...LOCK_DIRECTORIES.map((name) => join(managed.instance.cwd, name)), ...declared];
  const listed =
    managed.instance.cwd === '/' ? [] : await Promise.all(directories.map((each) => filesIn(each, LOCK_FILE, scope)));
  const files = new Map<string, number>();
  for (const path of [...declared.filter((each) => LOCK_FILE.test(basename(each))), ...listed.flat()].slice(0, PATHS_MAX)) {
    const stats = await statOf(path, scope);
    if (!stats?.isFile() || stats.size > PID_FILE_BYTES_MAX) continue;
    const text = await onMountOf(path, scope.mounts, (at) => fs.promises.readFile(at, 'latin1'));
    files.set(path, Number(/^\s*(\d{1,7})(?:\n|$)/.exec(text ?? '')?.[1] ?? 0));
  }
  return files;
}

interface Walked {
  /** The entries from the root down, as far as they can be seen. */
  readonly entries: readonly { readonly path: string; readonly stats: Stats }[];
  /** It is also true if the agent may not look. */
  readonly exists: boolean;
  readonly realPath: string;
}

/** @throws UnsafePath if another user's link leads where that user may not look */
async function walk(path: string, mounts: readonly Mount[]): Promise<Walked> {
  const entries: Walked['entries'][number][] = [];
  let exists = true;
  let hasLink = false;
  for (const each of ['/', ...withAncestors(path).toReversed().slice(0, DEPTH_MAX)]) {
    const at = reach(each, mountOf(each, mounts));
    if (at === undefined) continue;
    try {
      const own = await fs.promises.lstat(at);
      hasLink ||= own.isSymbolicLink();
      entries.push({ path: each, stats: own.isSymbolicLink() ? await fs.promises.stat(at) : own });
    } catch (error) {
      exists = !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
      break;
    }
  }
  const last = entries.at(-1)!.path;
  const mount = mountOf(last, mounts);
  const isResolved = hasLink && mount.source === undefined;
  const realPath = isResolved ? await withPinned(reach(last, mount)!, { to: 'read' }, async (end) => end.realPath) : last;
  return { entries, exists, realPath };
}

const BITS: Readonly<Record<Denial['to'], number>> = { read: 4, write: 2, enter: 1, execute: 1 };

/** Node.js cannot read an access control list, so a process of that user asks the kernel. It opens nothing. */
function isAllowed(path: string, to: Denial['to'], { uid, gid = uid }: FileScope['user']): Promise<boolean> {
  const options = { ...(uid !== process.geteuid?.() && { uid, gid }), cwd: '/', env: {}, timeout: ACCESS_MS_MAX };
  const flag = { read: '-r', write: '-w', enter: '-x', execute: '-x' }[to];
  return new Promise<boolean>((done) => execFile('/usr/bin/test', [flag, path], options, (error) => done(error === null))).catch(
    () => false,
  );
}

async function denialIn(
  { entries, exists }: Walked,
  name: string,
  { user, view, skewMs }: FileScope,
): Promise<Pick<PathFacts, 'denied' | 'isOpenedByList'>> {
  const { cwd, command } = view.managed.instance;
  const last = entries.at(-1)!;
  // The working directory is entered before the user changes.
  const passed = entries.filter(
    ({ path, stats }) => stats.isDirectory() && (name.startsWith('/') || !isBelow(dirname(cwd), path)),
  );
  const uses: readonly Denial['to'][] =
    last.path === resolve(cwd, command) ? ['execute'] : exists && !/[._]log$|\.pid$/.test(name) ? ['read', 'write'] : ['write'];
  const needs = [...passed.map((entry) => ({ ...entry, to: 'enter' as const })), ...uses.map((to) => ({ ...last, to }))];
  // Replacing or removing a file writes to its directory.
  if (exists && last.stats.isFile() && last.stats.uid === user.uid && entries.length > 1)
    needs.push({ ...entries.at(-2)!, to: 'write' });
  const closed = needs.filter(({ stats: { uid, gid, mode }, to }) => {
    if (user.uid === 0) return to === 'execute' && (mode & 0o111) === 0;
    const shift = uid === user.uid ? 6 : gid === user.gid || (gid !== 0 && isInGroup(user.uid, gid)) ? 3 : 0;
    return ((mode >> shift) & BITS[to]) === 0;
  });
  for (const { path, to, stats } of closed) {
    // With such a list, the group's bits are the most that any entry grants.
    if (stats.uid !== user.uid && ((stats.mode >> 3) & BITS[to]) !== 0 && (await isAllowed(path, to, user))) continue;
    const denied = {
      path,
      to,
      user: user.uid,
      owner: stats.uid,
      mode: (stats.mode & 0o7777).toString(8).padStart(4, '0'),
      changedAt: stats.ctimeMs - skewMs,
    };
    return { denied };
  }
  return closed.length > 0 ? { isOpenedByList: true } : {};
}

/** @param mentioned the mounts that its errors, its script or its settings name */
export async function collectDisks(mentioned: readonly string[], scope: FileScope): Promise<readonly DiskFacts[]> {
  const { habits, view, mounts } = scope;
  const own = habits.ownMounts(view, mounts);
  const named = [...mentioned, tmpdir()].map((path) => mountOf(path, mounts));
  const present = [...new Set([...own, ...named])].map(async (mount): Promise<DiskFacts> => {
    const usage = await measure(mount);
    const state = mount.lane.stuckOn === mount.path ? 'unresponsive' : mount.isReadOnly ? 'read-only' : 'writable';
    const disk: DiskFacts = {
      mount: mount.path,
      use: own.includes(mount) ? 'own' : 'named',
      state,
      ...usage,
      wasFull: scope.fullWhileWell.includes(mount.path),
      isWritten: [...outputOf(view), ...habits.written].some((path) => mountOf(path, mounts) === mount),
    };
    if (!isFull(disk)) return disk;
    const bytesMin = usage.bytes!.limit / 10;
    const [largestOpen, largest] = await Promise.all([
      largestOpenOn(mount, bytesMin, scope),
      largestOn(mount, habits.ownPaths(view), mounts),
    ]);
    return { ...disk, largestOpen, largest: largest && largest.bytes >= bytesMin ? largest : undefined };
  });
  const gone = habits.mounts.filter(({ path }) => !mounts.some((each) => each.path === path));
  return [
    ...(await Promise.all(present)),
    ...gone.map(({ path }): DiskFacts => ({ mount: path, use: 'own', state: 'unmounted' })),
  ];
}

async function largestOpenOn(mount: Mount, bytesMin: number, { mounts, view }: FileScope): Promise<DiskFacts['largestOpen']> {
  const open = await searchDescriptors(
    (target) => target.startsWith('/') && !isKernelPath(target) && mountOf(target, mounts) === mount,
    2000,
  );
  const suspicion = (target: string): number => 2 * Number(target.endsWith(' (deleted)')) + Number(target.includes('log'));
  const suspects = [...new Map(open.map((each) => [each.target, each])).values()].sort(
    (a, b) => suspicion(b.target) - suspicion(a.target),
  );
  const sized = await Promise.all(
    suspects.slice(0, FILES_MAX).map(async ({ pid, number, target }) => {
      const stats = await mount.lane.run(mount.path, () => fs.promises.stat(`/proc/${pid}/fd/${number}`));
      return { path: target, bytes: 512 * (stats?.blocks ?? 0), holder: otherProcess(pid), isOwn: view.pids().includes(pid) };
    }),
  );
  return sized.filter(({ bytes }) => bytes >= bytesMin).sort((a, b) => b.bytes - a.bytes)[0];
}

/** Returns its code and configuration files that were written after this stamp, except those that it writes itself. */
export async function collectChanges(
  since: number,
  paths: readonly PathFacts[],
  scope: FileScope,
): Promise<CauseFacts['changes']> {
  const { managed } = scope.view;
  const { cwd, command, envFiles = [] } = managed.instance;
  const directories = ['.', 'config', ...(scope.suspectsData ? ['data', 'state', 'var', 'db', 'cache'] : [])];
  // A database runs in the folder of the deployment, whose files are those of the other programs.
  const searched = managed.component.replication === undefined ? directories : [];
  const beside = await Promise.all(searched.map((directory) => filesIn(join(cwd, directory), DEPLOYED_FILE, scope)));
  const guessed = [
    ...declaredPaths(managed),
    ...paths.flatMap(({ path, isOwn }) => (isOwn ? [path] : [])),
    ...beside.flat().filter(scope.uses),
  ].filter((path) => DEPLOYED_FILE.test(path) && !scope.habits.written.includes(path) && !basename(path).startsWith('reknit.'));
  const files = [...new Set([...managed.component.config, ...envFiles, resolve(cwd, command), ...guessed])].slice(0, FILES_MAX);
  const written = files.map(async (what) => {
    const stats = await statOf(what, scope);
    return { what, at: stats?.isFile() ? stats.mtimeMs - scope.skewMs : 0 };
  });
  return (await Promise.all(written)).filter(({ at }) => at > since).sort((a, b) => b.at - a.at);
}

/** A file that was moved into place keeps its old modification time, so the time of the inode's last change counts. */
export async function hasNewSettings({ startedAt, readyAt, well }: Run, scope: FileScope): Promise<boolean> {
  const { managed } = scope.view;
  const { cwd, envFiles = [] } = managed.instance;
  const named = [...declaredPaths(managed), ...[join(cwd, '.env')].filter(scope.uses)].filter(
    (path) => SETTINGS_FILE.test(path) && !scope.habits.written.includes(path),
  );
  const files = [...new Set([...managed.component.config, ...envFiles, ...named])].slice(0, FILES_MAX);
  const found = await Promise.all(files.map((path) => statOf(path, scope)));
  const changedAfter = (since: number): readonly string[] =>
    files.filter((_, at) => found[at]?.isFile() && found[at].ctimeMs - scope.skewMs > since);
  const changed = changedAfter(startedAt);
  if (readyAt !== undefined) scope.habits.generated = changed.filter((path) => !changedAfter(readyAt).includes(path));
  // A proxy is reloaded and not restarted, so settings with which it has been well are not new.
  const untried = scope.habits.kind === 'proxy' && well !== undefined ? changedAfter(well.to) : changed;
  return untried.some((path) => !scope.habits.generated.includes(path));
}

/** The kernel refuses such a file, and the C library then hands it to a shell, whose syntax error says nothing of the reason. */
export async function isForOtherProcessor(program: string, mounts: readonly Mount[]): Promise<boolean> {
  const machineOf = (path: string): Promise<number | undefined> =>
    onMountOf(path, mounts, async (at) => {
      const file = await fs.promises.open(at);
      const { buffer } = await file.read(Buffer.alloc(20), 0, 20, 0).finally(() => file.close());
      return buffer.toString('latin1', 1, 4) === 'ELF' ? buffer.readUInt16LE(18) : undefined;
    });
  const [theirs, ours] = await Promise.all([program, process.execPath].map(machineOf));
  return theirs !== undefined && ours !== undefined && theirs !== ours;
}
