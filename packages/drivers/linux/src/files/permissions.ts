// Decides from a file's mode what another user may do with it. Access control lists are not read.
import type { Stats } from 'node:fs';
import { readText } from '../processes/proc-table.js';

const BITS = { read: 4, write: 2, enter: 1 } as const;
const STICKY = 0o1000;

export type Permission = keyof typeof BITS;

export function isPermitted(user: number, permission: Permission, { uid, gid, mode }: Stats): boolean {
  // An owner can change the mode.
  if (uid === user) return true;
  // In a directory such as /tmp, root could replace files that the user cannot.
  if (permission === 'write' && (mode & STICKY) !== 0) return false;
  const [forGroup, forOthers] = [((mode >> 3) & BITS[permission]) !== 0, (mode & BITS[permission]) !== 0];
  return forGroup !== forOthers && isInGroup(user, gid) ? forGroup : forOthers;
}

export function isInGroup(user: number, group: number): boolean {
  const [name, , , primary] = rowOf('/etc/passwd', user);
  const [, , , members = ''] = rowOf('/etc/group', group);
  return name !== undefined && (primary === `${group}` || members.split(',').includes(name));
}

const rowOf = (file: string, id: number): readonly string[] =>
  readText(file)
    .split('\n')
    .map((line) => line.split(':'))
    .find((row) => row[2] === `${id}`) ?? [];
