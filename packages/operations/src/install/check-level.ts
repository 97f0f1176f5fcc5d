// Asks the new program whether it can run beside what runs, before any file is replaced or a new host joins with it.
// Each host answers, because only it sees its own proxies.
import type { PlannedHost } from './check-network.js';
import { HostError } from './host-error.js';
import { failureOf } from './ssh.js';

/** Needs the uploaded program on the hosts. @throws OperationError */
export async function checkLevel(hosts: readonly PlannedHost[]): Promise<void> {
  for (const { host } of hosts.filter(({ plan }) => plan.program === 'upgrade' && plan.isRunning)) {
    const ended = await host.reknit(['upgrade', '--check-level'], { home: 'next' });
    // The tarball of 0.7.0 does not know the flag, and exits with 2.
    if (ended.code === 1) throw new HostError(host.name, failureOf(ended), 'nothing was changed');
  }
}
