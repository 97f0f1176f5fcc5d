// What the driver of components asks of the machine beyond `Runtime`: process groups and their marks, /proc, and files that others
// write. The simulator has one of its own, so that everything else of the driver is the same there.
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import type { Effort, Seen, TailPosition } from '@reknit/recovery';
import type { Processes } from '@reknit/runtime';
import { lookAt, readEffort } from '../node/proc-look.js';
import { holdsSocket, listenersOn } from './listeners.js';
import { OWNER_VARIABLE } from './marks.js';
import { attempt } from './proc-table.js';
import { createProcessGroups, type ProcessGroups, variableOf } from './process-group.js';
import { ProcessTrees, type TreesRuntime } from './process-trees.js';
import { type Rotation, type RotationOptions, rotate } from './rotate.js';

export interface ProcessPlatform {
  readonly groups: ProcessGroups;
  /** Absent: processes are found by their group and their environment only. */
  trees?(runtime: TreesRuntime, directory: string): ProcessTrees;
  /** An id for each socket that listens on this port. Absent: every answer is taken to come from the present life. */
  listenersOn?(port: number): readonly string[];
  /** Whether the process has one of these sockets open. Absent: only the state of the started process counts. */
  holdsSocket?(pid: number, sockets: readonly string[]): boolean;
  /** When a file was last written, wall-clock milliseconds; 0 while there is none. */
  modifiedAt(path: string): number;
  /** Of a file's content. Absent or undefined: the time of its last write stands in for it. */
  digestOf?(path: string): string | undefined;
  /** Where what is written from now on will begin; undefined while there is no file. */
  endOf(path: string): TailPosition | undefined;
  /** Sets the output aside if it is too large, and brings it back if it was removed. */
  // biome-ignore lint/suspicious/noConfusingVoidType: a platform may rotate at once and return nothing
  rotate(path: string, options: RotationOptions): Promise<Rotation> | void;
  readEffort(pid: number): Omit<Effort, 'at'> | undefined;
  lookAt(pid: number): readonly Seen[];
}

/** A file is read on the agent's event loop, at each start. */
const DIGESTED_BYTES_MAX = 4 * 1024 * 1024;

export const createProcessPlatform = (processes: Processes): ProcessPlatform => ({
  groups: createProcessGroups(processes),
  trees: (runtime, directory) => new ProcessTrees(runtime, directory),
  listenersOn,
  holdsSocket,
  modifiedAt: (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0,
  digestOf: (path) =>
    attempt(() => {
      const found = statSync(path);
      if (!found.isFile() || found.size > DIGESTED_BYTES_MAX) return undefined;
      return createHash('sha256').update(readFileSync(path)).digest('hex');
    }),
  endOf: (path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    return found === undefined ? undefined : { file: found.ino, offset: found.size };
  },
  rotate,
  readEffort,
  lookAt,
});

/** Which subject of which agent a process of this machine belongs to, also one that it has started: `SUBJECT@DIRECTORY`. */
export const ownerOfProcess = (pid: number): string | undefined => variableOf(pid, OWNER_VARIABLE);
