// Moves a member to another host, where it is a new replica with the old name and a new address. Before its first start
// the store is told, in one change, that it replaces the lost member: it joins as a learner, votes once it has caught up,
// and only then is the old member removed.
//
// Nothing here waits for it to catch up. The store finishes the change itself, whichever process dies, and the
// verification checks the result.

import { type Millis, messageOf } from '@reknit/base';
import type { Client } from '@reknit/client';
import type { ActOutcome, Order } from '@reknit/model';
import type { Disk } from '@reknit/runtime';
import type { WithClient } from './clients.js';
import { type ActingNode, flagOf } from './node-actions.js';
import { asidePath, setAside } from './set-aside-data.js';

/** The call returns once the change is in the log, but an election may have to finish first. */
const ANNOUNCE_TIMEOUT_MS: Millis = 10_000;

/** A repeated order replaces the member only once. */
export async function replaceLostMember(disk: Disk, withClient: WithClient, node: ActingNode, order: Order): Promise<ActOutcome> {
  const { name, dataDir } = node;
  const peerUrl = flagOf(node, 'initial-advertise-peer-urls');
  if (peerUrl === undefined) return { kind: 'nowhere', detail: 'its peer URL is not among its flags' };
  const aside = asidePath(dataDir, order);
  if (!disk.exists(aside)) {
    try {
      await withClient('_system', (client) => announce(client, name, peerUrl, order));
    } catch (error) {
      return { kind: 'retry', detail: messageOf(error) };
    }
    setAside(disk, dataDir, aside);
  }
  return { kind: 'done', detail: `${name} rejoins at ${peerUrl}, and fetches its data from its peers` };
}

async function announce(client: Client, name: string, peerUrl: string, order: Order): Promise<void> {
  const { members, epoch } = await client.configuration.show({ timeoutMs: ANNOUNCE_TIMEOUT_MS });
  if (members.some((member) => member.peerUrls.includes(peerUrl))) return;
  const lost = members.find((member) => member.name === name);
  const change = lost === undefined ? { kind: 'add' as const } : { kind: 'replace' as const, member: lost.id };
  const id = `${order.incident}/${order.step}/${order.attempt}`;
  await client.configuration.change({ ...change, peerUrls: [peerUrl] }, { id, epoch, timeoutMs: ANNOUNCE_TIMEOUT_MS });
}
