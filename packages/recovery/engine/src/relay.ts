// Follows an incident that has gone to another host, through the store, and tells its progress here: the command that began it
// listens to this agent, and ends when the incident is closed.
import type { Millis } from '@reknit/base';
import { compareProgress, decodeIncident, formatSeconds, type Incident, incidentKey, isClosed } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import type { HostContext } from './host-context.js';
import type { Reporter } from './reporter.js';

/** A person at a terminal does not notice the delay. */
const LOOK_EVERY_MS: Millis = 250;
/** Longer than a start and a verification may take by default. Their declared lengths are added. */
const SILENCE_MAX_MS: Millis = 3 * 60_000;

/** Never rejects. */
export async function relayIncident(host: HostContext, reporter: Reporter, handedOver: Incident): Promise<void> {
  const { id, subject } = handedOver;
  const { clock } = host.runtime;
  const { startWithinMs = 0, soakMs = 0 } = host.policy(subject);
  const limitMs = SILENCE_MAX_MS + startWithinMs + soakMs;
  let last = handedOver;
  for (let heardAt = clock.now(); clock.now() - heardAt < limitMs; await sleep(clock, LOOK_EVERY_MS)) {
    const read = await readIncident(host, id);
    // An incident that has come back is told by this agent itself.
    if (host.hasEnded || host.journal.memory.incidents.has(id)) return;
    if (read === undefined || compareProgress(read, last) <= 0) continue;
    if (read.phase.kind !== last.phase.kind) reporter.relay(read, 'follows', `${subject}: ${describeProgress(host, read)}`);
    if (isClosed(read)) return;
    last = read;
    heardAt = clock.now();
  }
  reporter.relay(
    last,
    'gives-up',
    `${subject}: no other host has reported on it for ${formatSeconds(limitMs)}; see  reknit why ${subject}`,
  );
}

async function readIncident({ store, settings }: HostContext, id: string): Promise<Incident | undefined> {
  const found = await store.get('_system', incidentKey(id), { timeoutMs: settings.probeTimeoutMs }).catch(() => undefined);
  const incident = found === undefined ? undefined : decodeIncident(found.value);
  return incident?.id === id ? incident : undefined;
}

function describeProgress({ places }: HostContext, { subject, phase }: Incident): string {
  return `${phase.kind}: ${'reason' in phase ? phase.reason : `it ${places.elsewhere(subject) ?? 'has moved'}`}`;
}
