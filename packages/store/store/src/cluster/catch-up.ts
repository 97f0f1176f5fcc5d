// A learner, or a member that was added as a voter, begins empty. It is not ready until it has caught up. Until then a learner refuses
// even serializable reads (api/kv.ts), and an added voter lets calls wait (api/forming-gate.ts).
import type { Millis } from '@reknit/base';
import type { Group } from '../group/group.js';
import type { PublishContext } from './attributes.js';

const RETRY_AFTER: Millis = 500;

/** Calls `done` once the group has applied everything that was acknowledged before now. It retries until the member is closed. */
export function catchUp(context: Pick<PublishContext, 'clock' | 'closed'>, group: Group, done: () => void): void {
  const failed = (): void => {
    if (!context.closed()) context.clock.after(RETRY_AFTER, () => catchUp(context, group, done));
  };
  group.read({ ready: done, failed });
}
