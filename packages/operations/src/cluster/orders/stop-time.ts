// Tells systemd that a stop has begun, and how long it may take.

import { ENGINE_DEFAULTS } from '@reknit/engine';
import { HANDOVER_WITHIN_MS } from '@reknit/fleet';
import type { Systemd } from '@reknit/host/systemd';
import { configuredComponents, readAgentConfig } from '../layout/agent-config.js';

/** This covers the members, and the replacement of an agent that hangs during the stop. */
const BASE_MS = 120_000;

/** In the worst case every component waits for the one before it, and uses up its grace and the time of its hook. */
export async function announceStopping(systemd: Systemd | undefined, dataDir: string): Promise<void> {
  if (systemd === undefined) return;
  const withinMs = configuredComponents(dataDir).reduce(
    (sum, { stop, hooks }) => sum + (stop.graceMs ?? ENGINE_DEFAULTS.stopGraceMs) + (hooks?.['after-stop']?.timeoutMs ?? 0),
    BASE_MS + (readAgentConfig(dataDir)?.gossip === undefined ? 0 : HANDOVER_WITHIN_MS),
  );
  await systemd.notify('STOPPING=1', `EXTEND_TIMEOUT_USEC=${Math.ceil(withinMs) * 1000}`, 'STATUS=Stopping gracefully');
}
