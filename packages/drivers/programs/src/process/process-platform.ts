// The process driver needs more of the machine than `Runtime` offers: process groups and their marks, /proc, and files
// that others write. The simulator implements this interface too, so the rest of the driver runs there unchanged.

import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { attempt } from '@reknit/base';
import type { TailPosition } from '@reknit/diagnosis';
import type { ProcessInstance } from '@reknit/launch';
import { type Inherit, inheritingFrom, startObstacle } from '@reknit/launch';
import {
  createProcessGroups,
  holdsSocket,
  lacksListener,
  listenersOn,
  lookAt,
  type ProcessGroups,
  readEffort,
  variableOf,
} from '@reknit/linux';
import { readBytes } from '@reknit/linux/guarded-fs';
import type { Effort, Seen } from '@reknit/model';
import type { Processes, Runtime } from '@reknit/runtime';
import { chooseOutput } from './choose-output.js';
import { type LogFiles, logFiles } from './log-files.js';
import { missingScript } from './missing-script.js';
import { OutputRelays } from './output-relays.js';
import { OWNER_VARIABLE } from './owner-variables.js';
import { type PortOwners, portOwners } from './port-owners.js';
import { ProcessTrees, type TreesRuntime } from './process-trees.js';
import { type Rotation, type RotationOptions, rotate } from './rotate.js';

export interface ProcessPlatform {
  readonly groups: ProcessGroups;
  /** Without this method, processes are found by their group and their environment only. */
  trees?(runtime: TreesRuntime, directory: string): ProcessTrees;
  /** Returns the variables of the agent that a program and its commands get. */
  readonly inherit?: Inherit;
  /** Its processes are those of /proc. Only then is a history kept, and a root cause looked for. */
  readonly hasProc?: boolean;
  /** Returns an id for each socket that listens on this port. Without it, every answer counts as the current incarnation's. */
  listenersOn?(port: number, address?: string): readonly string[];
  /** Tells whether it is certain that nothing listens there. Without it, a proxy is ready as soon as it runs. */
  lacksListener?(port: number, address: string): boolean;
  /** Tells whether the process has one of these sockets open. Without it, only the state of the started process counts. */
  holdsSocket?(pid: number, sockets: readonly string[]): boolean;
  /** Without it, only the declared port is checked for a stranger. */
  readonly portOwners?: PortOwners;
  /** Returns why the instance could not be started now. Without it, that shows only at the start. */
  startObstacle?(instance: ProcessInstance): string | undefined;
  /** It counts only just before a process is stopped, because a job of the same deploy may build the script. */
  missingScript?(instance: ProcessInstance): string | undefined;
  /** Returns the time of the file's last write in wall-clock milliseconds, or 0 if there is no file. */
  modifiedAt(path: string): number;
  /** Returns a digest of the file's content. If there is none, the time of its last write is used instead. */
  digestOf?(path: string): string | undefined;
  /** Returns the position at which new output will begin, or undefined if there is no file. */
  endOf(path: string): TailPosition | undefined;
  /** Without it, logs are files of `Runtime`. */
  readonly logFiles?: LogFiles;
  /** Without it, every program writes to its log directly. */
  relays?(runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>, directory: string): OutputRelays;
  /** Without it, every program that can gets a pipe. */
  chooseOutput?: typeof chooseOutput;
  /** Sets the output aside if it is too large, and brings it back if it was removed. */
  // biome-ignore lint/suspicious/noConfusingVoidType: a platform may rotate at once and return nothing
  rotate(path: string, options: RotationOptions): Promise<Rotation> | void;
  readEffort(pid: number): Omit<Effort, 'at'> | undefined;
  lookAt(pid: number): readonly Seen[];
}

/** A file is read on the agent's event loop, at each start. */
const DIGESTED_BYTES_MAX = 4 * 1024 * 1024;

export const createProcessPlatform = (processes: Processes, inherit: Inherit = inheritingFrom(process.env)): ProcessPlatform => ({
  inherit,
  groups: createProcessGroups(processes),
  trees: (runtime, directory) => new ProcessTrees(runtime, directory),
  hasProc: true,
  listenersOn,
  lacksListener,
  holdsSocket,
  portOwners,
  startObstacle: (instance) => startObstacle(instance)?.text,
  missingScript,
  modifiedAt: (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0,
  digestOf: (path) =>
    attempt(() => {
      const found = statSync(path);
      if (!found.isFile() || found.size > DIGESTED_BYTES_MAX) return undefined;
      return createHash('sha256').update(readBytes(path)).digest('hex');
    }),
  endOf: (path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    return found === undefined ? undefined : { file: found.ino, offset: found.size };
  },
  logFiles,
  relays: (runtime, directory) => new OutputRelays(runtime, directory),
  chooseOutput,
  rotate,
  readEffort,
  lookAt,
});

/** Which subject of which agent a process of this machine belongs to, also one that it has started: `SUBJECT@DIRECTORY`. */
export const ownerOfProcess = (pid: number): string | undefined => variableOf(pid, OWNER_VARIABLE);
