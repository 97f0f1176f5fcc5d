// The actions of the page. Each calls the operation that its command calls, and puts the progress and the outcome into words.

import { currentStep, type DashboardSources, isUnderWay, type Operation, type Progress, type Rollout } from '@reknit/host/agent';
import type { EngineEvent, Incident } from '@reknit/recovery';
import type { Progress as RolloutProgress } from '@reknit/recovery/rollout';
import { sleep } from '@reknit/runtime';
import * as v from 'valibot';
import { askAgent, type ChangedRestraints, changeRestraints } from '../cluster/agent-request.js';
import {
  type ChangeOptions,
  type ChangeResult,
  cancelRollout,
  NoCommonRollout,
  restartComponent,
  rollBack,
} from '../cluster/apply.js';
import { follow } from '../cluster/change.js';
import { hostsFor } from '../cluster/changed-hosts.js';
import { databaseWarnings } from '../cluster/database-warnings.js';
import { deploymentIn } from '../cluster/deployment.js';
import type { FoundCluster } from '../cluster/find-cluster.js';
import { pauseAfter } from '../cluster/fleet-commands.js';
import { approvePlan, followOrder, giveOrder, type OrderResult } from '../cluster/orders.js';
import { isApplied, isCancelled, notRestarted } from '../cluster/rollout-client.js';
import { isComponentAt } from '../cluster/site.js';
import { switchOver } from '../cluster/switchover.js';
import { OperationError } from '../common/operation-error.js';
import { causeFault, FAULTS } from './demo-faults.js';

export interface Actor {
  readonly sources: DashboardSources;
  readonly cluster: FoundCluster;
  readonly by: string;
  /** Another host is changed after this one. */
  readonly isFollowed: boolean;
  /** The page gets its answer with the first report. */
  readonly report: (progress: Progress & { readonly begun?: Begun | undefined }) => void;
}

/** Work that goes on without this agent. The next one follows it to its end. `left` names the hosts whose turn has not come. */
export type Begun = { readonly left?: readonly string[] } & (
  | { readonly order: Order; readonly incident: Incident }
  | { readonly rollout: Rollout; readonly goal: RolloutGoal }
  | { readonly host: string; readonly operation: Operation }
);

type Order = 'approve' | 'restart';

export interface ActionEntry<Input = object> {
  readonly input: v.GenericSchema<unknown, Input>;
  /** With a target, the action runs on the hosts that have it, and only then may another host ask for it. */
  target?(input: Input): string | undefined;
  run(input: Input, actor: Actor): Promise<Progress>;
}

const action = <Input>(entry: ActionEntry<Input>): ActionEntry<Input> => entry;

/** It may become a word of a command on another host, so it must not look like a flag. */
export const NAME: v.GenericSchema<string> = v.pipe(v.string(), v.regex(/^\w[\w./@:-]{0,255}$/));
const whole = (max: number) => v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(max));
/** A pause that is forgotten must not leave a cluster unhealed for long. */
const PAUSE_MS_MAX = 24 * 3_600_000;

