// Keeps a change of the declaration from parting a program from the files that it keeps on its host.

import { type HostEvidence, isElsewhere } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { type KeptFiles, keepsHost, sayKeptFiles } from '@reknit/model';
import { OperationError } from '../../common/operation-error.js';
import { requestChange } from '../agent/agent-request.js';
import type { Deployment } from '../deployment/deployment.js';

export interface StayingInstance {
  readonly subject: string;
  readonly component: string;
  readonly host: string;
  readonly files: KeptFiles;
}

export const describeStay = (subject: string, host: string, files: KeptFiles): string =>
  `${subject} stays on ${host}, even if that host is lost, because ${sayKeptFiles(subject, files).text}`;

/** Of a host that is down, its last report counts, unless another host has the instance by now. */
export function stayingInstancesIn(hosts: readonly HostEvidence[]): readonly StayingInstance[] {
  const newestFirst = hosts.toSorted((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0));
  const known = new Map<string, StayingInstance | undefined>();
  for (const { name, report } of newestFirst)
    for (const each of report?.subjects ?? []) {
      const { subject, component, placedOn, files } = each;
      const host = isElsewhere(each) ? placedOn : name;
      if (component !== undefined && !known.has(subject) && (host !== name || keepsHost(files)))
        known.set(subject, host !== undefined && keepsHost(files) ? { subject, component, host, files } : undefined);
    }
  return [...known.values()].filter((each) => each !== undefined);
}

/** @param declared the components that the change leads to @throws OperationError */
export async function requireStayingFiles(
  { dataDir, config }: Pick<Deployment, 'dataDir' | 'config'>,
  declared: readonly ProcessComponent[],
): Promise<void> {
  const present = (name: string): ProcessComponent | undefined => config.components?.find((each) => each.name === name);
  const risky = declared.filter((next) => mayLeaveFiles(present(next.name), next));
  if (risky.length === 0) return;
  const { evidence } = await requestChange(dataDir, (agent) => agent.call('status', { withEvidence: true }));
  const hosts = evidence?.hosts ?? [];
  const reports = hosts.flatMap(({ report }) => report?.subjects ?? []);
  for (const staying of stayingInstancesIn(hosts)) {
    const next = risky.find(({ name }) => name === staying.component);
    const subjects = new Set(reports.filter(({ component }) => component === staying.component).map(({ subject }) => subject));
    const obstacle = next && whyParted(staying, next, present(next.name)?.instances ?? subjects.size);
    if (obstacle !== undefined) throw new OperationError('nothing was changed', obstacle);
  }
}

/** This host does not know the present declaration of a component that only other hosts may run. */
function mayLeaveFiles(old: ProcessComponent | undefined, { policy, replication, instances }: ProcessComponent): boolean {
  const { hosts, files = 'local' } = policy;
  if (hosts === undefined || files !== 'local' || replication !== undefined) return false;
  return old === undefined || instances > old.instances || old.policy.hosts?.some((host) => !hosts.includes(host)) === true;
}

function whyParted({ subject, host, files }: StayingInstance, next: ProcessComponent, instances: number): string | undefined {
  const { hosts = [], files: declared } = next.policy;
  const reason = sayKeptFiles(subject, files).text;
  if (!hosts.includes(host))
    return `${host} would leave the hosts of ${next.name}, and ${subject} cannot leave ${host}, because ${reason}`;
  if (next.instances <= instances || hosts.length < 2 || declared === 'local') return undefined;
  const cure = `Give ${next.name}  hosts: [${host}]  if its instances need the same files, or  files: local  if each has its own`;
  return `a new instance of ${next.name} may start on another host than ${subject}, and ${reason}. ${cure}`;
}
