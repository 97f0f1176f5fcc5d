// A failed rollout restores the previous declaration of a job, but not what its new version has done. Running the older one after
// that, a migration for example, is rarely what the operator means, unless it has yet to succeed.

import { subjectsOf } from '@reknit/config';
import { stateOf } from '@reknit/health';
import { agentConfigPath, componentsOfRevision, readHistory } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { OperationError } from '../../common/operation-error.js';
import { queryAgent } from '../agent/query-agent.js';
import type { Running } from '../databases/database-warnings.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { type Answer, componentsIn } from './changed-hosts.js';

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

/** A deploy runs an earlier version of a job that runs once for the fleet if the last run has not succeeded. */
export function warningsOfEarlierJobs(dataDir: string, { shares, changes, subjects }: Answer): readonly string[] {
  const versionOf = ({ command, env, cwd, release = cwd }: ProcessComponent): string => JSON.stringify([command, env, release]);
  const past = readHistory(agentConfigPath(dataDir)).flatMap(componentsOfRevision);
  return componentsIn(shares).flatMap((job) => {
    const { name, policy, cwd, release = cwd } = job;
    const restarted = changes.flatMap((each) => (each.kind === 'restarted' && each.component === name ? each.subjects : []));
    const runs = subjects.some((each) => restarted.includes(each.subject) && !['finished', 'elsewhere'].includes(stateOf(each)));
    const earlier = [...new Set(past.filter((each) => each.name === name).map(versionOf))].slice(0, -1);
    if (!policy.oncePerFleet || !runs || !earlier.includes(versionOf(job))) return [];
    return `warning: this runs an earlier version of ${name} again, in ${release}, although a later one has begun and may have changed the data`;
  });
}
