// Finds what still runs for a data directory whose agent cannot be asked. It writes nothing.
import { readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { agentConfigPath, componentsDirectory, readLastKnown } from '@reknit/host/agent';
import { childrenOf } from '@reknit/linux';
import { createNodeProcesses } from '@reknit/runtime/node';
import { orElse, textOf } from '../../common/files.js';
import { OperationError } from '../../common/operation-error.js';

const pidsWhose = (file: 'cmdline' | 'environ', matches: (text: string) => boolean): readonly number[] =>
  orElse(() => readdirSync('/proc'), [])
    .map(Number)
    .filter((pid) => pid > 0 && pid !== process.pid && matches(textOf(`/proc/${pid}/${file}`)));

const markedPids = (dataDir: string): readonly number[] =>
  pidsWhose('environ', (text) => text.includes(`@${componentsDirectory(dataDir)}\0`));

/**
 * The journal knows the programs that have overwritten their environment.
 * @param startedAs the path that the directory had when they were started
 */
export const hasRunningPrograms = (dataDir: string, startedAs: string = dataDir): boolean =>
  readLastKnown(dataDir)?.processes.some((each) => createNodeProcesses().state(each) !== 'gone') === true ||
  markedPids(startedAs).length > 0;

/** Returns the pid of the agent that was started with this path. */
export const agentStartedIn = (dataDir: string): number | undefined =>
  pidsWhose('cmdline', (text) => text.endsWith(`\0agent\0--config\0${agentConfigPath(resolve(dataDir))}\0`))[0];

/** Call it for a directory without a layout. @throws OperationError if its agent still runs */
export function refuseOrphanedAgent(dataDir: string, code: 'invalid' | 'unreachable'): void {
  const agent = agentStartedIn(dataDir);
  if (agent === undefined) return;
  const identity = createNodeProcesses().identify(agent);
  const children = identity === undefined ? [] : childrenOf(identity).map(({ pid }) => pid);
  const pids = new Set([agent, ...children, ...markedPids(dataDir)]);
  throw new OperationError(
    `${dataDir} has lost its cluster.json, but its agent (pid ${agent}) still runs`,
    `stop it and its programs with  kill ${[...pids].join(' ')} , and move the directory away before the next start`,
    code,
  );
}
