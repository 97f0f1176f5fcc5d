// The page's switchover. It mostly ends within a second, but the last checkpoint of a large database may take minutes.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DashboardSources } from '@reknit/host/agent';
import type { FoundCluster } from '../cluster/find-cluster.js';
import { switchOver } from '../cluster/switchover.js';
import { reasonOf } from '../common/operation-error.js';
import type { Action, ActionResult } from './api.js';

/** A refusal comes within this time, also if the replica does not catch up. */
const ANSWER_WITHIN_MS = 6000;

/** @throws OperationError */
export function beginSwitchover(
  { component, to }: Extract<Action, { kind: 'switchover' }>,
  { sources, cluster, by }: { readonly sources: DashboardSources; readonly cluster: FoundCluster; readonly by: string },
): Promise<ActionResult> {
  const done = switchOver(component, { to, by }, cluster).then((result) => ({
    message: `${result.to} is the primary in place of ${result.from}, and has taken a write`,
  }));
  done.catch((error: unknown) =>
    sources.runtime.log.log('warn', `the switchover of ${component} has failed: ${reasonOf(error)}`),
  );
  return Promise.race([done, sleep(ANSWER_WITHIN_MS, { message: `the switchover of ${component} has begun` }, { ref: false })]);
}
