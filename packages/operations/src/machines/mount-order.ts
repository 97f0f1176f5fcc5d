// Orders a unit after the mounts of the declared data. systemd does not wait for a `nofail` mount by itself, and with
// `RequiresMountsFor` one missing disk would keep the agent and all its programs down. So the unit names each directory that could be
// a mount point in `After`, where systemd ignores a mount that does not exist, and goes on when one fails.
import { posix } from 'node:path';
import { fillIn } from '@reknit/config';
import type { ReknitFile } from '@reknit/host/components';

const HEADING = '# The possible mounts of the declared data. Reknit rewrites the next line.';
const WRITTEN = new RegExp(`^${HEADING}\\n.*\\n`, 'm');
/** systemd refuses a longer name. */
const UNIT_NAME_MAX = 255;

/** An instance keeps its name when its host moves in the list, so the directories of all instances count on every host. */
export function declaredDirectories({ components, backup }: ReknitFile): readonly string[] {
  const data = components.flatMap(({ name, cwd, kind, replication }) => {
    const path = kind?.settings.data;
    if (typeof path !== 'string') return [];
    const absolute = posix.resolve(cwd, path);
    const ofInstances = replication?.peers.map(({ subject, port }, at) =>
      fillIn(absolute, { component: name, subject, instance: `${at + 1}`, port: `${port}` }),
    );
    return ofInstances ?? fillIn(absolute, { component: name });
  });
  const backups = [backup?.to, ...components.flatMap((each) => [each.backup?.to, each.backup?.scratch])];
  return [...data, ...backups.flatMap((path) => (path?.startsWith('/') ? path : []))];
}

/** Replaces the order that an earlier call has written, and keeps every other line. */
export function withMountOrder(unit: string, directories: readonly string[]): string {
  const mounts = [...new Set(directories.flatMap(mountUnitsOf))].sort();
  const lines = mounts.length === 0 ? '' : `${HEADING}\nAfter=${mounts.join(' ')}\n`;
  return unit.replace(WRITTEN, '').replace(/^\[Unit\]\n(Description=.*\n)?/m, (start) => start + lines);
}

/** Names the directory and its parents as `systemd-escape --path --suffix=mount` does. */
function mountUnitsOf(directory: string): readonly string[] {
  const escaped = directory
    .replace(/^\/+/, '')
    .replace(/^\.|[^\w:./]/gu, (character) => Buffer.from(character).toString('hex').replace(/../g, '\\x$&'));
  const parts = escaped.split('/').filter(Boolean);
  return parts.map((_, at) => `${parts.slice(0, at + 1).join('-')}.mount`).filter(({ length }) => length <= UNIT_NAME_MAX);
}
