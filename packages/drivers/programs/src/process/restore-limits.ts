// systemd cannot start a process in a cgroup whose controllers are on, so the unit turns them off when its main process ends. That
// removes the limits of the programs that live on, and the next main process sets them again here.
import { dirname, join } from 'node:path';
import { messageOf } from '@reknit/base';
import { controllersOf, enableController, isLiving, notEnforced, readText, writeLimit } from '@reknit/linux';
import type { Disk } from '@reknit/runtime';
import { readTrees } from './tree-records.js';

/** @returns a warning for each limit that could not be set */
export function restoreLimits(disk: Disk, directory: string): readonly string[] {
  const warnings: string[] = [];
  for (const [subject, { cgroup, leader, limits = {} }] of readTrees(disk, directory)) {
    if (cgroup === undefined || !isLiving(leader)) continue;
    const offered = readText(join(dirname(cgroup), 'cgroup.controllers')).split(/\s+/);
    for (const controller of controllersOf(limits).filter((each) => offered.includes(each))) {
      try {
        enableController(dirname(cgroup), controller);
        writeLimit(cgroup, 2, controller, limits);
      } catch (error) {
        warnings.push(`warning: ${subject}: ${notEnforced(controller, messageOf(error))}; restart it`);
      }
    }
  }
  return warnings;
}
