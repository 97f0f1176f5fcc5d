// Stops instances until an operator starts them again. The declaration stays as it is.

import { isStoppedPrimary } from '@reknit/failover';
import { stateOf } from '@reknit/health';
import { type AgentStatus, isChanging, newGoal } from '@reknit/host/agent';
import { describeRootCause } from '@reknit/model';
import { invalidError, OperationError } from '../../common/operation-error.js';
import { askAgent, instancesNamed } from '../agent/agent-request.js';
import { followGoal } from '../agent/follow-goal.js';
import { declaredAt, type Site, scheduledJobAt, siteOf } from '../agent/site.js';
import { giveOrder, type OrderOptions } from './orders.js';

export interface InstanceOutcome {
  readonly name: string;
  readonly outcome: 'stopped' | 'started' | 'unchanged' | 'elsewhere' | 'failed';
  readonly detail?: string;
}

type Subject = AgentStatus['subjects'][number];

/** A planned stop has an end, so one without is given a century. */
const UNTIL_STARTED_MS = 100 * 365 * 24 * 3_600_000;

const elsewhere = ({
  subject,
  reason,
}: Pick<Subject, 'subject'> & { readonly reason?: string | undefined }): InstanceOutcome => ({
  name: subject,
  outcome: 'elsewhere',
  detail: `it ${reason}; run this command there`,
});

/** Another host would start the instance if this one were lost before the store knows of the stop. */
const withWarning = (each: InstanceOutcome, warning: string): InstanceOutcome =>
  each.outcome === 'stopped' ? { ...each, detail: `${each.detail ?? each.outcome}, but ${warning}` } : each;

export function stopInstances(
  target: string,
  { by, endpoints }: Pick<OrderOptions, 'by' | 'endpoints'>,
): Promise<readonly InstanceOutcome[]> {
  const site = siteOf(endpoints);
  refuseScheduled(site, target);
  const names = instancesNamed(site, target);
  refuseUnstoppable(site, target, names);
  return askAgent(endpoints, target, async (agent) => {
    const { subjects, declaration, restarts = [] } = await agent.status();
    // A removal waits for a job that is running, and names this command to end it.
    const steps = [declaration, ...restarts].flatMap(({ rollout }) => (isChanging(rollout) ? (rollout?.steps ?? []) : []));
    if (steps.some(({ subject, action }) => names.includes(subject) && action !== 'remove'))
      throw new OperationError(`${target} is part of a rollout`, 'wait for it, or end it with  reknit apply --cancel');
    const stop = async (each: Subject): Promise<InstanceOutcome> => {
      const [name, state] = [each.subject, stateOf(each)];
      if (state === 'elsewhere') return elsewhere(each);
      if (state === 'finished') return { name, outcome: 'unchanged', detail: 'it has finished' };
      const stopped = await agent.plannedStop(name, UNTIL_STARTED_MS, by);
      if (stopped === 'still-there') return { name, outcome: 'failed', detail: 'its process was killed, but has not exited' };
      if (stopped === 'killed')
        return { name, outcome: 'stopped', detail: 'killed, because it had not exited at the end of stop.grace' };
      return state === 'stopped'
        ? { name, outcome: 'unchanged', detail: 'it was stopped already' }
        : { name, outcome: 'stopped' };
    };
    const named = subjects.filter(({ subject }) => names.includes(subject));
    // A replica that still ran would be promoted in the place of such a primary.
    const early = new Map(named.flatMap((each) => (each.keepsUnreplicated === true ? [] : [[each, stop(each)] as const])));
    await Promise.all(early.values());
    const outcomes = await Promise.all(named.map((each) => early.get(each) ?? stop(each)));
    const { unsharedRestraints } = await agent.status();
    return unsharedRestraints === undefined ? outcomes : outcomes.map((each) => withWarning(each, unsharedRestraints));
  });
}

