// A failed rollout restores the previous declaration of a job, but not what its new version has done. Running the older one after
// that, a migration for example, is rarely what the operator means, unless it has yet to succeed.

import { subjectsOf } from '@reknit/config';
import type { Running } from '@reknit/host/agent';
import { OperationError } from '../../common/operation-error.js';
import { queryAgent } from '../agent/query-agent.js';
import { readAgentConfig } from '../layout/agent-config.js';

/** @param target the name of a component or of an instance @throws OperationError */
export async function refuseUndoneJob(dataDir: string | undefined, target: string, fleet?: Running): Promise<void> {
  const components = fleet?.components ?? (dataDir === undefined ? undefined : readAgentConfig(dataDir)?.components) ?? [];
  const job = components.find((each) => each.name === target || subjectsOf(each).includes(target));
  if (dataDir === undefined || job?.policy.oneShot !== true) return;
  const named = target === job.name ? subjectsOf(job) : [target];
  const status = fleet ?? (await queryAgent(dataDir, (agent) => agent.status())).answer;
  const instance = named.find((name) =>
    status?.subjects.some(({ subject, spentJob }) => subject === name && spentJob === 'superseded'),
  );
  if (instance === undefined) return;
  throw new OperationError(
    `a deploy has begun a later version of ${job.name} and was undone, so this would run the earlier version of the job`,
    `run the new version with  reknit apply -f FILE${fleet === undefined ? '' : ' --fleet'} , or the earlier one with  reknit restart ${instance} --force`,
  );
}
