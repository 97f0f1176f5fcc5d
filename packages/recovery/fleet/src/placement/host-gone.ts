// The incident of an instance whose whole host is gone: the controller writes it, and the host that takes the instance
// finishes it. It begins with the step that is under way, so that the new host goes on with it like the next agent over
// the same journal.

import { say } from '@reknit/base/codes';
import type { Policy } from '@reknit/model';
import { amend, enter, type Incident, incidentId, openIncident } from '@reknit/model';
import { planFor } from '@reknit/repair';
import { HOLD_MS } from './host-hold.js';
import type { PlannedMove } from './plan-moves.js';

export interface Loss {
  readonly move: Pick<PlannedMove, 'from'>;
  readonly subject: string;
  /** The time in wall-clock milliseconds. */
  readonly at: number;
  readonly epoch: number;
  /** The name of the agent that records the loss. */
  readonly observer: string;
  readonly policy: Policy | undefined;
  /** The incident that its host had open when it was lost. */
  readonly before: Incident | undefined;
}

function opened({ move: { from }, subject, at, observer, before }: Loss): Incident {
  // The last keep-alive was at least so long ago.
  const onset = at - HOLD_MS;
  const evidence = say('detected.host-gone', { subject, host: from, seconds: HOLD_MS / 1000 });
  const incident = openIncident(
    {
      subject,
      phase: { kind: 'planned', at },
      onset,
      onsetSource: 'last heartbeat',
      evidence,
      observers: [{ name: observer, vote: 'down', at }],
      patient: {},
    },
    incidentId(subject, from, onset),
  );
  return amend(incident, {
    moments: { detected: at },
    ...(before === undefined ? {} : { cause: { kind: 'incident', id: before.id } }),
  });
}

/** No host may take the instance, so the incident is escalated from the start. */
export const incidentOfStranding = (loss: Loss, reason: string): Incident =>
  enter(opened(loss), { kind: 'escalated', at: loss.at, reason });

export function incidentOfLoss(loss: Loss): Incident {
  const { subject, at, epoch, policy } = loss;
  const plan = { ...planFor({ subject, policy, ladder: [['relocate'], ['restart'], ['page']] }), since: 0, number: 1 };
  const run = { step: 0, action: 'relocate', attempt: 1, delayMs: 0, startedAt: at, epoch } as const;
  const planned = amend(opened(loss), { plan, runs: [run], moments: { detected: at, firstAction: at } });
  return enter(planned, { kind: 'recovering', at, step: 0, attempt: 1 });
}
