// What `reknit install` says of unsafe settings. It deploys a declaration only to a new fleet, so only there it refuses one.
import { attempt } from '@reknit/base';
import { parseReknitFile } from '@reknit/host/components';
import { type UnsafeSetting, unsafeSettingsOf } from '../cluster/checks/unsafe-declarations.js';
import { isMisreading } from '../cluster/layout/settings.js';
import type { FleetFolder } from './fleet-folder.js';
import type { InspectedMachine } from './inspect.js';
import type { RemoteHost } from './remote-host.js';

/** Each host checks the file again before it starts, with its env files. */
export function refusedAtFirstStart(folder: FleetFolder, machines: readonly InspectedMachine[]): readonly string[] {
  const isNew = machines.length === folder.machines.length && machines.every(({ facts }) => !facts.hasData);
  const read = isNew ? parseReknitFile(folder.text, folder.configDir) : undefined;
  if (!read?.ok) return [];
  const misreadings = (read.warnings ?? []).filter(isMisreading);
  return unsafeSettingsOf({ path: folder.file, file: read.file, misreadings }).map(({ text }) => text);
}

export async function deployedUnsafe(hosts: readonly RemoteHost[]): Promise<readonly string[]> {
  const listedBy = async (host: RemoteHost): Promise<readonly UnsafeSetting[]> => {
    const { output } = await host.reknit(['status', '--local', '--json']);
    return attempt(() => JSON.parse(output).unsafe) ?? [];
  };
  const all = (await Promise.all(hosts.map(listedBy))).flat();
  return [...new Set(all.map(({ text }) => `Unsafe, and still running: ${text}`))];
}
