// Finds out whether the other voters of a group can spare a living one: by what is known here, and by asking them. It takes the
// group's repair lock first, so that two agents never count on the same majority.

import { messageOf } from '@reknit/base';
import type { HostContext } from './host-context.js';

/** Returns undefined if they can spare it. */
export async function findMajorityRisk(host: HostContext, subject: string): Promise<string | undefined> {
  const { store, driver, settings, repairLock } = host;
  const { group, voters } = host.policy(subject);
  if (voters !== true) return undefined;
  const inHand = await repairLock.take(group, subject);
  if (inHand !== undefined) return `could cost the majority: ${inHand}`;
  const lack = await driver.lackWithout(subject).catch((error: unknown) => `could cost the majority: ${messageOf(error)}`);
  const others = host.beside(subject);
  if (lack !== undefined || others.length === 0) return lack;
  const living = others.filter(({ isUp }) => isUp);
  if (living.length * 2 <= others.length + 1) {
    const missing = others.filter(({ isUp }) => !isUp).map((other) => other.subject);
    return `would leave ${living.length} of ${others.length + 1}, no majority: ${missing.join(', ')} is not healthy`;
  }
  // The engine's records may stand elsewhere, so the members themselves are asked for a read that needs their majority.
  const timeoutMs = settings.probeTimeoutMs;
  const reads = living.map((other) =>
    store.get('default', 'reknit/canary', { endpoint: driver.endpoint(other.subject), timeoutMs }),
  );
  return await Promise.any(reads).then(
    () => undefined,
    ({ errors: [error] }: AggregateError) => `could cost the majority: no quorum answers (${messageOf(error)})`,
  );
}
