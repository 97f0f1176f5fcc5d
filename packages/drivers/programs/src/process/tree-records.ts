// The process tree of each instance as a file, so that the next agent finds programs that have overwritten their environment.
//
// A record from before a reboot, or in a copy of the directory, is ignored. Its pids belong to somebody else.

import { statSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { keep, listDirectory, machineBoot, PROCESS, readStateFile, recordWith } from '@reknit/linux';
import type { Disk } from '@reknit/runtime';
import { noteProcessOfThisBoot } from '@reknit/runtime/proc';
import * as v from 'valibot';
import { ownerMark } from './owner-variables.js';
import { ownerTag, type Tree } from './tree-processes.js';

type TreeRecord = Tree & { readonly boot: string };

const TREE = recordWith<TreeRecord>({
  token: v.string(),
  leader: PROCESS,
  cgroup: v.optional(v.string()),
  legacyCgroups: v.optional(v.array(v.string())),
  seen: v.array(PROCESS),
});

const SUFFIX = '.processes.json';

/** Reads the recorded trees, by subject. */
export function readTrees(disk: Disk, directory: string): Map<string, Tree> {
  const trees = new Map<string, Tree>();
  for (const name of listDirectory(directory).filter((each) => each.endsWith(SUFFIX))) {
    const subject = name.slice(0, -SUFFIX.length);
    const record = readStateFile(disk, join(directory, name), TREE);
    if (record === undefined || !isTreeOf(ownerMark(subject, directory), record)) continue;
    trees.set(subject, record);
    if (machineBoot() !== '' || isWrittenSinceBoot(join(directory, name))) noteProcessOfThisBoot(record.leader);
  }
  return trees;
}

/** A restricted /proc may hide the id of the boot. */
const isWrittenSinceBoot = (path: string): boolean => (attempt(() => statSync(path).mtimeMs) ?? 0) > Date.now() - uptime() * 1000;

/** Errors are ignored, because a full disk must not prevent a start. */
export function writeTree(disk: Disk, directory: string, subject: string, tree: Tree | undefined): void {
  const path = join(directory, `${subject}${SUFFIX}`);
  attempt(() => (tree === undefined ? disk.remove(path) : keep(disk, path, { ...tree, boot: machineBoot() })));
}

function isTreeOf(expectedMark: string, { boot, mark, cgroup, legacyCgroups = [] }: TreeRecord): boolean {
  const isOwn = (path: string | undefined): boolean => path === undefined || path.includes(ownerTag(expectedMark));
  return boot === machineBoot() && mark === expectedMark && [cgroup, ...legacyCgroups].every(isOwn);
}
