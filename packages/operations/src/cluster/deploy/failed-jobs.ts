// Tells when a program is started although a job that it depends on, such as a migration, has failed. The engine allows that on an
// operator's order, and once the job has succeeded in any version.

import { subjectsOf } from '@reknit/config';
import { isFailedJob, isReady } from '@reknit/health';
import type { AgentConnection } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { askAgent } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import { declaredAt, type Site } from '../agent/site.js';
import type { Running } from '../databases/database-warnings.js';

const isNamed = (component: ProcessComponent, names: readonly string[]): boolean =>
  [component.name, ...subjectsOf(component)].some((name) => names.includes(name));

/** @param started the components or instances that the command starts; a job among them runs again, and needs no warning */
export function warningsOfFailedJobs({ components, subjects }: Running, started: readonly string[]): readonly string[] {
  const failed = components.filter(
    (job) =>
      job.policy.oneShot === true &&
      !isNamed(job, started) &&
      subjects.some((each) => subjectsOf(job).includes(each.subject) && isFailedJob(each)),
  );
  return failed.flatMap((job) => {
    const dependants = components.filter((each) => isNamed(each, started) && isNamed(job, each.policy.dependsOn));
    const names = [...new Set(dependants.map(({ name }) => name))];
    if (names.length === 0) return [];
    return `warning: ${names.join(', ')} ${names.length === 1 ? 'starts' : 'start'} although the job ${job.name} has failed; see  reknit why ${job.name}`;
  });
}

/** Asks the agent only if a job is declared. @param started `all that run` is for a command that has started everything */
export async function failedJobWarnings(
  site: Site | undefined,
  started: readonly string[] | 'all that run',
): Promise<readonly string[]> {
  const components = declaredAt(site)?.components ?? [];
  if (site === undefined || !components.some(({ policy }) => policy.oneShot === true)) return [];
  const read = (agent: AgentConnection) => agent.status().catch(() => undefined);
  const status = typeof site === 'string' ? (await queryAgent(site, read)).answer : await askAgent(site, undefined, read);
  const subjects = status?.subjects ?? [];
  const running = subjects.filter(isReady).map(({ subject }) => subject);
  return warningsOfFailedJobs({ components, subjects }, started === 'all that run' ? running : started);
}
