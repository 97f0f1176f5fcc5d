// Tells scripts and systemd that the member serves clients. Scripts wait for etcd's exact log messages, so these must not change.
import type { Logger } from '@reknit/runtime';
import type { Systemd } from '../systemd.js';
import { splitUrl } from './flags/flag-values.js';
import type { MemberSettings } from './flags/settings.js';

export function announceReady(log: Logger, { listeners }: MemberSettings, id: bigint): void {
  const memberId = id.toString(16);
  log.log('info', 'published local member to cluster through raft', { memberId });
  for (const { secure, address } of [...listeners.clientUrls, ...listeners.httpUrls].map(splitUrl)) {
    const message = secure
      ? 'serving client traffic securely'
      : 'serving client traffic insecurely; this is strongly discouraged!';
    log.log('info', message, { address });
  }
  const clients = listeners.clientUrls.map((url) => splitUrl(url).address);
  log.log('info', 'ready to serve client requests', { clients, memberId });
}

export async function notifySystemd(log: Logger, systemd: Systemd): Promise<void> {
  const cause = await systemd.notify('--ready');
  if (cause === undefined) log.log('info', 'sent READY=1 to systemd; if the unit keeps activating, it needs NotifyAccess=all');
  else log.log('error', 'cannot send READY=1 to systemd; put systemd-notify in PATH, or use Type=exec', { cause });
}
