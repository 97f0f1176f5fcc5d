// Says what the restart of a whole component does. Unlike the restart of one instance, it does not override a missing approval.
import type { Incident } from '@reknit/recovery';
import type { ActionResult } from './api.js';

export function componentRestartResult(
  name: string,
  instances: readonly string[],
  open: readonly Pick<Incident, 'id' | 'subject' | 'phase'>[],
): ActionResult {
  const waiting = open.find(({ subject, phase }) => phase.kind === 'awaiting-approval' && instances.includes(subject));
  if (waiting === undefined) return { message: `${name} is being restarted` };
  const message = `the restart of ${name} is ordered, but the repair of ${waiting.subject} waits for an approval`;
  return { message, incident: waiting.id };
}
