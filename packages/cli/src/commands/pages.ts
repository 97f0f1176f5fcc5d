// `reknit pages test`: sends a test page through every channel, from the running agent if there is one.
import { resolve } from 'node:path';
import { AgentError, type ChannelResult, type PageSpec, type PagesTest, testPages } from '@reknit/host/agent';
import {
  DATA_DEFAULT,
  findAgent,
  namedDirectory,
  nearestDirectory,
  outdatedAgent,
  readSettingsFile,
} from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';

interface TestOptions {
  readonly file?: string;
  readonly data?: string;
  readonly json?: boolean;
}

type Outcome = PagesTest & { readonly sentBy: 'agent' | 'command' };

const NO_CHANNEL =
  'no webhook or command is declared, so no page reaches a person; add one under  pages:  in reknit.yaml, and use  reknit apply -f FILE';

export async function pagesTest({ file, data, json = false }: TestOptions): Promise<number> {
  const read = file === undefined ? undefined : await readSettingsFile(file, 'nothing was sent');
  const dataDir = resolve(read === undefined ? nearestDirectory(data) : (namedDirectory(data) ?? read.data ?? DATA_DEFAULT));
  const { sentBy, isApplied, channels } = await send(dataDir, read && (read.pages ?? []));
  const problem = channels.every(({ kind }) => kind === 'heartbeat') ? NO_CHANNEL : undefined;
  const ok = problem === undefined && channels.every(({ accepted }) => accepted);
  if (json) jsonDocument({ format: 1, ok, sentBy, applied: isApplied, channels, problem });
  else show({ sentBy, isApplied, channels }, { dataDir, file });
  if (!json && problem !== undefined) console.error(`reknit: ${problem}`);
  return ok ? EXIT.ok : EXIT.failed;
}

function show({ sentBy, isApplied, channels }: Outcome, { dataDir, file }: { dataDir: string; file: string | undefined }): void {
  if (channels.length === 0) return;
  const terminal = createTerminal();
  terminal.line(
    sentBy === 'agent' ? `Sent by the agent in ${dataDir}:` : `Sent by this command, as no agent runs in ${dataDir}:`,
  );
  for (const channel of channels) terminal.line(`  ${lineOf(channel)}`);
  if (sentBy === 'agent' && !isApplied) terminal.line(`The agent uses other channels until you run  reknit apply -f ${file}`);
}

const lineOf = ({ name, accepted, reason }: ChannelResult): string => (accepted ? `✔ ${name}: accepted` : `✘ ${name}: ${reason}`);

/** @param pages undefined for those that the agent uses */
async function send(dataDir: string, pages: readonly PageSpec[] | undefined): Promise<Outcome> {
  const agent = await findAgent(dataDir);
  if (agent === undefined && pages !== undefined)
    return { sentBy: 'command', isApplied: false, channels: await testPages(pages, userName()) };
  if (agent === undefined)
    throw new OperationError(
      `no agent runs in ${dataDir}`,
      'name its directory with --data, or test a file with  reknit pages test -f reknit.yaml',
      'unreachable',
    );
  try {
    return { sentBy: 'agent', ...(await agent.testPages(userName(), pages)) };
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    throw error.code === 'outdated'
      ? outdatedAgent(error)
      : new OperationError(error.message, 'run the command again', 'unreachable');
  } finally {
    agent.close();
  }
}
