// Sends a test page through every channel, from the running agent if there is one.
import { resolve } from 'node:path';
import { type PagesTest, testPages } from '@reknit/host/agent';
import { unreachableError } from '../../common/operation-error.js';
import { DATA_DEFAULT, namedDirectory, nearestDirectory } from '../deployment/deployment.js';
import { readSettingsFile } from '../layout/settings.js';
import { isAgentRunning } from './agent-launcher.js';
import { requestChange } from './agent-request.js';

export interface PagesOutcome extends PagesTest {
  readonly dataDir: string;
  readonly sentBy: 'agent' | 'command';
}

export async function sendTestPages({
  file,
  data,
  by,
}: {
  readonly file?: string;
  readonly data?: string;
  readonly by: string;
}): Promise<PagesOutcome> {
  const read = file === undefined ? undefined : await readSettingsFile(file, 'nothing was sent');
  const dataDir = resolve(read === undefined ? nearestDirectory(data) : (namedDirectory(data) ?? read.data ?? DATA_DEFAULT));
  // Without a file, the agent tests the channels that it uses.
  const pages = read && (read.pages ?? []);
  if (await isAgentRunning(dataDir))
    return { dataDir, sentBy: 'agent', ...(await requestChange(dataDir, (agent) => agent.testPages(by, pages))) };
  if (pages !== undefined) return { dataDir, sentBy: 'command', isApplied: false, channels: await testPages(pages, by) };
  throw unreachableError(
    `no agent runs in ${dataDir}`,
    'name its directory with --data, or test a file with  reknit pages test -f reknit.yaml',
  );
}
