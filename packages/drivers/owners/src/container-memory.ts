// With cgroup version 2, systemd often removes a container's control group before Docker has read that the kernel killed its process.
// Docker then reports only SIGKILL. systemd logs the kill for the container's scope.
import { lastWordsAbout } from './journal.js';
import type { Environment } from './systemctl.js';

export const KILLED_CODE = 137;
/** An earlier kill has hit another process of the container, or another invocation. */
const BEFORE_EXIT_MS = 2000;

/** Returns false also if the journal cannot be read. */
export async function wasKilledForMemory(env: Environment, id: string, exitAt: number): Promise<boolean> {
  const said = await lastWordsAbout(env, `docker-${id}.scope`).catch(() => []);
  return said.some(({ event, line }) => event?.kind === 'out-of-memory' && Math.abs(exitAt - line.at) < BEFORE_EXIT_MS);
}
