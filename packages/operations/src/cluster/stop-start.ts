// Stops instances until an operator starts them again. The declaration stays as it is.
import { subjectsOf } from '@reknit/drivers';
import { type AgentStatus, isUnderWay } from '@reknit/host/agent';
import { invalidError, OperationError } from '../common/operation-error.js';
import { poll } from '../common/sleep.js';
import { askAgent, instancesNamed } from './agent-request.js';
import { giveOrder, type OrderOptions } from './orders.js';
import { declaredAt, type Site, siteOf } from './site.js';

export interface InstanceOutcome {
  readonly name: string;
  readonly outcome: 'stopped' | 'started' | 'unchanged' | 'elsewhere' | 'failed';
  readonly detail?: string;
}

type Subject = AgentStatus['subjects'][number];

/** A planned stop has an end, so one without is given a century. */
const UNTIL_STARTED_MS = 100 * 365 * 24 * 3_600_000;
const READY_WITHIN_MS = 120_000;
const LOOK_EVERY_MS = 250;

const isDown = ({ state }: Subject): boolean => ['parked', 'halted', 'held', 'waiting', 'finished'].includes(state);

const isStarting = (own: Subject): boolean => !isDown(own) && !['living', 'stopping', 'elsewhere'].includes(own.state);

/** Its start has been given up, although a process may still try. */
const isStuck = (own: Subject): boolean => isStarting(own) && own.escalated !== undefined;

const elsewhere = ({ subject, reason }: Subject): InstanceOutcome => ({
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
  const names = instancesNamed(site, target);
  refuseUnstoppable(site, target, names);
  return askAgent(endpoints, target, async (agent) => {
    const { subjects, declaration: { rollout } = {} } = await agent.status();
    // A removal waits for a job that is running, and names this command to end it.
    if (isUnderWay(rollout) && rollout?.steps?.some(({ subject, action }) => names.includes(subject) && action !== 'remove'))
      throw new OperationError(`${target} is part of a rollout`, 'wait for it, or end it with  reknit apply --cancel');
    const stop = async (each: Subject): Promise<InstanceOutcome> => {
      const { subject: name, state } = each;
      if (state === 'elsewhere') return elsewhere(each);
      if (state === 'finished') return { name, outcome: 'unchanged', detail: 'it has finished' };
      const stopped = await agent.plannedStop(name, UNTIL_STARTED_MS, by);
      if (stopped === 'still-there') return { name, outcome: 'failed', detail: 'its process was killed, but has not exited' };
      if (stopped === 'killed')
        return { name, outcome: 'stopped', detail: 'killed, because it had not exited at the end of stop.grace' };
      return state === 'parked' ? { name, outcome: 'unchanged', detail: 'it was stopped already' } : { name, outcome: 'stopped' };
    };
    const outcomes = await Promise.all(subjects.filter(({ subject }) => names.includes(subject)).map(stop));
    const { unsharedRestraints } = await agent.status();
    return unsharedRestraints === undefined ? outcomes : outcomes.map((each) => withWarning(each, unsharedRestraints));
  });
}

function refuseUnstoppable(site: Site | undefined, target: string, names: readonly string[]): void {
  const { nodes = [], components = [] } = declaredAt(site) ?? {};
  if (nodes.some(({ name }) => name === target))
    throw invalidError(`${target} is a member of the store`, `use  reknit restart ${target} , or  reknit down  for this host`);
  if (components.some(({ name, observe }) => observe !== undefined && names[0]?.replace(/-\d+$/, '') === name))
    throw invalidError(`${target} is only observed`, 'stop it where it is started');
}

/** Starts and verifies those instances that are down. One that fails does not hold the others back. */
export async function startInstances(target: string, options: OrderOptions): Promise<readonly InstanceOutcome[]> {
  const site = siteOf(options.endpoints);
  const names = instancesNamed(site, target);
  // A job that is running is neither awaited nor started again.
  const isJob = declaredAt(site)?.components?.some(
    (each) => each.policy.oneShot === true && subjectsOf(each).includes(names[0]!),
  );
  const outcomes: InstanceOutcome[] = [];
  for (const name of names) {
    const now = await onceSettled(name, options.endpoints, isJob ? 0 : READY_WITHIN_MS);
    if (now?.state === 'elsewhere') outcomes.push(elsewhere(now));
    else if (now === undefined || isDown(now) || (isStuck(now) && !isJob)) outcomes.push(await start(name, options));
    else if (now.state === 'stopping') outcomes.push({ name, outcome: 'failed', detail: 'it is still stopping; try again' });
    else if (now.state === 'living') outcomes.push({ name, outcome: 'unchanged', detail: 'it is already running' });
    else if (isJob) outcomes.push({ name, outcome: 'unchanged', detail: 'it is being started' });
    else outcomes.push({ name, outcome: 'failed', detail: `it is being started, but is not ready; see  reknit why ${name}` });
  }
  return outcomes;
}

/** Waits for a start that is under way, because only its end shows whether the instance runs. */
async function onceSettled(name: string, endpoints: OrderOptions['endpoints'], withinMs: number): Promise<Subject | undefined> {
  let now: Subject | undefined;
  const isSettled = async (): Promise<boolean> => {
    const { subjects } = await askAgent(endpoints, name, (agent) => agent.status());
    now = subjects.find(({ subject }) => subject === name);
    return now === undefined || !isStarting(now) || isStuck(now);
  };
  await poll(withinMs, isSettled, LOOK_EVERY_MS);
  return now;
}

async function start(name: string, options: OrderOptions): Promise<InstanceOutcome> {
  try {
    const { ok, incident, unfulfilled } = await giveOrder('restart', name, options);
    if (ok) return { name, outcome: 'started' };
    const reason = unfulfilled ?? ('reason' in incident.phase ? incident.phase.reason : incident.phase.kind);
    return { name, outcome: 'failed', detail: `${reason}; see  reknit incident ${incident.id}` };
  } catch (error) {
    if (!(error instanceof OperationError) || error.code !== 'failed') throw error;
    return { name, outcome: 'failed', detail: error.message };
  }
}
