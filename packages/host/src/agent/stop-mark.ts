// A file that says that a command is stopping everything in this directory. Other commands then do not start the agent again, and an
// agent that starts while that command still waits finishes the stop.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '@reknit/base';
import type { Processes, ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';
import { agentDirectory } from './agent-files.js';
import { PROCESS_IDENTITY } from './process-identity.js';

export interface StopRequest {
  readonly by: string;
  readonly handsOver?: boolean | undefined;
  readonly process: ProcessIdentity;
}

const STOP_REQUEST = v.object({ by: v.string(), handsOver: v.optional(v.boolean()), process: PROCESS_IDENTITY });

export const STOP_MARK = 'stopping';

const pathOf = (dataDir: string): string => join(agentDirectory(dataDir), STOP_MARK);

export const isStopping = (dataDir: string): boolean => existsSync(pathOf(dataDir));
export const unmarkStopping = (dataDir: string): void => rmSync(pathOf(dataDir), { force: true });

/** @param request is absent if nobody waits for an agent to finish the stop */
export function markStopping(dataDir: string, request?: StopRequest): void {
  try {
    writeFileSync(pathOf(dataDir), request === undefined ? '' : JSON.stringify(request));
  } catch {
    // On a full disk the cluster is stopped all the same.
  }
}

/** Returns the request only while the command that made it is still alive. */
export function pendingStop(dataDir: string, processes: Processes): StopRequest | undefined {
  const request = readJson(STOP_REQUEST, () => readFileSync(pathOf(dataDir), 'utf8'));
  return request && processes.state(request.process) !== 'gone' ? request : undefined;
}
