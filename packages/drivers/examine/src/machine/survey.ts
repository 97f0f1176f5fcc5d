// What the checks of the machine learn of one service from /proc: the paths that it uses, and the sockets that it holds. They need no
// declaration, so one look without an agent finds the same.
import { dirname, resolve } from 'node:path';
import type { Millis } from '@reknit/base';
import type { ProbeSpec } from '@reknit/diagnosis';
import {
  entryOf,
  hasOwnNamespace,
  isKernelPath,
  type Mount,
  onMountOf,
  readLink,
  readMounts,
  readSlowProcFile,
  readText,
  within,
} from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { CONFIG_FILE, SCRIPT_FILE } from '../declared.js';
import { type Descriptor, descriptorsOf, isWritable } from '../descriptors.js';
import { processNamesOf } from '../program-kind.js';
import type { OwnNetwork } from '../subject-view.js';

/** The workers of a server are all alike, and a start script has its program among its first children. */
const PROCESSES = { described: 3, listed: 12 };
const PATHS_MAX = 128;
const FILES_MAX = 4;
const FILE_BYTES_MAX: number = 256 * 1024;
/** Reading a command line waits for the process while that is stuck on a page of a dead mount. */
const READ_MS: Millis = 1000;
const TICK_MS: Millis = 10;
/** Every process has these, whether it goes there or not. */
const OF_SESSION = /^(?:HOME|OLDPWD|PWD|SHELL|MAIL|_|\w*PATH|XDG_\w+)=/;

export interface MachineService {
  readonly subject: string;
  readonly component: string;
  /** It changes with each start. */
  readonly run: number;
  readonly unit?: string | undefined;
  readonly isContainer: boolean;
  readonly probes: readonly ProbeSpec[];
  /** Its living processes, the leader first. */
  pids(): readonly number[];
  /** Returns undefined unless it is a container with a network of its own. */
  network(): Pick<OwnNetwork, 'addresses' | 'published'> | undefined;
}

export interface Survey {
  readonly pids: readonly number[];
  readonly names: readonly string[];
  readonly ageMs: Millis;
  /** The words of its command lines. They may hold secrets. */
  readonly words: readonly string[];
  readonly cwd: string;
  /** The files that it writes, and the paths in its command, its variables, its script and its settings. */
  readonly paths: readonly string[];
  readonly descriptors: readonly Descriptor[];
  /** It is present if its mounts are not those of this process. */
  readonly mounts: readonly Mount[] | undefined;
}

export const readSmallFile = (path: string, mounts: readonly Mount[]): Promise<string | undefined> =>
  onMountOf(path, mounts, async (at) =>
    (await fs.promises.stat(at)).size > FILE_BYTES_MAX ? '' : fs.promises.readFile(at, 'utf8'),
  );

const listIn = async (pid: number, name: string): Promise<readonly string[]> =>
  ((await within(READ_MS, readSlowProcFile(pid, name))) ?? '').split('\0');

const pathsIn = (text: string): readonly string[] => text.match(/(?<![\w./:*)\]}])\/[\w.@+-][\w./@+-]{0,300}/g) ?? [];

/** Returns undefined if it has no process. @param own the mounts of this process */
export async function survey(service: MachineService, own: readonly Mount[]): Promise<Survey | undefined> {
  const pids = service.pids();
  const leader = pids[0] === undefined ? undefined : entryOf(pids[0]);
  if (leader === undefined) return undefined;
  const ageMs = 1000 * Number.parseFloat(readText('/proc/uptime')) - TICK_MS * leader.startTime;
  const mounts = hasOwnNamespace(leader.pid, 'mnt') ? readMounts(leader.pid) : undefined;
  const cwd = readLink(`/proc/${leader.pid}/cwd`) || '/';
  const descriptors = descriptorsOf(pids.slice(0, PROCESSES.listed));
  const files = descriptors.filter(({ target }) => target.startsWith('/') && !isKernelPath(target));
  const written = [...Map.groupBy(files, ({ target }) => dirname(target))]
    .slice(0, PATHS_MAX)
    .flatMap(([directory, inIt]) => (inIt.slice(0, FILES_MAX).some(isWritable) ? directory : []));
  const lines = await Promise.all(pids.slice(0, PROCESSES.described).map((pid) => listIn(pid, 'cmdline')));
  const words = lines.flat().flatMap((word) => word.split(/[\s=]+/));
  const variables = (await listIn(leader.pid, 'environ')).filter((each) => !OF_SESSION.test(each));
  const given = words.filter((word) => /^[\w./@-]+\.\w+$/.test(word)).map((word) => resolve(cwd, word));
  const readable = [...new Set(given.filter((path) => CONFIG_FILE.test(path) || SCRIPT_FILE.test(path)))].slice(0, FILES_MAX);
  const texts = await Promise.all(readable.map((path) => readSmallFile(path, mounts ?? own)));
  const named = [words.join(' '), variables.join(' '), ...texts.map((text) => text?.replace(/^\s*#.*/gm, '') ?? '')].flatMap(
    pathsIn,
  );
  const paths = [...new Set([...written, ...given, ...named])].filter((path) => !isKernelPath(path)).slice(0, PATHS_MAX);
  return { pids, names: processNamesOf(pids), ageMs, words, cwd, paths, descriptors, mounts };
}
