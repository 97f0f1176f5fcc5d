// A database's role may stop the process that an order has just started, for example to rewind its data. That ends the incident,
// but not the work that the operator waits for.
import { means } from '@reknit/base/codes';
import type { AgentStatus } from '@reknit/host/agent';
import type { Incident } from '@reknit/recovery';
import { sleep, uptimeMs } from '../common/sleep.js';
import { follow } from './follow.js';
import type { Site } from './site.js';

/** Only a new copy of a large database takes longer. */
const REJOINS_WITHIN_MS = 10 * 60_000;
const LOOK_EVERY_MS = 250;

type Rejoin = 'pending' | 'done' | { readonly failure: string };

export const isStoppedForRole = ({ phase }: Incident): boolean =>
  phase.kind === 'expired' && means({ text: phase.reason, ...phase }, 'incident.stopped-for-role');

function judge({ subjects, open }: AgentStatus, subject: string): Rejoin {
  const own = subjects.find((each) => each.subject === subject);
  if (own === undefined) return { failure: 'it is no longer declared' };
  const { state, incident, escalated, joining, writes, summary = state } = own;
  if (joining?.isFailing === true || joining?.isKept === true) return { failure: joining.text };
  const needsApproval = open.some(({ id, phase }) => id === incident && phase.kind === 'awaiting-approval');
  if (needsApproval || escalated !== undefined || state === 'parked' || state === 'halted') return { failure: summary };
  return state === 'living' && incident === undefined && joining === undefined && writes !== undefined ? 'done' : 'pending';
}

/** Waits until the instance is the primary or streams from it. @returns why it does not */
export async function followRejoin(site: Site, subject: string): Promise<string | undefined> {
  const deadline = uptimeMs() + REJOINS_WITHIN_MS;
  const last = await follow<Rejoin>(site, {
    name: `the start of ${subject}`,
    begun: 'pending',
    async *watch(agent) {
      for (; ; await sleep(LOOK_EVERY_MS)) {
        const rejoin = judge(await agent.status(), subject);
        yield rejoin;
        if (rejoin !== 'pending' || uptimeMs() > deadline) return;
      }
    },
  });
  if (last === 'pending') return 'it has not joined its database yet;  reknit status  shows how far it is';
  return last === 'done' ? undefined : last.failure;
}
