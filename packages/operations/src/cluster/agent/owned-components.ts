// What commands add for the units and containers of a deployment.

import { discovers } from '@reknit/config';
import type { AgentConfig } from '@reknit/host/agent';
import { createOwners } from '@reknit/owners';
import { componentCalled } from '@reknit/services';
import { orElse } from '../../common/files.js';
import { warnings } from '../../common/progress.js';
import { findCluster } from '../deployment/find-cluster.js';
import { readConfigWithFound } from '../layout/agent-config.js';

const configAt = (endpoints: string | undefined): Partial<AgentConfig> =>
  orElse(() => readConfigWithFound(findCluster(endpoints).dataDir!), undefined) ?? {};

/** Replaces what systemd or Docker calls a service by the name of its component. Other names stay as they are. */
export async function componentsCalled(endpoints: string | undefined, names: readonly string[]): Promise<readonly string[]> {
  const { components = [] } = configAt(endpoints);
  if (!components.some(({ policy }) => policy.isOwned)) return names;
  return await Promise.all(names.map((name) => (name === 'agent' ? name : componentCalled(name, components))));
}

/** An answer that rests on an unread journal must say so. The agent runs as this user, and so lacks the same. */
export async function warnOfLacks(endpoints: string | undefined): Promise<void> {
  if (process.geteuid?.() === 0) return;
  const { components = [], watch } = configAt(endpoints);
  const owners = Object.values(createOwners()).filter(
    ({ kind }) => discovers(watch) || components.some((each) => each[kind] !== undefined),
  );
  for (const { text } of (await Promise.all(owners.map((owner) => owner.lacks()))).flat()) warnings.publish(`reknit: ${text}`);
  for (const owner of owners) owner.close();
}