function refuseScheduled(site: Site | undefined, target: string): void {
  const job = scheduledJobAt(site, target);
  if (job !== undefined)
    throw invalidError(
      `${job} runs on a schedule`,
      `start a run with  reknit job run ${job} , stop one with  reknit job stop ${job} , or hold them back with  reknit pause ${job} --for 1h`,
    );
}

function refuseUnstoppable(site: Site | undefined, target: string, names: readonly string[]): void {
  const { nodes = [], components = [] } = declaredAt(site) ?? {};
  if (nodes.some(({ name }) => name === target))
    throw invalidError(`${target} is a member of the store`, `use  reknit restart ${target} , or  reknit down  for this host`);
  const { observe, unit, container } = components.find(({ name }) => names[0]?.replace(/-\d+$/, '') === name) ?? {};
  if (unit !== undefined) throw invalidError(`${target} is run by systemd`, `stop it with  systemctl stop ${unit}`);
  if (container !== undefined) throw invalidError(`${target} is run by Docker`, 'stop it with  docker stop  or with Compose');
  if (observe !== undefined) throw invalidError(`${target} is only observed`, 'stop it where it is started');
}

/** Starts and verifies those instances that are down. One that fails does not hold the others back. */
export async function startInstances(target: string, options: OrderOptions): Promise<readonly InstanceOutcome[]> {
  const site = siteOf(options.endpoints);
  refuseScheduled(site, target);
  const names = await withLastPrimaryFirst(instancesNamed(site, target), site, options);
  const outcomes: InstanceOutcome[] = [];
  for (const name of names) outcomes.push((await onceStarted(name, site, options)) ?? (await start(name, options)));
  return outcomes;
}

async function withLastPrimaryFirst(
  names: readonly string[],
  site: Site | undefined,
  { endpoints }: OrderOptions,
): Promise<readonly string[]> {
  const peers = declaredAt(site)?.components?.flatMap(({ replication }) => replication?.peers ?? []) ?? [];
  if (peers.filter(({ subject }) => names.includes(subject)).length < 2) return names;
  const { evidence } = await askAgent(endpoints, names[0], (agent) => agent.status({ withEvidence: true }));
  const stopped = (evidence?.hosts ?? []).flatMap(({ report }) => report?.replicas ?? []).filter(isStoppedPrimary);
  const turnOf = (name: string): number => (stopped.some(({ subject }) => subject === name) ? 0 : 1);
  return names.toSorted((left, right) => turnOf(left) - turnOf(right));
}

/** Waits for a start that is under way, because only its end shows whether the instance runs. @returns undefined if it needs one */
async function onceStarted(
  name: string,
  site: Site | undefined,
  { endpoints }: OrderOptions,
): Promise<InstanceOutcome | undefined> {
  const begun = newGoal({ kind: 'start', subjects: [name] });
  const [part] = (await askAgent(endpoints, name, (first) => followGoal(site!, `the start of ${name}`, begun, { first }))).parts;
  if (part?.standing === 'elsewhere') return elsewhere(part);
  if (part?.state === 'failed')
    return (part.isBeingStarted ?? part.standing === 'starting')
      ? { name, outcome: 'failed', detail: `${part.reason}; see  ${part.next}` }
      : undefined;
  if (part === undefined || part.standing === 'finished' || part.standing === 'removed') return undefined;
  return { name, outcome: 'unchanged', detail: part.ready === undefined ? 'it is being started' : 'it is already running' };
}

async function start(name: string, options: OrderOptions): Promise<InstanceOutcome> {
  try {
    const { ok, incident, unfulfilled } = await giveOrder('restart', name, options);
    if (ok) return { name, outcome: 'started' };
    const reason = unfulfilled ?? ('reason' in incident.phase ? incident.phase.reason : incident.phase.kind);
    const cause = incident.rootCause === undefined ? '' : `${describeRootCause(incident.rootCause)}; `;
    return { name, outcome: 'failed', detail: `${cause}${reason}; see  reknit incident ${incident.id}` };
  } catch (error) {
    if (!(error instanceof OperationError) || error.code !== 'failed') throw error;
    return { name, outcome: 'failed', detail: error.message };
  }
}