export const ACTIONS = {
  approve: action({
    input: v.object({ id: NAME, fingerprint: NAME }),
    target: ({ id }) => id,
    async run({ id, fingerprint: plan }, actor) {
      const options = orderOptions('approve', actor);
      return outcomeOfOrder('approve', await approvePlan(id, { ...options, plan, onApproved: options.onBegun }));
    },
  }),
  reject: action({
    input: v.object({ id: NAME, reason: v.pipe(v.string(), v.regex(/^[^\0]{1,1000}$/)) }),
    target: ({ id }) => id,
    async run({ id, reason }, { cluster, by }) {
      const incident = await askAgent(cluster, undefined, (agent) => agent.reject(id, { by, reason }));
      return { message: `the plan for ${incident.subject} is rejected`, incident: incident.id };
    },
  }),
  acknowledge: action({
    input: v.object({ id: NAME }),
    target: ({ id }) => id,
    async run({ id }, { cluster, by }) {
      const incident = await askAgent(cluster, undefined, (agent) => agent.acknowledge(id, by));
      return { message: 'nobody is paged for this incident any more', incident: incident.id };
    },
  }),
  /** A component is restarted instance by instance, as a rollout. */
  restart: action({
    input: v.object({ target: NAME }),
    target: ({ target }) => target,
    async run({ target }, actor) {
      if (isComponentAt(actor.cluster.dataDir, target)) return await restartAsRollout(target, { fleet: false }, actor);
      // This refuses to stop a database whose writes nobody can save.
      await databaseWarnings(actor.cluster.dataDir, [target]);
      return outcomeOfOrder('restart', await giveOrder('restart', target, orderOptions('restart', actor)));
    },
  }),
  pause: action({
    input: v.object({ target: v.exactOptional(NAME), forMs: whole(PAUSE_MS_MAX) }),
    target: ({ target }) => target,
    run: ({ target, forMs }, { cluster, by }) =>
      changeRestraints(cluster, target, (agent, scope) => agent.pause(forMs, { ...scope, by })).then(pauseHas('begun', target)),
  }),
  resume: action({
    input: v.object({ target: v.exactOptional(NAME) }),
    target: ({ target }) => target,
    run: ({ target }, { cluster, by }) =>
      changeRestraints(cluster, target, (agent, scope) => agent.resume({ ...scope, by })).then(pauseHas('ended', target)),
  }),
  /** Without a revision it goes to the last one that differs. With `fleet` all hosts go back in one rollout. */
  rollback: action({
    input: v.object({ revision: v.exactOptional(whole(Number.MAX_SAFE_INTEGER)), fleet: v.exactOptional(v.boolean()) }),
    run: ({ revision, fleet = false }, actor) =>
      rollOut((options) => rollBack(revision, { ...options, fleet }), actor, {
        begun: 'the rollback has begun',
        done: 'the rollback is complete',
      }),
  }),
  'cancel-rollout': action({
    input: v.object({}),
    run: (_, actor) =>
      rollOut((options) => cancelRollout(undefined, options), actor, {
        begun: 'the rollout is being cancelled',
        done: 'the rollout is cancelled',
        cancels: true,
      }),
  }),
  /** `to` is a host or an instance. Without it the primary chooses. */
  switchover: action({
    input: v.object({ component: NAME, to: v.exactOptional(NAME) }),
    async run({ component, to }, { cluster, by }) {
      const result = await switchOver(component, { to, by }, cluster);
      return { message: `${result.to} is the primary instead of ${result.from}, and has taken a write` };
    },
  }),
  /** A cut ends by itself after 15 s. */
  fault: action({
    input: v.object({ fault: v.picklist(FAULTS), member: NAME }),
    run: ({ fault, member }, { sources }) => causeFault(sources, fault, member),
  }),
};

type Kind = keyof typeof ACTIONS;
export type Action = { [Each in Kind]: Readonly<{ kind: Each } & v.InferOutput<(typeof ACTIONS)[Each]['input']>> }[Kind];

const pauseHas =
  (change: 'begun' | 'ended', target = 'this host') =>
  ({ shortfall }: ChangedRestraints<unknown>): Progress => ({
    message: `the pause of ${target} has ${change}${shortfall === undefined ? '' : `, but ${shortfall}`}`,
  });

const orderOptions = (kind: Order, { cluster, by, report }: Actor) => ({
  kind,
  endpoints: cluster,
  by,
  onBegun(incident: Incident): void {
    const message =
      kind === 'approve' ? `the plan for ${incident.subject} is approved` : `${incident.subject} is being restarted`;
    report({ message, incident: incident.id, begun: { order: kind, incident } });
  },
  onEvent: ({ subject, text }: EngineEvent): void =>
    report({ message: subject === undefined || text.startsWith(`${subject}: `) ? text : `${subject}: ${text}` }),
});

/** @throws OperationError */
function outcomeOfOrder(kind: Order, { ok, unfulfilled, incident: { id, subject, phase } }: OrderResult): Progress {
  if (ok) return { message: `${subject} is ${kind === 'approve' ? 'repaired' : 'restarted'} and verified`, incident: id };
  const reason = unfulfilled ?? ('reason' in phase ? `${phase.kind}: ${phase.reason}` : phase.kind);
  throw new OperationError(`${subject}: ${reason}`, `see  reknit incident ${id}`);
}

