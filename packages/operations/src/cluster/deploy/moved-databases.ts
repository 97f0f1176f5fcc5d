// `apply --fleet` resolves the file's paths once, in its own folder. A host that has started from another folder would get a new data
// directory for a database, although nobody has edited its place.

import { isAbsolute, normalize, resolve } from 'node:path';
import { valuesOf } from '@reknit/config/read';
import { hostsOf } from '@reknit/host/agent';
import { type ReknitFile, readReknitText } from '@reknit/host/components';
import { invalidError } from '../../common/operation-error.js';
import type { Hosts } from './changed-hosts.js';

/** Whether a directory can be what a relative path means in some folder. */
function endsIn(directory: string, relative: string): boolean {
  const tail = normalize(`/${relative}`).replace(/\/$/, '');
  return directory.endsWith(tail);
}

/** @throws OperationError */
export async function refuseMovedDatabases(path: string, { components }: ReknitFile, hosts: Hosts): Promise<void> {
  const written = Object(valuesOf(readReknitText(path))).components;
  const following = components.flatMap((database) => {
    const [{ cwd = '.' } = {}, { data }] = [written?.[database.name], Object(database.kind?.settings)];
    const follows = database.replication !== undefined && !isAbsolute(`${cwd}`) && !isAbsolute(`${data}`);
    return follows ? { database, cwd: `${cwd}`, data: `${data}` } : [];
  });
  if (following.length === 0) return;
  const { shares } = await hosts.ask({ kind: 'read' });
  for (const { database, cwd, data } of following)
    for (const share of shares.filter(({ host }) => hostsOf(database).includes(host))) {
      const present = share.components.find(({ name }) => name === database.name);
      if (present === undefined || !endsIn(present.cwd, cwd)) continue;
      const [from, to] = [present, database].map((each) => resolve(each.cwd, data));
      if (Object(present.kind?.settings).data === data && from !== to)
        throw invalidError(
          `${database.name} on ${share.host} would move from ${from} to ${to}, because every host gets the paths of this file's folder`,
          "apply each host's own file there without --fleet, or name the directory with an absolute  data:",
        );
    }
}
