// The containers that starts of an instance have created and that are not known to have ended, in one file for each instance.
// Unlike a process tree, a record holds after a reboot, because a container outlasts that.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { keep, listDirectory, machineBoot, PROCESS, readStateFile, recordWith } from '@reknit/linux';
import type { Disk, ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';
import { ownerMark } from '../process/owner-variables.js';
import { ownerTag, type Tree, treeName } from '../process/tree-processes.js';

export interface ContainerRecord {
  /** `NAME=value`, which only this start has given to Docker. */
  readonly label: string;
  readonly host: string;
  /** `remove` takes the container out of the next start's way: it loses its name and its restart policy. */
  readonly afterwards: 'keep' | 'remove';
  /** The process of `docker run`. It is absent after a reboot. */
  readonly client: ProcessIdentity | undefined;
  /** It is absent until Docker has shown the container. */
  id?: string | undefined;
  /** Its first process. It is absent if the agent cannot see that, as from a container of its own. */
  init?: (ProcessIdentity & { readonly cgroup: string | undefined }) | undefined;
}

const LABEL = 'reknit.start';
const SUFFIX = '.containers.json';

const FILE = v.object({
  boot: v.string(),
  containers: v.array(
    recordWith<ContainerRecord>({
      label: v.string(),
      host: v.string(),
      afterwards: v.picklist(['keep', 'remove']),
      client: v.optional(PROCESS),
      id: v.optional(v.string()),
      init: v.optional(PROCESS),
    }),
  ),
});

export const labelOf = (start: Pick<Tree, 'mark' | 'token'>): string => `${LABEL}=${treeName(start)}`;

/** What the labels of all starts of an instance begin with. */
export const labelPrefixOf = (subject: string, directory: string): string =>
  `${LABEL}=${ownerTag(ownerMark(subject, directory))}`;

/** The records in a copy of the directory are ignored, because their containers are the original's. */
export function readRecords(disk: Disk, directory: string): Map<string, readonly ContainerRecord[]> {
  const names = listDirectory(directory).filter((name) => name.endsWith(SUFFIX));
  return new Map(
    names.flatMap((name) => {
      const subject = name.slice(0, -SUFFIX.length);
      const { boot, containers = [] } = readStateFile(disk, join(directory, name), FILE) ?? {};
      const own = containers.filter(({ label }) => label.startsWith(labelPrefixOf(subject, directory)));
      const records = boot === machineBoot() ? own : own.map((each) => ({ ...each, client: undefined, init: undefined }));
      return records.length === 0 ? [] : [[subject, records] as const];
    }),
  );
}

/** Errors are ignored, because a full disk must not prevent a start. */
export function writeRecords(disk: Disk, directory: string, subject: string, containers: readonly ContainerRecord[]): void {
  const path = join(directory, `${subject}${SUFFIX}`);
  attempt(() => (containers.length === 0 ? disk.remove(path) : keep(disk, path, { boot: machineBoot(), containers }, 'synced')));
}
