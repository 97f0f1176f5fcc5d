// Compares what a command wants to run with what the directory's running agent was configured with.

import { isDeepStrictEqual } from 'node:util';
import { areSameComponents } from '@reknit/host/agent';
import { invalidError } from '../../common/operation-error.js';
import { type AgentSettings, configuredComponents, etcdIn, readAgentConfig } from '../layout/agent-config.js';
import { changesKeyspacePorts } from '../layout/keyspace-ports.js';
import type { Layout } from '../layout/layout.js';
import { changesPlacementFlags } from '../layout/placement-flags.js';
import { withDeclaredLinks } from '../layout/restored-releases.js';
import { changesStorageFlags } from '../layout/storage-flags.js';

/** A command that declares no components attaches to those that run. */
export function checkRunningAgent(
  dataDir: string,
  {
    components = [],
    onOtherComponents,
    storageFlags,
    placementFlags,
    keyspacePorts,
    layout,
  }: AgentSettings & { readonly layout: Layout; readonly onOtherComponents?: string | undefined },
  tell: (text: string) => void,
): void {
  if (changesStorageFlags(readAgentConfig(dataDir), storageFlags))
    tell(
      'the running members keep their autoCompaction, quota, rebuildAfter and copyRate until  reknit down  and  reknit up -f FILE',
    );
  if (changesPlacementFlags(readAgentConfig(dataDir), placementFlags))
    tell('the running members keep their placement until  reknit down  and  reknit up -f FILE');
  if (changesKeyspacePorts(readAgentConfig(dataDir), layout, keyspacePorts))
    tell('the running members keep the clientPort of each keyspace until  reknit down  and  reknit up -f FILE');
  const store = readAgentConfig(dataDir)?.store;
  if (store !== undefined && !isDeepStrictEqual(store, etcdIn(layout))) {
    const [cause, cure] = [
      `the running agent has other settings for its store, ${store.endpoints.join(',')}`,
      'change them with  reknit apply -f FILE , or after  reknit down',
    ];
    if (onOtherComponents !== 'attach') throw invalidError(cause, cure);
    tell(`${cause}; ${cure}`);
  }
  const configured = withDeclaredLinks(dataDir, configuredComponents(dataDir), components);
  if (components.length === 0 || areSameComponents(configured, components)) return;
  if (onOtherComponents === 'attach')
    return tell('the running agent keeps its components; change them with  reknit apply -f FILE');
  throw invalidError(
    `${dataDir} is in use with different components`,
    'change what runs there with  reknit apply -f FILE , or choose another directory for them with --data',
  );
}
