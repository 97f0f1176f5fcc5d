// Gives the engine what it needs to keep the upstream files of this host.
import { join } from 'node:path';
import type { UpstreamsOptions } from '@reknit/fleet';
import type { ProcessComponent } from '@reknit/kinds';
import { createUpstreamsDriver } from '@reknit/programs';
import { listsOf } from '@reknit/proxy';
import * as v from 'valibot';
import { UPSTREAMS_MEMORY } from '../generated/reports.js';
import type { AgentConfig } from './agent-config.js';
import { agentDirectory, componentsDirectory } from './agent-files.js';
import type { AgentPlatform } from './platform.js';

export function upstreamsOptionsOf(
  { dataDir, gossip }: AgentConfig,
  { runtime, instruments, processes }: AgentPlatform,
  components: () => readonly ProcessComponent[],
): UpstreamsOptions {
  const directory = join(agentDirectory(dataDir), 'upstreams');
  return {
    driver: createUpstreamsDriver({
      runtime,
      instruments,
      directory,
      platform: processes,
      isMemory: (value) => v.is(UPSTREAMS_MEMORY, value),
    }),
    declared: () => [
      ...components().flatMap(({ upstreams = [] }) => upstreams),
      ...listsOf(components(), componentsDirectory(dataDir)),
    ],
    address: gossip?.listen.replace(/:\d+$/, ''),
  };
}