interface RolloutGoal {
  readonly begun: string;
  readonly done: string;
  readonly cancels?: true;
}

function describeProgress(rollout: Rollout, { restraint, waitingFor }: RolloutProgress, { begun }: RolloutGoal): string {
  const step = isUnderWay(rollout) ? currentStep(rollout) : undefined;
  const wait = restraint ?? (waitingFor && `waiting for ${waitingFor}`);
  return step === undefined || wait === undefined ? begun : `${begun}; ${step.subject}: ${wait}`;
}

function restartAsRollout(component: string, { fleet }: { readonly fleet: boolean }, actor: Actor): Promise<Progress> {
  const { dataDir, gossip } = actor.sources.config;
  const scope = gossip === undefined || gossip.remoteCommands === true ? '' : ' on this host only';
  const goal = { begun: `${component} is being restarted`, done: `${component} is restarted and verified${scope}` };
  return rollOut((options) => restartComponent(dataDir, component, { ...options, fleet }), actor, goal);
}

/** Returns undefined if the hosts have to restart the component one after the other. @throws OperationError */
export const restartOnAllHosts = (component: string, actor: Actor): Promise<Progress | undefined> =>
  restartAsRollout(component, { fleet: true }, actor).catch((error: unknown) =>
    error instanceof NoCommonRollout ? undefined : Promise.reject(error),
  );

/** Follows a rollout to its end. @throws OperationError */
async function rollOut(
  change: (options: ChangeOptions) => Promise<ChangeResult>,
  actor: Actor,
  goal: RolloutGoal,
): Promise<Progress> {
  const { config, runtime } = actor.sources;
  const onProgress = (rollout: Rollout, progress: RolloutProgress): void =>
    actor.report({ message: describeProgress(rollout, progress, goal), begun: { rollout, goal } });
  const { rollout, behind } = await change({ data: config.dataDir, by: actor.by, onProgress });
  if (rollout !== undefined && !(goal.cancels ? isCancelled : isApplied)(rollout)) throw failureOf(rollout);
  if (behind[0]) throw new OperationError(`host ${behind[0].host} is left out: ${behind[0].reason}`, 'see  reknit status');
  if (rollout === undefined) return { message: 'nothing had to change' };
  const [skipped] = notRestarted(rollout);
  if (skipped !== undefined) throw new OperationError(`${skipped} was not restarted`, `see  reknit why ${skipped}`);
  if (actor.isFollowed) await sleep(runtime.clock, pauseAfter(config.dataDir, rollout));
  return { message: goal.done };
}

/** Follows what an earlier agent of this host has begun. @throws OperationError */
export async function resumeHere(begun: Exclude<Begun, { host: string }>, actor: Actor): Promise<Progress> {
  const { dataDir } = actor.sources.config;
  if ('order' in begun) return outcomeOfOrder(begun.order, await followOrder(orderOptions(begun.order, actor), begun.incident));
  const { rollout, goal } = begun;
  const hosts = hostsFor(deploymentIn(dataDir), { fleet: rollout.isOfFleet && !goal.cancels });
  const answer = { ...rollout, rollout, hosts: [], behind: [], shares: [], subjects: [] };
  return await rollOut((options) => follow(hosts, answer, options), actor, goal);
}

function failureOf({ steps = [], cancelledBy, phase }: Rollout): OperationError {
  const failed = steps.findLast(({ outcome }) => outcome === 'failed');
  if (failed !== undefined && (cancelledBy === undefined || failed.isRestoring === true))
    return new OperationError(
      `the rollout has failed at ${failed.subject}: ${failed.detail}`,
      `see  reknit why ${failed.subject}`,
    );
  const end = cancelledBy === undefined ? `has ended as ${phase}` : `was cancelled by ${cancelledBy}`;
  return new OperationError(`the rollout ${end}`, 'see  reknit status');
}
