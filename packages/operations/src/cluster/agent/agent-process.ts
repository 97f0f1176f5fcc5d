// Reads from /proc how the running agent of a directory was started.
import { readlinkSync, statSync } from 'node:fs';
import { agentConfigPath, isAgentOfOtherContainer, readAgentFile } from '@reknit/host/agent';
import type { ProcessIdentity } from '@reknit/runtime';
import { orElse, textOf } from '../../common/files.js';
import { invalidError } from '../../common/operation-error.js';
import { hasLivingAgent } from '../deployment/last-up.js';

export interface AgentProcess {
  readonly process: ProcessIdentity;
  /** Its command line. */
  readonly words: readonly string[];
  readonly cwd: string | undefined;
  /** The variables with which it was started. Its programs inherit most of them. */
  readonly environment: Readonly<Record<string, string>>;
}

/** Returns undefined if none runs, or if this user cannot inspect it. */
export function readAgentProcess(dataDir: string): AgentProcess | undefined {
  const identity = hasLivingAgent(dataDir) && !isAgentOfOtherContainer(dataDir) ? readAgentFile(dataDir)?.process : undefined;
  if (identity === undefined) return undefined;
  const read = (name: string): readonly string[] => textOf(`/proc/${identity.pid}/${name}`).split('\0').slice(0, -1);
  const entries = read('environ').map((entry) => entry.split(/=(.*)/s, 2));
  const cwd = orElse(() => readlinkSync(`/proc/${identity.pid}/cwd`), undefined);
  if (entries.length === 0) return undefined;
  return { process: identity, words: read('cmdline'), cwd, environment: Object.fromEntries(entries) };
}

/** What a deployment's files name must not run with the rights of another user. @throws OperationError */
export function requireOwner(dataDir: string): void {
  const { uid } = statSync(agentConfigPath(dataDir));
  if (uid !== process.geteuid?.())
    throw invalidError(`${dataDir} belongs to another user`, `run the command as that one, with  sudo -u '#${uid}'`);
}
