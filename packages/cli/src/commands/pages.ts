// `reknit pages test`: says which channels have accepted a test page.
import type { ChannelResult } from '@reknit/host/agent';
import { isWatch, type PagesOutcome, sendTestPages, task } from '@reknit/operations/cluster';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { CALLERS_FILE, type CallersFile, requireCallersFile } from './callers-file.js';

const NO_CHANNEL =
  'no channel is declared, so no page reaches a person; add one under  pages:  in reknit.yaml, and use  reknit apply -f FILE';
const NO_CHANNEL_OF_WATCH = 'the watch has no channel, so no page reaches a person; add one with  reknit watch --page URL';

export const TEST_PAGES = task('test-pages', CALLERS_FILE, (input: CallersFile) => {
  requireCallersFile(input);
  return sendTestPages(input);
});

export async function pagesTest({ json = false, ...flags }: RoutedFlags): Promise<number> {
  const outcome = await TEST_PAGES.run({ ...flags, by: userName(), ...flags.remote?.origin });
  const { sentBy, isApplied, channels } = outcome;
  const noChannel = flags.file === undefined && isWatch(outcome.dataDir) ? NO_CHANNEL_OF_WATCH : NO_CHANNEL;
  const problem = channels.every(({ kind }) => kind === 'heartbeat') ? noChannel : undefined;
  const ok = problem === undefined && channels.every(({ accepted }) => accepted);
  if (json) jsonDocument<'pages'>({ format: 1, ok, sentBy, applied: isApplied, channels, problem });
  else show(outcome, flags.file);
  if (!json && problem !== undefined) console.error(`reknit: ${problem}`);
  return ok ? EXIT.ok : EXIT.failed;
}

function show({ dataDir, sentBy, isApplied, channels }: PagesOutcome, file: string | undefined): void {
  if (channels.length === 0) return;
  const terminal = createTerminal();
  terminal.line(
    sentBy === 'agent' ? `Sent by the agent in ${dataDir}:` : `Sent by this command, as no agent runs in ${dataDir}:`,
  );
  for (const channel of channels) terminal.line(`  ${channelLine(channel, channels)}`);
  if (sentBy === 'agent' && !isApplied) terminal.line(`The agent uses other channels until you run  reknit apply -f ${file}`);
}

/** A name holds only the host, because the rest of a URL is secret. Two channels of one service differ by their place in the file. */
export function channelLine(channel: ChannelResult, all: readonly ChannelResult[]): string {
  const isAmbiguous = all.some((other) => other !== channel && other.name === channel.name);
  const name = isAmbiguous ? `${channel.name} (entry ${all.indexOf(channel) + 1})` : channel.name;
  return channel.accepted
    ? `✔ ${name}: accepted${channel.warning === undefined ? '' : `, but ${channel.warning}`}`
    : `✘ ${name}: ${channel.reason}`;
}
