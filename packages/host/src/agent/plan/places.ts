// Keeps a change from parting a program from the files that it keeps on its host, and a database from its data. The reports of all hosts
// show both, so these checks come before any host is asked for its share.

import { type Said, say } from '@reknit/base/codes';
import { type HostEvidence, isElsewhere, isReporting } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { type KeptFiles, keepsHost, sayKeptFiles } from '@reknit/model';
import { whyNoCopyStays } from '@reknit/rollout';
import type { AgentStatus } from '../commands/results.js';
import { type PlanRefusal, refusal, type WantedChange } from './contract.js';
import { hostsOf, type Scope } from './shares.js';

interface StayingInstance {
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

/** @param declared the components that the change leads to, on all hosts */
export async function refusalsOfPlaces(
  { call, config, isFleet }: Scope,
  change: WantedChange,
  declared: readonly ProcessComponent[],
): Promise<readonly PlanRefusal[]> {
  if (change.kind === 'configure' || (change.kind === 'apply' && change.mayMoveData)) return [];
  const present = ({ name }: ProcessComponent): ProcessComponent | undefined =>
    config.components?.find((each) => each.name === name);
  // Only the rollout of a fleet can order the steps by which a database leaves a host.
  const isAlone = change.kind === 'apply' && config.gossip !== undefined && !isFleet;
  const databases = declared.filter((next) => isAlone && mayLeaveData(present(next), next));
  const programs = declared.filter((next) => mayLeaveFiles(present(next), next));
  if (databases.length + programs.length === 0) return [];
  const status = await call('status', { withEvidence: true });
  const hosts = status.evidence?.hosts ?? [];
  const reports = hosts.flatMap(({ report }) => report?.subjects ?? []);
  const ofFiles = stayingInstancesIn(hosts).map((staying) => {
    const next = programs.find(({ name }) => name === staying.component);
    const subjects = new Set(reports.filter(({ component }) => component === staying.component).map(({ subject }) => subject));
    return next && whyParted(staying, next, present(next)?.instances ?? subjects.size);
  });
  const reasons = [...databases.map((next) => whyDataLeave(present(next), next, status)), ...ofFiles];
  return reasons.flatMap((reason) => (reason === undefined ? [] : refusal('impossible', reason)));
}

/** A host without an instance does not know the present hosts, but its proxy must not lose the primary either. */
const mayLeaveData = (old: ProcessComponent | undefined, next: ProcessComponent): boolean =>
  next.replication !== undefined && (old === undefined || hostsOf(old).some((host) => !hostsOf(next).includes(host)));

function whyDataLeave(
  old: ProcessComponent | undefined,
  next: ProcessComponent,
  { evidence, subjects }: AgentStatus,
): Said | undefined {
  const stays = ({ name }: { readonly name: string }): boolean => hostsOf(next).includes(name);
  const reports = (evidence?.hosts ?? [])
    .filter(isReporting)
    .flatMap(({ report }) => report.replicas ?? [])
    .filter(({ component }) => component === next.name);
  const primary = reports.find(({ term }) => term?.serves === true);
  const code = reports.some(stays) ? 'change.primary-leaves' : 'change.all-copies-leave';
  if (primary !== undefined) return stays(primary) ? undefined : say(code, { host: primary.name, name: next.name });
  const last = reports.find(
    (each) => !stays(each) && subjects.some(({ subject, isLastCopy }) => subject === each.subject && isLastCopy),
  );
  if (last !== undefined) return say('change.last-copy-leaves', { subject: last.subject });
  const reason = old && whyNoCopyStays(old, next);
  return reason === undefined ? undefined : say('command.change-refused', { reason });
}

/** This host does not know the present declaration of a component that only other hosts may run. */
function mayLeaveFiles(old: ProcessComponent | undefined, { policy, replication, instances }: ProcessComponent): boolean {
  const { hosts, files = 'local' } = policy;
  if (hosts === undefined || files !== 'local' || replication !== undefined) return false;
  return old === undefined || instances > old.instances || old.policy.hosts?.some((host) => !hosts.includes(host)) === true;
}

function whyParted({ subject, host, files }: StayingInstance, next: ProcessComponent, instances: number): Said | undefined {
  const { hosts = [], files: declared } = next.policy;
  const values = { name: next.name, subject, host, reason: sayKeptFiles(subject, files) };
  if (!hosts.includes(host)) return say('change.leaves-files', values);
  return next.instances <= instances || hosts.length < 2 || declared === 'local' ? undefined : say('change.parts-files', values);
}
