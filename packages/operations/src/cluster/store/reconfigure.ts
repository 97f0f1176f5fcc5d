// Changes a cluster's members or protocol. One request is repeated under one id until its outcome is known, and the phases of the
// plan are reported as they pass.

import { randomUUID } from 'node:crypto';
import {
  type Client,
  type ClusterConfiguration,
  type ConfigurationChange,
  type ConfiguredMember,
  EtcdError,
  type PlanUnderWay,
} from '@reknit/client';
import { invalidError, OperationError, unreachableError } from '../../common/operation-error.js';
import type { OnStep } from '../../common/progress.js';
import { poll, sleep, uptimeMs } from '../../common/sleep.js';
import { followShardProtocols } from '../../keyspaces/protocol-switch.js';
import { connectTo } from '../deployment/connections.js';
import { findCluster } from '../deployment/find-cluster.js';
import { isInEffect } from './change-outcome.js';

export interface ReconfigureOptions {
  readonly endpoints?: string;
  /** A duration in milliseconds. */
  readonly timeout?: number;
  /** If false, it returns as soon as the change has begun. */
  readonly wait?: boolean;
  readonly onStep: OnStep;
  /** Is called once the change has begun, so that the operator can do what it waits for. */
  readonly onAnnounced?: (now: ClusterConfiguration) => void;
}

export interface Reconfigured {
  readonly id: string;
  /** A change that is `overtaken` was cancelled or has ended without effect. */
  readonly outcome: 'done' | 'under-way' | 'overtaken';
  readonly before: ClusterConfiguration;
  readonly after: ClusterConfiguration;
}

const TIMEOUT_MS = 60_000;
/** The time limit of one attempt. The next attempt carries the same id. */
const ATTEMPT_MS = 5000;
const LOOK_EVERY_MS = 100;

export async function withClient<T>(options: { readonly endpoints?: string }, work: (client: Client) => Promise<T>): Promise<T> {
  await using client = connectTo(findCluster(options.endpoints));
  try {
    return await work(client);
  } catch (error) {
    throw error instanceof EtcdError ? explained(error) : error;
  }
}

/** @param change builds the request from the current configuration */
export function reconfigure(
  change: (now: ClusterConfiguration) => ConfigurationChange,
  options: ReconfigureOptions,
): Promise<Reconfigured> {
  const { onStep } = options;
  return withClient(options, async (client) => {
    const id = randomUUID();
    const before = await client.configuration.show();
    const deadline = uptimeMs() + (options.timeout ?? TIMEOUT_MS);
    const wanted = change(before);
    const watching = follow(client, id, onStep, deadline);
    try {
      await ask(client, wanted, { id, deadline, onStep });
      const now = await client.configuration.show();
      options.onAnnounced?.(now);
      if (options.wait !== false) await watching.planEnds();
    } finally {
      watching.stop();
    }
    const isAccepted = (now: ClusterConfiguration): boolean =>
      isInEffect(wanted, now) || (options.wait === false && now.plan?.id === id);
    // The member that answers may lag behind the one that took the request, so it gets a moment to catch up.
    let after = before;
    await poll(ATTEMPT_MS, async () => isAccepted((after = await client.configuration.show())), LOOK_EVERY_MS);
    if (wanted.kind === 'switch' && options.wait !== false && isInEffect(wanted, after))
      await followShardProtocols(client, wanted.protocol, deadline, onStep);
    const unfinished = isAccepted(after) ? 'under-way' : 'overtaken';
    return { id, outcome: isInEffect(wanted, after) ? 'done' : unfinished, before, after };
  });
}

/** Finds a member by its name or its listed id. */
export function memberNamed({ members }: ClusterConfiguration, given: string): ConfiguredMember {
  const id = given.toLowerCase().replace(/^0x/, '').padStart(16, '0');
  const found = members.filter((member) => member.id === id || (member.name !== '' && member.name === given));
  if (found.length === 1) return found[0]!;
  const known = members.map((member) => `${member.name || 'one that has not started'} (${member.id})`).join(', ');
  if (found.length > 1) throw invalidError(`several members are named ${given}`, `use the id: ${known}`);
  throw invalidError(`no member ${given} in this cluster`, `there are ${known}`);
}

