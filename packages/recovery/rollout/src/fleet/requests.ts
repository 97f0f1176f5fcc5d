// Turns an operator's request and the hosts' answers into a decision of the machine, without side effects.
import type { DeclarationReport } from '@reknit/health';
import { markOf } from '@reknit/health';
import type { Declaration, Share } from '../components.js';
import type { RestartRequest } from '../contract.js';
import { isSame } from '../difference.js';
import { neededJobs } from '../plan.js';
import { type Change, compareStamps, type FleetRecord, isUnderWay, type RolloutRecord } from '../record.js';
import { shareOf } from './follow.js';
import type { FleetApply, HostSurvey } from './protocol.js';
import { type Decision, decide, type Situation, wholeOf } from './whole.js';

export interface Fleet extends Situation {
  readonly record: FleetRecord | undefined;
  /** What the last revision has declared for all hosts. */
  readonly deployed: Declaration | undefined;
  /** All hosts in the order of the file, each with the last that it has said of its declaration. */
  readonly reports: ReadonlyMap<string, DeclarationReport | undefined>;
}

const refuse = (refusal: string): Decision => ({ response: { refusal }, logs: [] });

export const isBehind = ({ stamp }: HostSurvey, record: FleetRecord | undefined): boolean =>
  record !== undefined && compareStamps(stamp, record.stamp) < 0;

/** Returns what each host runs. For one that does not answer, that is what it was last meant to run. */
export function presentShares({ hosts, reports, deployed }: Fleet, id: string): readonly Share[] {
  return [...reports.keys()].flatMap((host) => {
    const verified = hosts.find((each) => each.host === host)?.verified;
    return verified === undefined ? (shareOf(deployed, host) ?? []) : [{ ...verified, host, id }];
  });
}

/** Between two rollouts each host may have been changed alone, so the way back is taken from the hosts and not from the record. */
export function presentRecord(fleet: Fleet, id: string): RolloutRecord {
  const { record, hosts } = fleet;
  if (record !== undefined && isUnderWay(record.rollout)) return record;
  const revision = Math.max(record?.revision ?? 0, ...hosts.map((each) => each.revision));
  const drained = hosts.flatMap((each) => each.drained);
  return {
    declaration: wholeOf(presentShares(fleet, `before ${id}`)),
    revision,
    rollout: { revision, by: '', phase: 'applied', onFailure: 'stop', changes: [], drained },
  };
}

/** A host that does not answer is to run the releases that the others have found behind their links. */
export function checkedShares(wanted: readonly Share[], hosts: readonly HostSurvey[]): readonly Share[] {
  const found = hosts.flatMap(({ target }) => target.components);
  return wanted.map((share) => {
    const target = hosts.find(({ host }) => host === share.host)?.target;
    if (target !== undefined) return { ...target, host: share.host, id: share.id };
    const components = share.components.map((each) => {
      const release = each.release ?? found.find(({ cwd, release }) => cwd === each.cwd && release !== undefined)?.release;
      return release === undefined || each.replication !== undefined ? each : { ...each, release };
    });
    return { ...share, components };
  });
}

export function decideApply(fleet: Fleet, request: FleetApply, shares: readonly Share[], id: string): Decision {
  const { rules, hosts, record } = fleet;
  const refusals = hosts.flatMap(({ host, refusal }) => (refusal === undefined ? [] : [`host ${host}: ${refusal}`]));
  if (refusals.length > 0) return refuse(refusals.join('\n  '));
  const busy = request.scope === 'instances' ? whyBusy(hosts) : undefined;
  if (busy !== undefined) return refuse(busy);
  const unseen = shares.flatMap((share): readonly Change[] => {
    const known = shareOf(record?.declaration, share.host);
    const isKnown = known !== undefined && isSame(rules, known, share);
    // A host that could not take the last revision would stay behind, although it runs what is asked for now.
    const isSettled = hosts.some(({ host }) => host === share.host) && fleet.reports.get(share.host)?.problem === undefined;
    return isKnown || isSettled
      ? []
      : [{ kind: 'refreshed', awaitedHost: share.host, subjects: [], causes: [`host ${share.host}`] }];
  });
  const declaration = wholeOf(shares);
  const decision = decide(
    presentRecord(fleet, id),
    { kind: 'apply', request: { ...request, declaration } },
    { ...fleet, unseen },
  );
  const { response } = decision;
  const lostJob = response !== undefined && 'changes' in response ? whyNoJob(fleet, declaration, response.changes) : undefined;
  return lostJob === undefined ? decision : refuse(lostJob);
}

/** Every host keeps its declaration, because an order has no shares, and those of a revision keep their ids. */
export function decideRestart(fleet: Fleet, request: RestartRequest): Decision {
  const busy = whyBusy(fleet.hosts);
  if (busy !== undefined) return refuse(busy);
  const present = presentRecord(fleet, '');
  const declaration = request.isOrder
    ? { components: present.declaration.components.filter(({ name }) => name === request.component), pages: [], shares: [] }
    : { ...present.declaration, shares: fleet.record?.declaration.shares ?? [] };
  return decide({ ...present, declaration }, { ...request, kind: 'restart' }, fleet);
}

function whyBusy(hosts: readonly HostSurvey[]): string | undefined {
  const host = hosts.find(({ busyWith }) => busyWith !== undefined)?.host;
  return host && `a change of host ${host} is still under way; try again when  reknit status --host ${host}  no longer shows it`;
}

/** A job whose hosts are all down gets no step, so its dependants may change only if it has not. */
function whyNoJob({ hosts, reports, record }: Fleet, declaration: Declaration, changes: readonly Change[]): string | undefined {
  for (const job of neededJobs(declaration, changes)) {
    const { name, policy } = job;
    const homes = policy.hosts ?? [];
    const markOn = (host: string): string | undefined => {
      const report = reports.get(host);
      if (report !== undefined && !report.isChanging) return report.components.find((each) => each.name === name)?.mark;
      const known = shareOf(record?.declaration, host)?.components.find((each) => each.name === name);
      return known && !isUnderWay(record?.rollout) ? markOf(known) : undefined;
    };
    if (homes.some((home) => hosts.some(({ host }) => host === home) || markOn(home) === markOf(job))) continue;
    return `the job ${name} must run first, and host ${homes.join(', ')} does not answer; start that host, or name another under  hosts:`;
  }
  return undefined;
}
