// A data directory with `forked.json` may hold acknowledged writes that its cluster lacks. Only a person deletes it.
import { type Disk, DiskError } from '@reknit/runtime';

export const FORK_NOTE = 'forked.json';

export interface Fork {
  readonly keyspace: string;
  /** The first entry that differs from the majority's. It is unknown if the majority has no link with this member. */
  readonly partsAt?: number | undefined;
  /** The revision that this member's history has reached. */
  readonly revision: number;
}

export interface ForkNote {
  /** An unsafe recovery begins another branch, to which the note does not apply. */
  readonly branch: string;
  readonly forks: readonly Fork[];
}

export const describeForks = (forks: readonly Fork[]): string =>
  forks
    .map(({ keyspace, partsAt }) => `${partsAt === undefined ? 'in' : `at entry ${partsAt} of`} keyspace ${keyspace}`)
    .join(', and ');

/** Returns the directories with a fork's data. `--self-heal` keeps them inside the data directory, and an agent beside it. */
export function keptForks(disk: Disk, dataDirectory: string): readonly string[] {
  const path = dataDirectory.replace(/\/+$/, '');
  return [`${path}/set-aside-`, `${path}.aside-`].flatMap((prefix) => {
    const parent = prefix.slice(0, prefix.lastIndexOf('/') + 1);
    try {
      const entries = disk.list(parent.length > 1 ? parent.slice(0, -1) : parent || '.').map((name) => parent + name);
      return entries.filter((entry) => entry.startsWith(prefix) && disk.exists(`${entry}/${FORK_NOTE}`));
    } catch (error) {
      // The member's user need not be allowed to list the parent.
      if (error instanceof DiskError) return [];
      throw error;
    }
  });
}
