// Gives the agent an order or an approval, and follows its goal.

import { means } from '@reknit/base/codes';
import { subjectsOf } from '@reknit/config';
import type { EngineEvent } from '@reknit/engine';
import { isReady, stateOf } from '@reknit/health';
import { type AgentConnection, checkCertificates, type OrderAction, orderGoal } from '@reknit/host/agent';
import { type Incident, isClosed } from '@reknit/model';
import * as v from 'valibot';
import { OperationError } from '../../common/operation-error.js';
import { ONLY_NEW_EVENTS } from '../agent/agent-launcher.js';
import { askAgent, instancesNamed } from '../agent/agent-request.js';
import { followGoal, type GoalWatch } from '../agent/follow-goal.js';
import { declaredAt, remoteOf, siteOf } from '../agent/site.js';
import { task } from '../agent/task.js';
import { refuseUndoneJob } from '../deploy/undone-job.js';
import { type ClusterChoice, findCluster } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';

export type OrderKind = Exclude<OrderAction, 'approve'>;

export interface OrderOptions {
  readonly endpoints?: ClusterChoice;
  /** Acts even if that costs the majority. */
  readonly force?: boolean;
  /** If false, it returns as soon as the work has begun. The default is true. */
  readonly wait?: boolean;
  readonly by: string;
  readonly onEvent: (event: EngineEvent) => void;
  /** The agent has accepted the order. */
  readonly onBegun?: (incident: Incident) => void;
}

export interface ApprovalOptions extends Omit<OrderOptions, 'force' | 'onBegun'> {
  /** The fingerprint of the plan that the operator saw. */
  readonly plan?: string;
  readonly onApproved: (incident: Incident) => void;
}

export interface OrderResult {
  readonly incident: Incident;
  /** It was carried out or, without waiting, has begun. */
  readonly ok: boolean;
  /** Why the order did not have its effect, although its incident does not say so. */
  readonly unfulfilled?: string | undefined;
}

/** A component stands for those of its instances that are on this host. If none is, the agent says where they are. */
export async function subjectsOfOrder(target: string, endpoints: ClusterChoice): Promise<readonly string[]> {
  const names = instancesNamed(siteOf(endpoints), target);
  if (names.length === 1) return names;
  const { subjects } = await askAgent(endpoints, target, (agent) => agent.status());
  const here = names.filter((name) => !subjects.some((each) => each.subject === name && stateOf(each) === 'elsewhere'));
  return here.length === 0 ? names : here;
}

export async function giveOrder(kind: OrderKind, target: string, options: OrderOptions): Promise<OrderResult> {
  const { force = false, endpoints, by } = options;
  const component = declaredAt(siteOf(endpoints))?.components?.find((each) => subjectsOf(each).includes(target));
  if (kind !== 'reload' && !force && (component === undefined || component.policy.oneShot === true))
    await CHECK_ORDER.run({ kind, target, endpoints, remote: remoteOf(endpoints) });
  return await carryOut({ ...options, kind, target }, (agent) => {
    if (kind === 'restart') return agent.restart(target, { by, force });
    return kind === 'reload' ? agent.reload(target, by) : agent.mend(target, { action: kind, by, force });
  });
}

export const approvePlan = (id: string, { plan, onApproved, ...options }: ApprovalOptions): Promise<OrderResult> =>
  carryOut({ ...options, kind: 'approve', onBegun: onApproved }, (agent) =>
    agent.approve(id, { by: options.by, ...(plan !== undefined && { fingerprint: plan }) }),
  );

type Order = OrderOptions & { readonly kind: OrderKind | 'approve'; readonly target?: string };

function carryOut(order: Order, send: (agent: AgentConnection) => Promise<Incident>): Promise<OrderResult> {
  const { kind, wait = true } = order;
  return askAgent(order.endpoints, order.target, async (agent) => {
    const events = new OrderEvents(order.onEvent);
    await agent.subscribe((event) => events.add(event), ONLY_NEW_EVENTS);
    const begun = await send(agent);
    order.onBegun?.(begun);
    if (!wait || (kind === 'approve' && isClosed(begun))) return { incident: begun, ok: hasBegun(kind, begun) };
    events.follow(begun);
    return await followOrder(order, begun, { first: agent });
  });
}

/** An order that is not waited for has succeeded unless it has failed already. A restart may continue an escalated incident. */
export const hasBegun = (kind: OrderAction, incident: Incident): boolean =>
  kind === 'restart' || !isClosed(incident) || incident.phase.kind === 'resolved';

export async function followOrder({ kind, endpoints }: Order, begun: Incident, watch?: GoalWatch): Promise<OrderResult> {
  const goal = await followGoal(siteOf(endpoints)!, `incident ${begun.id}`, orderGoal(kind, begun), watch);
  const { state, reason, incident = begun } = goal;
  const isToldByIncident = 'reason' in incident.phase && incident.phase.reason === reason;
  return { incident, ok: state === 'reached', unfulfilled: state === 'failed' && !isToldByIncident ? reason : undefined };
}

/** Passes on the events of an order's incident, and of those that follow it. The first ones arrive before its id is known. */
class OrderEvents {
  readonly #early: EngineEvent[] = [];
  readonly #onEvent: OrderOptions['onEvent'];
  #begun: Incident | undefined;
  #hasSeenIt = false;

  constructor(onEvent: OrderOptions['onEvent']) {
    this.#onEvent = onEvent;
  }

  add(event: EngineEvent): void {
    const { about, subject } = event;
    if (this.#begun === undefined) return void this.#early.push(event);
    const incident = about.kind === 'decision' ? undefined : about.incident;
    if ((incident?.subject ?? subject) !== this.#begun.subject) return;
    this.#hasSeenIt ||= incident?.id === this.#begun.id;
    if ((incident !== undefined && this.#hasSeenIt) || means(event, 'incident.killed-after-grace')) this.#onEvent(event);
  }

  follow(begun: Incident): void {
    this.#begun = begun;
    for (const event of this.#early.splice(0)) this.add(event);
  }
}

/** Refuses an order for a job or a member that the files of its host speak against. */
export const CHECK_ORDER = task(
  'check-order',
  v.object({ kind: v.string(), target: v.string() }),
  async ({ kind, target, endpoints }: { kind: string; target: string; endpoints?: ClusterChoice }) => {
    if (kind === 'restart') await refuseUndoneJob(findCluster(endpoints).dataDir, target);
    await keepWorkingCertificate(kind, target, endpoints);
  },
);

/** A running member has kept its working certificate, and its next process would have only the files. @throws OperationError */
async function keepWorkingCertificate(kind: string, target: string, endpoints: ClusterChoice): Promise<void> {
  const { dataDir } = findCluster(endpoints);
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  if (config?.nodes.some(({ name }) => name === target) !== true) return;
  const problem = checkCertificates(config, Date.now())?.problems.find(({ kind }) => kind !== 'expiring');
  if (problem === undefined) return;
  const { subjects } = await askAgent(endpoints, target, (agent) => agent.status());
  if (!subjects.some((each) => each.subject === target && isReady(each))) return;
  throw new OperationError(
    `${target} is left running, because ${problem.text}`,
    `correct that first, or use  reknit ${kind} ${target} --force`,
  );
}
