// Asks the new program whether it can run beside what runs, before any file is replaced or a new host joins with it.
import type { PlannedHost } from './check-network.js';
import { HostError } from './host-error.js';
import { failureOf } from './ssh.js';

/** Needs the uploaded program on the hosts. @throws OperationError */
export async function checkLevel(hosts: readonly PlannedHost[]): Promise<void> {
  const asked = hosts.find(({ plan }) => plan.program === 'upgrade' && plan.isRunning)?.host;
  const ended = await asked?.reknit(['upgrade', '--check-level'], { home: 'next' });
  // The tarball of 0.7.0 does not know the flag, and exits with 2.
  if (asked !== undefined && ended?.code === 1) throw new HostError(asked.name, failureOf(ended), 'nothing was changed');
}
