// The demo's directory. Its data is disposable, so an earlier demo's directory is replaced. Any other directory is never touched,
// and neither is that of a running demo.
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { markStopping } from '@reknit/host/agent';
import { cannotWrite, findAgent, readLayout } from '@reknit/operations/cluster';
import { invalidError, OperationError, orElse, poll } from '@reknit/operations/common';
import type { Processes, ProcessIdentity } from '@reknit/runtime';

const GONE_WITHIN_MS = 20_000;

const watcherPath = (dataDir: string): string => join(dataDir, 'demo.json');

/**
 * Empties the directory.
 * @param say receives a message about what was found there
 */
export async function prepareDirectory(directory: string, processes: Processes, say: (text: string) => void): Promise<string> {
  const dataDir = resolve(directory);
  if (!hasEntries(dataDir)) return dataDir;
  if (readLayout(dataDir)?.purpose !== 'demo')
    throw invalidError(`${dataDir} is not empty and holds no demo`, 'name another directory with --data');
  // Only `claim` writes this file.
  const watcher = orElse((): ProcessIdentity => JSON.parse(readFileSync(watcherPath(dataDir), 'utf8')), undefined);
  if (watcher !== undefined && processes.state(watcher) !== 'gone') {
    throw new OperationError(
      `a demo runs there already (pid ${watcher.pid}, ${dataDir})`,
      'end it with Ctrl-C, or use another --data',
    );
  }
  if (await stopLeftOver(dataDir, processes)) say('stopped an earlier demo that was still running');
  try {
    rmSync(dataDir, { recursive: true, force: true });
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
  return dataDir;
}

/** Records that this process runs the demo. */
export function claim(dataDir: string, { self }: Processes): void {
  writeFileSync(watcherPath(dataDir), `${JSON.stringify(self)}\n`);
}

async function stopLeftOver(dataDir: string, processes: Processes): Promise<boolean> {
  const agent = await findAgent(dataDir);
  if (agent === undefined) return false;
  const { process, subjects } = await agent.status();
  const living = [process, ...subjects.flatMap((subject) => subject.process ?? [])];
  markStopping(dataDir);
  await agent.stopAll('a new demo');
  await poll(GONE_WITHIN_MS, () => living.every((identity) => processes.state(identity) === 'gone'));
  return true;
}

function hasEntries(directory: string): boolean {
  if (statSync(directory, { throwIfNoEntry: false }) === undefined) return false;
  try {
    return readdirSync(directory).length > 0;
  } catch (error) {
    throw cannotWrite(directory, error);
  }
}
