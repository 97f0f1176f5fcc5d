// What must still happen to a subject whose supervisor has failed: a fence, and an operator's stop. Both use only the journal and the driver.
import type { StopOutcome } from '@reknit/model';
import { DEFECT_NEXT } from './defects.js';
import type { HostContext } from './host-context.js';
import type { Input, Response } from './supervisor/contract.js';

/** Returns the response if the input is an order. The next supervisor finds out all that other inputs would have told. */
export function handleUnsupervised(host: HostContext, subject: string, input: Input): Response | Promise<Response> | undefined {
  if (input.kind === 'announce-stop') host.journal.note({ kind: 'mark', at: host.stamp(), subject, mark: input.mark });
  if (input.kind === 'leave') void endProcess(host, subject, input.how === 'in order' ? 'stop' : 'fence');
  if (input.kind !== 'order') return undefined;
  if (input.order.kind === 'stop') return endProcess(host, subject, 'stop').then((outcome) => ({ kind: 'stopped', outcome }));
  return { kind: 'refused', reason: `${subject}: ${host.defects.describe(subject)}; see  ${DEFECT_NEXT}` };
}

async function endProcess(host: HostContext, subject: string, how: 'stop' | 'fence'): Promise<StopOutcome> {
  const { driver, settings, journal } = host;
  const { process } = host.recall(subject);
  if (process === undefined) return 'already-gone';
  try {
    const outcome = await driver[how](subject, process, how === 'stop' ? settings.stopGraceMs : settings.fenceTimeoutMs);
    if (outcome !== 'still-there' && !host.hasEnded && host.recall(subject).process === process)
      journal.note({ kind: 'gone', at: host.stamp(), subject, process, planned: true });
    return outcome === 'gone' ? 'killed' : outcome;
  } catch {
    return 'still-there';
  }
}