interface Asking {
  readonly id: string;
  readonly deadline: number;
  readonly onStep: OnStep;
}

async function ask(client: Client, change: ConfigurationChange, { id, deadline, onStep }: Asking): Promise<void> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      await client.configuration.change(change, { id, timeoutMs: ATTEMPT_MS });
      return;
    } catch (error) {
      if (!(error instanceof EtcdError) || error.outcome !== 'unknown' || error.message.includes(UNHEALTHY)) throw error;
      if (uptimeMs() >= deadline) throw unanswered(error);
      if (isFirst) onStep('begun', `no majority has answered yet: retrying (${MAY_STILL_COME})`);
      await sleep(LOOK_EVERY_MS);
    }
  }
}

/** This refusal has the code of an unknown outcome. The client has retried it for a whole attempt, so it is taken as final. */
const UNHEALTHY = 'unhealthy cluster';
const MAY_STILL_COME = 'it may be carried out even if this command exits: check with  reknit member list';

const unanswered = (error: EtcdError): OperationError =>
  new OperationError(`no majority has answered in time (${error.message})`, MAY_STILL_COME, 'failed', { cause: error });

/** Shows each phase of the plan as it comes. */
function follow(client: Client, id: string, onStep: OnStep, deadline: number): { planEnds(): Promise<void>; stop(): void } {
  let open = true;
  let last: PlanUnderWay | undefined;
  const look = async (): Promise<PlanUnderWay | undefined> => {
    const { plan } = await client.configuration.show({ timeoutMs: ATTEMPT_MS });
    if (plan?.id !== id) return undefined;
    if (isNews(plan, last)) {
      onStep('begun', planSentence(plan));
      last = plan;
    }
    return plan;
  };
  const watch = async (): Promise<void> => {
    while (open) {
      // The request itself reports failures.
      await look().catch(() => undefined);
      await sleep(LOOK_EVERY_MS);
    }
  };
  void watch();
  return {
    async planEnds() {
      if (!(await poll(deadline - uptimeMs(), async () => (await look()) === undefined, LOOK_EVERY_MS)))
        throw stillUnderWay(last!);
    },
    stop() {
      open = false;
    },
  };
}

/** Only one member knows what the plan waits for, and any member may have answered. */
const isNews = (plan: PlanUnderWay, last: PlanUnderWay | undefined): boolean =>
  plan.phase !== last?.phase || (plan.missing.length > 0 && plan.missing[0] !== last.missing[0]);

const stillUnderWay = ({ what, missing }: PlanUnderWay): OperationError =>
  new OperationError(
    `not done yet: ${what}${missing.length > 0 ? `, ${missing.join(', ')}` : ''}`,
    'it continues in the background; check with  reknit member list , cancel with  reknit member cancel',
  );

/** etcd's error texts name no cure. */
const CURES: readonly (readonly [text: string, cure: string])[] = [
  [
    UNHEALTHY,
    'nothing was changed, because the running members would be no majority; bring the members back that are down (reknit status), or remove one of those that are down',
  ],
  ['not enough started members', 'add and start a member first'],
  ['in sync with leader', 'wait until it has caught up, or start it if it is down'],
  ['only promote a learner', 'it votes already; see  reknit member list'],
  ['Peer URLs already exists', 'give the member peer URLs of its own'],
  ['URLs are invalid', 'write  http://HOST:PORT , several separated by commas'],
  ['too many learner', 'promote or remove the existing learner'],
  ['member not found', 'see  reknit member list'],
  ['rpc not supported for learner', 'ask a member that votes with --endpoints'],
];

function explained(error: EtcdError): Error {
  if (error.reason === 'unreachable') return unreachableError(error.message, 'see  reknit status');
  const cure = CURES.find(([text]) => error.message.includes(text))?.[1];
  if (cure !== undefined) return new OperationError(error.message, cure);
  const [cause, ...rest] = error.message.split('; ');
  return new OperationError(cause!, rest.length > 0 ? rest.join('; ') : 'see  reknit status');
}

/** Says what the plan changes, its phase, and what it waits for. */
export const planSentence = ({ what, phase, missing }: PlanUnderWay): string =>
  `${what.replace(/ \([^)]*\)$/, '')}: ${phase}${missing.length > 0 ? `, ${missing[0]}` : ''}`;
