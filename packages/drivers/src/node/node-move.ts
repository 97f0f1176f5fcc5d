// Moves a member to another host, where it is a new replica with the old name and a new address. Before its first start
// the store is told, in one change, that it replaces the lost member: it joins as a learner, votes once it has caught up,
// and only then is the old member removed.
//
// Nothing here waits for it to catch up. The store finishes the change itself, whichever process dies, and the
// verification checks the result.
import { type Millis, messageOf } from '@reknit/base';
import { createClient } from '@reknit/client';
import type { ActOutcome, Order } from '@reknit/recovery';
import type { Disk } from '@reknit/runtime';
import type { ConnectionOptions } from './clients.js';
import { asidePath, setAside } from './set-aside-data.js';

/** The call returns once the change is in the log, but an election may have to finish first. */
const ANNOUNCE_TIMEOUT_MS: Millis = 10_000;

export interface NodeMoveOptions {
  readonly disk: Disk;
  /** The client URLs of all members, whichever agent supervises them. */
  readonly endpoints: readonly string[];
  readonly connection: ConnectionOptions;
}

export interface MovedMember {
  readonly name: string;
  readonly dataDir: string;
  readonly peerUrl: string | undefined;
}

/** A repeated order replaces the member only once. */
export async function replaceLostMember(
  { disk, endpoints, connection }: NodeMoveOptions,
  { name, dataDir, peerUrl }: MovedMember,
  order: Order,
): Promise<ActOutcome> {
  if (peerUrl === undefined) return { kind: 'nowhere', detail: 'its peer URL is not among its flags' };
  const aside = asidePath(dataDir, order);
  if (!disk.exists(aside)) {
    const client = createClient({ endpoints, keyspace: '_system', ...connection });
    try {
      const { members, epoch } = await client.configuration.show({ timeoutMs: ANNOUNCE_TIMEOUT_MS });
      const lost = members.find((member) => member.name === name && !member.peerUrls.includes(peerUrl));
      const change = lost === undefined ? { kind: 'add' as const } : { kind: 'replace' as const, member: lost.id };
      const id = `${order.incident}/${order.step}/${order.attempt}`;
      if (!members.some((member) => member.peerUrls.includes(peerUrl)))
        await client.configuration.change({ ...change, peerUrls: [peerUrl] }, { id, epoch, timeoutMs: ANNOUNCE_TIMEOUT_MS });
    } catch (error) {
      return { kind: 'retry', detail: messageOf(error) };
    } finally {
      client.close();
    }
    setAside(disk, dataDir, aside);
  }
  return { kind: 'done', detail: `${name} takes its place anew at ${peerUrl}, and has its data from its peers` };
}
