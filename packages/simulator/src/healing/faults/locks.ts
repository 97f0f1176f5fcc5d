// These faults hit the clients of the store.
import type { Millis } from '@reknit/base';
import type { Client } from '@reknit/client';
import type { FaultScene, HealingFault } from './healing-fault.js';

const TTL_S = 120;
const RENEWED_EVERY: Millis = 10_000;
/** The holder lives long enough to be seen renewing its lease. */
const HOLDER_LIVES: Millis = 35_000;
/** The waiter lives until it certainly has the lock, which is at the latest when the holder's lease ends. */
const WAITER_LIVES: Millis = HOLDER_LIVES + TTL_S * 1000;

/** The holder of a lock dies while its lease will last for minutes, and another client waits. */
export const LEAKED_LOCK: HealingFault = {
  kind: 'leaked-lock',
  right: 'leaked-lock',
  response: 'heal',
  strikes: 'leader',
  approved: true,
  // An agent that has not seen the holder renew cannot know that it is gone.
  passesAfter: WAITER_LIVES,
  strike: (scene) => void contend(scene),
};

async function contend(scene: FaultScene): Promise<void> {
  await compete(scene, HOLDER_LIVES);
  await compete(scene, WAITER_LIVES);
}

/** Competes as etcd's clients do, with a key that is named after the lease. */
async function compete({ client, after }: FaultScene, livesFor: Millis): Promise<void> {
  const { ID: lease } = await client.leases.grant({ ttl: TTL_S });
  await client.kv.put({ key: `jobs/${lease.toString(16)}`, value: '', lease });
  for (let at = RENEWED_EVERY; at < livesFor; at += RENEWED_EVERY) after(at, () => void renew(client, lease));
}

/** A failed renewal is made up for by the next one. */
const renew = (client: Client, lease: bigint): Promise<unknown> => client.leases.keepAliveOnce(lease).catch(() => undefined);
