// Finds out from the members' logs why a start failed, for the time in which no agent can say it.

import { ownRemoval } from '@reknit/host/agent';
import { readRefusal } from '@reknit/members';
import { createNodeDisk } from '@reknit/runtime/node';
import { readAgentConfig } from '../layout/agent-config.js';

/** Returns the cause and the cure if a member refused its last start. Without that cure, another start fails in the same way. */
export function lastRefusal(dataDir: string): string | undefined {
  const config = readAgentConfig(dataDir);
  const removal = config && ownRemoval(config);
  if (removal !== undefined) return `this host was removed from its fleet by ${removal.by}`;
  const disk = createNodeDisk();
  for (const { name, logFile } of config?.nodes ?? []) {
    const refusal = readRefusal(disk, logFile);
    if (refusal !== undefined) return `the last start of ${name} failed: ${refusal.detail}`;
  }
  return undefined;
}
