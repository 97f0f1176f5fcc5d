// Finds the files of this host in which processes keep data: those that they have open or mapped for writing, apart from logs, locks,
// caches and temporary files.
import { statSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { entryOf, isBelow, isKernelPath, mountOf, readLink, readMounts, readSlowProcFile } from '@reknit/linux';
import type { OpenFiles } from '@reknit/model';
import { type Descriptor, descriptorsOf, isWritable } from './descriptors.js';

/** Reading a memory map takes up to a millisecond, and the further processes of a program are workers like the first ones. */
const MAPS_MAX = 8;
/** These are enough to recognise the data, and fit into a page. */
const PATHS_MAX = 3;
const PATH_CHARACTERS_MAX = 200;

/** Other hosts can mount these too. Any other FUSE file system, and a folder of a virtual machine's host, may be local. */
const SHARED_TYPE =
  /^(?:nfs4?|cifs|smb3|ceph|lustre|afs|gfs2|ocfs2|gpfs|beegfs|fuse\.(?:ceph(?:-fuse)?|glusterfs|sshfs|s3fs|gcsfuse|juicefs|rclone|mfs))$/;
const TEMPORARY_ROOT = /^\/(?:var\/)?tmp\//;
const VOLATILE_ROOT = /^\/(?:dev\/shm|(?:var\/)?run(?!\/media\/))\//;
const PASSING_DIRECTORY = /(?:^|\/)(?:logs?|locks?|pids|te?mp|\.?caches?|[\w.]+[-_]cache|__pycache__|hsperfdata_[^/]+)\//i;
const LOG_NAME = /(?:(?:^|[._-])log|\.err|\.out|^std(?:out|err))(?:[._-][\d._T-]+|\.old|\.txt|\.jsonl?)?$/i;
const PASSING_NAME = /(?:^|[._-])(?:lock|lck|pid|cache)$|\.(?:te?mp|swp|pyc)$/i;
/** Kafka, LevelDB and others number the segments of their data, and call them logs. */
const SEGMENT_NAME = /(?:^|[._-])0\d{5,}\.log$|^(?:WiredTigerLog|log|aria_log)\.0\d{5,}$/;

interface FileOwner {
  readonly pids: readonly number[];
  /** The directories and files that its declaration names. */
  readonly declared: readonly string[];
  readonly logFile?: string | undefined;
}

/** Judges by the path alone. @param cwd where a program lives says nothing about its files, even if that is below /tmp */
export function holdsData(path: string, cwd: string, declared: readonly string[]): boolean {
  if (!path.startsWith('/') || isKernelPath(path) || path.endsWith(' (deleted)') || VOLATILE_ROOT.test(path)) return false;
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (SEGMENT_NAME.test(name)) return true;
  if (LOG_NAME.test(name) || PASSING_NAME.test(name)) return false;
  const isInside = (own: string): boolean => own.length > 1 && !/^\/(?:var(?:\/tmp)?|tmp)$/.test(own) && isBelow(path, own);
  if (isInside(cwd)) return !PASSING_DIRECTORY.test(path.slice(cwd.length));
  return !PASSING_DIRECTORY.test(declared.some(isInside) ? path.replace(TEMPORARY_ROOT, '') : path);
}

export async function readOpenFiles({ pids, declared, logFile }: FileOwner): Promise<OpenFiles> {
  const directories = new Map(pids.map((pid) => [pid, readLink(`/proc/${pid}/cwd`)]));
  // The kernel shows neither the directory nor the files of another user's process.
  const isComplete = pids.length > 0 && pids.every((pid) => directories.get(pid) !== '' || entryOf(pid) === undefined);
  const descriptors = descriptorsOf(pids);
  const outputs = new Set([logFile, ...descriptors.filter(isOutput).map(({ target }) => target)]);
  const mounts = new Map<number, ReturnType<typeof readMounts>>();
  const counts = (pid: number, path: string): boolean => !outputs.has(path) && holdsData(path, directories.get(pid)!, declared);
  // A container has mounts of its own.
  const isLocal = (pid: number, path: string): boolean => {
    return !SHARED_TYPE.test(mountOf(path, mounts.getOrInsertComputed(pid, readMounts)).type ?? '');
  };
  const paths = descriptors
    .filter((each) => counts(each.pid, each.target) && isWritable(each) && isLocal(each.pid, each.target) && isRegular(each))
    .map(({ target }) => target);
  for (const pid of pids.slice(0, MAPS_MAX))
    for (const [, path = ''] of (await readSlowProcFile(pid, 'maps')).matchAll(/^\S+ .w.s \S+ \S+ \d+ +(\/.*)$/gm))
      if (counts(pid, path) && isLocal(pid, path)) paths.push(path);
  return { paths: [...new Set(paths)].slice(0, PATHS_MAX).map((path) => path.slice(0, PATH_CHARACTERS_MAX)), isComplete };
}

const isOutput = ({ number }: Descriptor): boolean => number === '1' || number === '2';

/** A named pipe has a path too. */
const isRegular = ({ pid, number }: Descriptor): boolean =>
  attempt(() => statSync(`/proc/${pid}/fd/${number}`).isFile()) === true;
