// Tells scripts and systemd that the member serves clients. Scripts wait for etcd's exact log messages, so these must not change.
import { execFile } from 'node:child_process';
import type { Logger } from '@reknit/runtime';
import { splitUrl } from './flags/flag-values.js';
import type { MemberSettings } from './flags/settings.js';

/** systemd-notify waits up to five seconds for systemd to read its message. */
const NOTIFY_TIMEOUT_MS = 10_000;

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
  notifySystemd(log);
}

/**
 * Node cannot write to a Unix datagram socket, so `systemd-notify` sends `READY=1`. Only as root can it send in the name of its
 * parent; otherwise the unit needs `NotifyAccess=all`. A member that an agent has launched is not the unit's main process.
 */
function notifySystemd(log: Logger): void {
  const { NOTIFY_SOCKET = '', REKNIT_LAUNCH } = process.env;
  if (NOTIFY_SOCKET === '' || REKNIT_LAUNCH !== undefined) return;
  execFile('systemd-notify', ['--ready'], { timeout: NOTIFY_TIMEOUT_MS }, (error) => {
    if (error === null)
      return log.log('info', 'sent READY=1 to systemd; if the unit keeps activating, it needs NotifyAccess=all');
    log.log('error', 'cannot send READY=1 to systemd; put systemd-notify in PATH, or use Type=exec', { cause: error.message });
  });
}
