// Finds a process by the token in its environment. An agent needs this if its predecessor died between starting a process
// and recording its pid. Where /proc cannot tell (another platform, another user), the answer is "not found", and only
// the lock of the data directory keeps two processes of a node apart.
import { environmentOf, listPids } from './proc-table.js';

export const LAUNCH_VARIABLE = 'REKNIT_LAUNCH';

export function findPidByLaunch(token: string): number | undefined {
  const wanted = `${LAUNCH_VARIABLE}=${token}`;
  return listPids().find((pid) => environmentOf(pid).includes(wanted));
}
