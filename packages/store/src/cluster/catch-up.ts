// A learner begins empty. Until it has caught up, it answers by the keys and users of the distant past, so it is not ready.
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
