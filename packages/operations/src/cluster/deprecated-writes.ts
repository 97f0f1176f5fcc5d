// A released export of the entry point `cluster`.
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import type { AgentStatus } from '@reknit/host/agent';
import { standingOf } from '@reknit/recovery';
import { isDatabase } from './store/own-store.js';

/** @deprecated The goal of `SupervisedCluster.settled` tells whether a database takes writes. */
export const withoutWrites = (components: readonly ProcessComponent[], { subjects }: AgentStatus): readonly ProcessComponent[] =>
  components.filter(isDatabase).filter((database) => {
    const instances = subjects.filter((each) => subjectsOf(database).includes(each.subject) && standingOf(each) !== 'stopped');
    return instances.length > 0 && !instances.some(({ writes }) => writes?.isVerified === true);
  });
