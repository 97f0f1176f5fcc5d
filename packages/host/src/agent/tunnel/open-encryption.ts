// Gives the databases of a fleet with `tls` the tunnel of this host, and the addresses of the others.
import { join } from 'node:path';
import { tunnelPortOf } from '@reknit/config';
import type { Runtime } from '@reknit/runtime';
import type { AgentConfig } from '../agent-config.js';
import { agentDirectory, componentsDirectory } from '../agent-files.js';
import { rememberedRoles } from '../replication.js';
import { Encryption } from './encryption.js';

/** It is called before the engine starts, so that only the instances of earlier agents count as existing. */
export function openEncryption(config: AgentConfig, runtime: Runtime): Encryption | undefined {
  const { tls, dataDir } = config;
  const host = config.gossip?.host;
  if (tls === undefined || host === undefined) return undefined;
  const existing = rememberedRoles(componentsDirectory(dataDir));
  return new Encryption({
    runtime,
    directory: join(agentDirectory(dataDir), 'tunnel'),
    tls,
    host,
    listenHost: config.gossip?.listenHost?.replace(/^\[|\]$/g, ''),
    hasRun: (key) => existing.includes(key),
    tunnels() {
      const { names, listen, tunnelPort } = config.gossip!;
      const tunnelAt = (agent: string) => ({
        address: agent.replace(/^\[|\]?:\d+$/g, ''),
        port: tunnelPortOf(agent, tunnelPort),
      });
      return new Map(Object.entries({ ...names, [listen]: host }).map(([agent, name]) => [name, tunnelAt(agent)]));
    },
  });
}
