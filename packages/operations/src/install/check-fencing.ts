// A host whose fencing watchdog does not work would leave its database without a failover, so an upgrade tests that first.
import { parseReknitFile } from '@reknit/host/components';
import type { PlannedHost } from './check-network.js';
import { HostError } from './host-error.js';
import { confirmFlag } from './remote-host.js';
import { failureOf } from './ssh.js';

/** Needs the uploaded program on the hosts. @throws OperationError */
export async function checkFencing(hosts: readonly PlannedHost[], configDir: string, confirm?: readonly string[]): Promise<void> {
  for (const { host, plan } of hosts) {
    if (plan.program !== 'upgrade' || !mayHaveToFence(host.name, host.machine.facts.yaml ?? '', configDir)) continue;
    const ended = await host.reknit(['upgrade', '--check', ...confirmFlag(confirm)], { home: 'next' });
    if (ended.code === 1) throw new HostError(host.name, failureOf(ended), 'nothing was changed');
  }
}

/** A file that names a driver's module may be readable only on its host. */
function mayHaveToFence(host: string, yaml: string, configDir: string): boolean {
  const read = parseReknitFile(yaml, configDir);
  if (!read.ok) return true;
  const databases = read.file.components.flatMap(({ replication }) => replication ?? []);
  return databases.some(({ peers }) => peers.length > 1 && peers.some((peer) => (peer.host ?? host) === host));
}
