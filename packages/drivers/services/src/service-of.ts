// Tells which unit or container a process stands for.

import { entryOf } from '@reknit/linux';
import type { Owner } from '@reknit/owners';
import { cgroupOf, createOwners } from '@reknit/owners';
import type { ServiceName } from './standing.js';

/** A job of cron, or a program in a login of sshd, is in that unit without being its service. It has a session of its own. */
async function nameAt(owner: Owner, pid: number): Promise<string | undefined> {
  const name = await owner.serviceOf(pid);
  const main = name === undefined ? undefined : (await owner.read(name)).pid;
  if (main === undefined) return undefined;
  const session = entryOf(main)?.session;
  let entry = entryOf(pid);
  while (entry !== undefined && entry.pid !== main && (owner.kind === 'container' || entry.session === session))
    entry = entryOf(entry.parent);
  return entry?.pid === main ? name : undefined;
}

/** Returns undefined if it has no owner, or if that cannot be asked. */
export async function serviceOfProcess(pid: number): Promise<ServiceName | undefined> {
  if (cgroupOf(pid) === cgroupOf(process.pid)) return undefined;
  const owners = createOwners();
  try {
    for (const owner of [owners.container, owners.unit]) {
      const name = await nameAt(owner, pid).catch(() => undefined);
      if (name !== undefined) return { kind: owner.kind, name };
    }
    return undefined;
  } finally {
    for (const owner of Object.values(owners)) owner.close();
  }
}
