// The flags of `reknit watch` edit the sections `watch` and `pages` of what is deployed in its directory. A running agent gets the
// result as `reknit apply` would send it, and a stopped one finds it at its next start.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '@reknit/base';
import { isHeartbeat, type PageSpec, type Watch } from '@reknit/config';
import type { AgentConfig } from '@reknit/host/agent';
import { parseReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { isAgentRunning } from '../cluster/agent/agent-launcher.js';
import { change } from '../cluster/deploy/change.js';
import { hostsFor } from '../cluster/deploy/changed-hosts.js';
import { deploymentIn } from '../cluster/deployment/deployment.js';
import { type AgentSettings, readAgentConfig, writeAgentConfig } from '../cluster/layout/agent-config.js';
import { cannotWrite, type Layout, planLayout, readLayout, writeLayout } from '../cluster/layout/layout.js';
import { completeSettings } from '../cluster/layout/settings.js';
import { invalidError } from '../common/operation-error.js';
import { CHANNELS_FOLDER, planSecretFiles, removeSecretFiles, writeSecretFiles } from './channel-secrets.js';

type WatchSection = Watch<ProcessComponent>;

export interface WatchEdit {
  /** They replace all channels, and all heartbeats. */
  readonly channels?: readonly PageSpec[] | undefined;
  readonly heartbeats?: readonly PageSpec[] | undefined;
  readonly ignore?: readonly string[] | undefined;
  readonly unignore?: readonly string[] | undefined;
  /** Further fields of `watch:`, as the file has them. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined;
}

export interface WatchSettings extends AgentSettings {
  readonly watch: WatchSection;
  readonly pages: readonly PageSpec[];
}

/** Reads the fields as those of `watch:` in a file. The template is therefore that of this version. @throws OperationError */
export function watchSection({ template: _, ...fields }: Readonly<Record<string, unknown>> = {}): WatchSection {
  const read = parseReknitFile(JSON.stringify({ watch: fields }), '/');
  if (read.ok) return read.file.watch!;
  throw invalidError(`${read.problems[0]!.path} ${read.problems[0]!.text}`, 'nothing was changed');
}

/** Returns what `reknit watch` runs in a directory with this configuration. Without `watch`, it belongs to an earlier use. */
export function settingsOfWatch(config: AgentConfig | undefined): WatchSettings {
  const { components = [], pages = [], backup, withdrawn, watch } = config?.watch === undefined ? {} : config;
  return { components, pages, backup, withdrawn, watch: watchSection(watch), isOfWatch: true };
}

export const layoutOfWatch = (dataDir: string): Layout =>
  readLayout(dataDir) ?? planLayout({ ...completeSettings({ nodes: 1 }), nodes: 0 }, 'cluster');

/** It changes nothing. @throws OperationError */
export function withEdit(
  settings: WatchSettings,
  { channels, heartbeats, ignore = [], unignore = [], fields }: WatchEdit,
): WatchSettings {
  const { watch, pages } = settings;
  const present = watch.ignore ?? [];
  const unknown = unignore.find((name) => !present.includes(name));
  if (unknown !== undefined)
    throw invalidError(
      `${shellWord(unknown)} is not ignored`,
      present.length === 0 ? 'the watch ignores nothing' : `it ignores ${present.map(shellWord).join(', ')}`,
    );
  const names = [...new Set([...present, ...ignore])].filter((name) => !unignore.includes(name));
  const next = [...(channels ?? pages.filter((each) => !isHeartbeat(each))), ...(heartbeats ?? pages.filter(isHeartbeat))];
  return {
    ...settings,
    watch: watchSection({ ...watch, ...fields, ignore: names }),
    pages: (channels ?? heartbeats) ? next : pages,
  };
}

/** Stores the settings, and has a running watch take them up. @returns them with their secrets in files @throws OperationError */
export async function saveWatchSettings(dataDir: string, wanted: WatchSettings, by: string): Promise<WatchSettings> {
  const stored = readAgentConfig(dataDir);
  const folder = join(dataDir, CHANNELS_FOLDER);
  const before = stored?.pages ?? [];
  const isKept = (spec: PageSpec): boolean => before.some((old) => isDeepStrictEqual(old, spec));
  const secrets = planSecretFiles(
    wanted.pages.filter((each) => !isKept(each)),
    folder,
  );
  const added = secrets.specs.values();
  const settings = { ...wanted, pages: wanted.pages.map((each) => (isKept(each) ? each : added.next().value!)) };
  const isRunning = await isAgentRunning(dataDir);
  const layout = layoutOfWatch(dataDir);
  if (readLayout(dataDir) === undefined) writeLayout(dataDir, layout);
  try {
    writeSecretFiles(secrets);
  } catch (error) {
    throw cannotWrite(folder, error);
  }
  if (isRunning) {
    const { components = [], pages, backup, watch } = settings;
    const shares = [{ host: '', components, pages, backup, watch }];
    await change(hostsFor(deploymentIn(dataDir), {}), { kind: 'configure', shares, basedOn: stored?.revision ?? 1 }, { by });
  } else writeAgentConfig(dataDir, layout, settings);
  removeSecretFiles(folder, { dropped: before, kept: settings.pages });
  return settings;
}
