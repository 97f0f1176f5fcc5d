// What a look at the machine could not see.
import type { Discovery, Lack, Owners } from '@reknit/owners';
import { unreachableError } from '../common/operation-error.js';

const OF_PROCESSES: Lack = {
  what: 'processes',
  isFault: false,
  text: "The sockets and files of other users' processes cannot be read, so all running units are listed, and causes may be missed. Use sudo.",
};

export async function lacksOf(owners: Owners, { hasUnreadSockets }: Discovery): Promise<readonly Lack[]> {
  const ofOwners = await Promise.all(Object.values(owners).map((owner) => owner.lacks()));
  return [...ofOwners.flat(), ...(hasUnreadSockets ? [OF_PROCESSES] : [])];
}

/** An empty list must not look like a healthy machine. @throws OperationError */
export function requireOwner({ answered }: Discovery, lacks: readonly Lack[]): void {
  if (answered.length > 0) return;
  if (lacks.length > 0) throw unreachableError('neither systemd nor Docker answers', lacks.map(({ text }) => text).join(' '));
  throw unreachableError('this machine runs neither systemd nor Docker', 'let Reknit start your program:  reknit run -- COMMAND');
}
