// Gives the agent an order or an approval, and follows the incident that carries it out.

import { subjectsOf } from '@reknit/drivers';
import { type AgentConnection, checkCertificates } from '@reknit/host/agent';
import { type EngineEvent, type Incident, isClosed } from '@reknit/recovery';
import * as v from 'valibot';
import { OperationError } from '../common/operation-error.js';
import { readAgentConfig } from './agent-config.js';
import { askAgent, instancesNamed } from './agent-request.js';
import { type ClusterChoice, findCluster } from './find-cluster.js';
import { followIncident, subscribe } from './follow-incident.js';
import { followRejoin, isStoppedForRole } from './follow-rejoin.js';
import { isSuccess, type OrderKind, whyUnfulfilled } from './order-outcome.js';
import { declaredAt, remoteOf, siteOf } from './site.js';
import { task } from './task.js';
import { refuseUndoneJob } from './undone-job.js';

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
  /** Why the order did not have its effect, although its incident may look as if it had. */
  readonly unfulfilled?: string | undefined;
}

/** A component stands for those of its instances that are on this host. If none is, the agent says where they are. */
export async function subjectsOfOrder(target: string, endpoints: ClusterChoice): Promise<readonly string[]> {
  const names = instancesNamed(siteOf(endpoints), target);
  if (names.length === 1) return names;
  const { subjects } = await askAgent(endpoints, target, (agent) => agent.status());
  const here = names.filter((name) => !subjects.some(({ subject, state }) => subject === name && state === 'elsewhere'));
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
    const followEvents = await subscribe(agent, order.onEvent);
    const begun = await send(agent);
    order.onBegun?.(begun);
    if (!wait || (kind === 'approve' && isClosed(begun))) return { incident: begun, ok: isSuccess(kind, begun, wait) };
    return await followOrder(order, begun, followEvents);
  });
}

export async function followOrder({ kind, endpoints }: Order, begun: Incident, follow = followIncident): Promise<OrderResult> {
  const ended = await follow(siteOf(endpoints)!, begun);
  if (isStoppedForRole(ended) && kind !== 'reload') {
    const unfulfilled = await followRejoin(siteOf(endpoints)!, ended.subject);
    return { incident: ended, ok: unfulfilled === undefined, unfulfilled };
  }
  const after = kind === 'reload' ? await stateOf(endpoints, begun.subject).catch(() => undefined) : undefined;
  const unfulfilled = kind === 'approve' ? undefined : whyUnfulfilled({ kind, begun, ended, after });
  return { incident: ended, ok: isSuccess(kind, ended, true) && unfulfilled === undefined, unfulfilled };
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

const stateOf = async (endpoints: ClusterChoice, target: string) =>
  (await askAgent(endpoints, target, (agent) => agent.status())).subjects.find(({ subject }) => subject === target);

/** A running member has kept its working certificate, and its next process would have only the files. @throws OperationError */
async function keepWorkingCertificate(kind: string, target: string, endpoints: ClusterChoice): Promise<void> {
  const { dataDir } = findCluster(endpoints);
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  if (config?.nodes.some(({ name }) => name === target) !== true) return;
  const problem = checkCertificates(config, Date.now())?.problems.find(({ kind }) => kind !== 'expiring');
  if (problem === undefined || (await stateOf(endpoints, target))?.state !== 'living') return;
  throw new OperationError(
    `${target} is left running, because ${problem.text}`,
    `correct that first, or use  reknit ${kind} ${target} --force`,
  );
}
