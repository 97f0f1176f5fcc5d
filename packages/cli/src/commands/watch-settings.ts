// The flags of `reknit watch` that change its settings. A channel is tested before it replaces another.
import { shellWord } from '@reknit/base';
import { isHeartbeat, isIgnored } from '@reknit/config';
import { isIgnoredService, readFound, testPages } from '@reknit/host/agent';
import { readAgentConfig } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import {
  parseChannels,
  saveWatchSettings,
  settingsOfWatch,
  type WatchEdit,
  type WatchSettings,
  withEdit,
} from '@reknit/operations/watch';
import { jsonLine } from '../output/json.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { channelLine } from './pages.js';

export interface SettingFlags {
  /** These two are false for `--no-page` and `--no-heartbeat`. */
  readonly page?: readonly string[] | false;
  readonly heartbeat?: readonly string[] | false;
  readonly ignore?: readonly string[];
  readonly unignore?: readonly string[];
  readonly handshakes?: boolean;
}

/** The settings reach the background process through the data directory, because its arguments are public. */
export const withoutSettings = <Flags extends SettingFlags>({
  page,
  heartbeat,
  ignore,
  unignore,
  handshakes,
  ...rest
}: Flags): Omit<Flags, keyof SettingFlags> => rest;

/** Returns undefined if no flag changes a setting. @throws OperationError */
export function editOf({ page, heartbeat, ignore, unignore, handshakes }: SettingFlags): WatchEdit | undefined {
  if ((page ?? heartbeat ?? ignore ?? unignore ?? handshakes) === undefined) return undefined;
  const specs = parseChannels({ page: page || [], heartbeat: heartbeat || [] }, process.env);
  return {
    channels: page === undefined ? undefined : specs.filter((each) => !isHeartbeat(each)),
    heartbeats: heartbeat === undefined ? undefined : specs.filter(isHeartbeat),
    ignore,
    unignore,
    fields: handshakes === undefined ? undefined : { handshakes },
  };
}

/** @throws OperationError, and then nothing has changed */
export async function changeSettings(dataDir: string, edit: WatchEdit, { json }: { readonly json?: boolean }): Promise<void> {
  const terminal = createTerminal();
  const tell = (text: string): void =>
    json === true ? jsonLine<'up'>({ kind: 'note', at: Date.now(), text }) : terminal.line(`  ${text}`);
  const before = settingsOfWatch(readAgentConfig(dataDir));
  const wanted = withEdit(before, edit);
  const results = await testPages([...(edit.channels ?? []), ...(edit.heartbeats ?? [])], userName());
  if (results.length > 0) tell('Sent a test:');
  for (const result of results) tell(channelLine(result, results));
  if (results.some(({ accepted }) => !accepted))
    throw new OperationError('nothing was changed, because the test was not accepted', 'correct that, and run this again');
  const after = await saveWatchSettings(dataDir, wanted, userName());
  for (const text of [...notesOnPages(before, after), ...notesOnIgnoring(dataDir, after, edit)]) tell(text);
  if (after.components?.length) tell('The next  reknit apply  replaces these settings, so put them into its file too.');
  if (results.length > 0 && json !== true) terminal.line();
}

function notesOnPages(before: WatchSettings, after: WatchSettings): readonly string[] {
  const kept = after.pages.map((each) => JSON.stringify(each));
  const dropped = before.pages.filter((each) => !kept.includes(JSON.stringify(each)));
  const counts = Object.entries({
    channel: dropped.filter((each) => !isHeartbeat(each)).length,
    heartbeat: dropped.filter(isHeartbeat).length,
  });
  return counts.flatMap(([noun, count]) =>
    count === 0 ? [] : `${count === 1 ? `An earlier ${noun} is` : `${count} earlier ${noun}s are`} no longer used.`,
  );
}

function notesOnIgnoring(
  dataDir: string,
  { components = [] }: WatchSettings,
  { ignore = [], unignore = [] }: WatchEdit,
): readonly string[] {
  const { services } = readFound(dataDir);
  const describe = (name: string): string => {
    const only = { ignore: [name] };
    const declared = components.find((each) => isIgnored(only, [each.name, each.unit ?? each.container ?? each.name]));
    if (declared !== undefined) return `${declared.name} is declared, and stays watched until you remove it from its file.`;
    const undo = `undo that with  reknit watch --unignore ${shellWord(name)}`;
    const isKnown = services.length === 0 || name.startsWith('/') || services.some((each) => isIgnoredService(only, each));
    return `The watch ignores ${name}${isKnown ? '' : ', although no service has that name now'}; ${undo}`;
  };
  return [...ignore.map(describe), ...unignore.map((name) => `The watch no longer ignores ${name}.`)];
}
