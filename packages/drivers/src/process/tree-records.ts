// The process tree of each instance as a file, so that the next agent finds programs that have overwritten their environment.
//
// A record from before a reboot, or in a copy of the directory, is ignored. Its pids belong to somebody else.

import { statSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { Disk, ProcessIdentity } from '@reknit/runtime';
import { noteProcessOfThisBoot } from '@reknit/runtime/proc';
import { ownerMark } from './owner-variables.js';
import { listDirectory, machineBoot } from './proc-table.js';
import { keep, readStateFile } from './state-file.js';
import { ownerTag, type Tree } from './tree-processes.js';

const SUFFIX = '.processes.json';

/** Reads the recorded trees, by subject. */
export function readTrees(disk: Disk, directory: string): Map<string, Tree> {
  const trees = new Map<string, Tree>();
  for (const name of listDirectory(directory).filter((each) => each.endsWith(SUFFIX))) {
    const subject = name.slice(0, -SUFFIX.length);
    const record = readStateFile(disk, join(directory, name));
    if (!isTreeOf(ownerMark(subject, directory), record)) continue;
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

function isTreeOf(expectedMark: string, record: unknown): record is Tree {
  const { boot, mark, token, leader, cgroup, legacyCgroups = [], seen }: Readonly<Record<string, unknown>> = Object(record);
  if (boot !== machineBoot() || mark !== expectedMark || typeof token !== 'string') return false;
  const isOwn = (path: unknown): boolean => typeof path === 'string' && path.includes(ownerTag(expectedMark));
  const hasOwnCgroups = (cgroup === undefined || isOwn(cgroup)) && Array.isArray(legacyCgroups) && legacyCgroups.every(isOwn);
  return hasOwnCgroups && Array.isArray(seen) && [leader, ...seen].every(isIdentity);
}

function isIdentity(value: unknown): value is ProcessIdentity {
  const { pid, startTime }: Readonly<Record<string, unknown>> = Object(value);
  return Number.isInteger(pid) && Number.isInteger(startTime);
}
