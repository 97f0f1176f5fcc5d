// Finds why the restart of a service that still serves needs an approval: it may not come back, or it takes others with it.
import { join } from 'node:path';
import { type Message, say } from '@reknit/base/codes';
import { CONFIG_FILE } from '@reknit/examine';
import { type Mount, onMountOf, readMounts } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { ServiceDeclaration } from '@reknit/owners';
import { OWNER_NAMES, type ServiceName } from './standing.js';

/** A tree of settings such as /etc/nginx has a few dozen entries. */
const ENTRIES_MAX = 200;
const SETTINGS_DIRECTORY = /^\/etc\/.|\/(?:conf|config|conf\.d)$/;

export interface RiskQuestion extends ServiceName {
  readonly declaration: ServiceDeclaration | undefined;
  /** The running services that depend on its process. */
  readonly dependants: readonly string[];
  /** The files that `config:` names. */
  readonly config: readonly string[];
  /** The start of its invocation, in milliseconds since 1970. */
  readonly since: number;
  /** A declared `check` runs before the restart. */
  readonly hasCheck: boolean;
}

/** Debian names the directory after the package, and the unit often `PACKAGE-server` or `PACKAGE@INSTANCE`. */
export const packageOf = (unit: string): string =>
  unit.replace(/(?:-server|-daemon)?(?:@.*)?$/, '').replace(/^mariadb$/, 'mysql');

/** Returns the files and directories of this machine that its next start reads. The files of Compose are read only by `compose up`. */
function settingsOf({ kind, name }: ServiceName, { files, command, mounts }: ServiceDeclaration): readonly string[] {
  const isSettings = (path: string): boolean => CONFIG_FILE.test(path) || SETTINGS_DIRECTORY.test(path) || path.endsWith('.env');
  if (kind === 'container') return mounts.flatMap(({ source, target }) => (isSettings(target) ? source : []));
  const named = command.flatMap((word) => word.split('=')).filter((word) => word.startsWith('/') && isSettings(word));
  return [...files, ...named, `/etc/${packageOf(name)}`];
}

export async function findRisk(question: RiskQuestion): Promise<Message | undefined> {
  const { kind, name, declaration, dependants, config, since, hasCheck } = question;
  const names = dependants.join(', ');
  if (dependants.length > 0)
    return kind === 'unit'
      ? say('owner.restarts-others', { owner: OWNER_NAMES[kind], names })
      : say('owner.cuts-off-others', { names });
  if (hasCheck || declaration === undefined) return undefined;
  const path = declaration.hasUnloadedEdits
    ? (declaration.files[0] ?? name)
    : await findEdited(new Set([...config, ...settingsOf(question, declaration)]), since, readMounts());
  return path === undefined ? undefined : say('owner.edited', { path });
}

async function findEdited(paths: Set<string>, since: number, mounts: readonly Mount[]): Promise<string | undefined> {
  for (const path of paths) {
    const stats = await onMountOf(path, mounts, (at) => fs.promises.stat(at));
    // A file that was moved into place keeps its modification time, and a removed one shows only in its directory.
    if (stats !== undefined && stats.ctimeMs > since) return path;
    const names = stats?.isDirectory() ? await onMountOf(path, mounts, (at) => fs.promises.readdir(at)) : undefined;
    for (const name of (names ?? []).slice(0, Math.max(0, ENTRIES_MAX - paths.size))) paths.add(join(path, name));
  }
  return undefined;
}
