// No agent can be started for the stop of a directory that was moved, because its configuration names the old path. After a move to
// another file system, not even the running one can be reached.
import { readAgentFile, readLastKnown } from '@reknit/host/agent';
import type { ProcessIdentity } from '@reknit/runtime';
import { createNodeProcesses } from '@reknit/runtime/node';
import { orElse } from '../../common/files.js';
import { OperationError } from '../../common/operation-error.js';
import { poll } from '../../common/sleep.js';
import { isAgentRunning } from '../agent/agent-launcher.js';
import type { Deployment } from '../deployment/deployment.js';
import { movedFrom } from '../deployment/moved-directory.js';

const GONE_WITHIN_MS = 30_000;
const GONE_POLL_MS = 20;

/**
 * Ends the agent and the members of such a directory, before and after the usual stop. Any other directory gets only that.
 * @returns whether anything ran
 */
export async function stopEvenIfMoved({ dataDir, config }: Deployment, stop: () => Promise<boolean>): Promise<boolean> {
  if (movedFrom(dataDir) === undefined || (await isAgentRunning(dataDir))) return await stop();
  const members = (readLastKnown(dataDir)?.subjects ?? []).filter(({ subject }) =>
    config.nodes.some(({ name }) => name === subject),
  );
  const hadAgent = await end([readAgentFile(dataDir)?.process]);
  const hadPrograms = await stop();
  return (await end(members.map(({ process }) => process))) || hadPrograms || hadAgent;
}

async function end(known: readonly (ProcessIdentity | undefined)[]): Promise<boolean> {
  const processes = createNodeProcesses();
  const living = (): readonly number[] => known.flatMap((each) => (each && processes.state(each) !== 'gone' ? each.pid : []));
  const pids = living();
  for (const pid of pids) orElse(() => process.kill(pid, 'SIGTERM'), false);
  await poll(GONE_WITHIN_MS, () => living().length === 0, GONE_POLL_MS);
  if (living().length > 0) throw new OperationError('not everything has stopped', `see  ps -lp ${living().join(',')}`);
  return pids.length > 0;
}
