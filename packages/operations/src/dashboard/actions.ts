// The actions of the page. Each calls the operation that its command calls, and puts the progress and the outcome into words.

import type { EngineEvent } from '@reknit/engine';
import { currentStep, type DashboardSources, isUnderWay, type Operation, type Progress, type Rollout } from '@reknit/host/agent';
import type { Incident } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import * as v from 'valibot';
import { askAgent, type ChangedRestraints, changeRestraints } from '../cluster/agent/agent-request.js';
import { instanceIfFound, isComponentAt } from '../cluster/agent/site.js';
import { databaseWarnings } from '../cluster/databases/database-warnings.js';
import { switchOver } from '../cluster/databases/switchover.js';
import { type Change, type ChangeOptions, makeChange, NoCommonRollout } from '../cluster/deploy/apply.js';
import { follow } from '../cluster/deploy/change.js';
import { hostsFor } from '../cluster/deploy/changed-hosts.js';
import { failureOfChange } from '../cluster/deploy/rollout-client.js';
import { deploymentIn } from '../cluster/deployment/deployment.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { pauseAfter } from '../cluster/fleet/fleet-commands.js';
import { runJob } from '../cluster/fleet/jobs.js';
import { approvePlan, followOrder, giveOrder, type OrderResult } from '../cluster/orders/orders.js';
import { OperationError } from '../common/operation-error.js';
import { causeFault, FAULTS } from './demo-faults.js';
import { advising, Refused } from './refusal.js';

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
  | { readonly rollout: Rollout; readonly change: PageChange }
  | { readonly host: string; readonly operation: Operation }
);

type Order = 'approve' | 'restart';
type PageChange = Change & { readonly fleet?: boolean; readonly fingerprint?: string };

export interface ActionEntry<Input = object> {
  readonly input: v.GenericSchema<unknown, Input>;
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
    async run({ id, fingerprint: plan }, actor) {
      const options = orderOptions('approve', actor);
      return outcomeOfOrder('approve', await approvePlan(id, { ...options, plan, onApproved: options.onBegun }));
    },
  }),
  reject: action({
    input: v.object({ id: NAME, reason: v.pipe(v.string(), v.regex(/^[^\0]{1,1000}$/)) }),
    async run({ id, reason }, { cluster, by }) {
      const incident = await askAgent(cluster, undefined, (agent) => agent.reject(id, { by, reason }));
      return { message: `the plan for ${incident.subject} is rejected`, incident: incident.id };
    },
  }),
  acknowledge: action({
    input: v.object({ id: NAME }),
    async run({ id }, { cluster, by }) {
      const incident = await askAgent(cluster, undefined, (agent) => agent.acknowledge(id, by));
      return { message: 'nobody is paged for this incident any more', incident: incident.id };
    },
  }),
  /** A component is restarted instance by instance. */
  restart: action({
    input: v.object({ target: NAME }),
    async run({ target: name }, actor) {
      const target = instanceIfFound(actor.cluster.dataDir, name);
      if (isComponentAt(actor.cluster.dataDir, target)) return await rollOut({ kind: 'restart', name: target }, actor);
      // This refuses a restart that would lose something of a database.
      await databaseWarnings(actor.cluster.dataDir, [target], { kind: 'restart' }).catch(advising(`reknit restart ${target}`));
      return outcomeOfOrder('restart', await giveOrder('restart', target, orderOptions('restart', actor)));
    },
  }),
  /** Starts a run of a scheduled job. Its condition tells how that ends. */
  'run-job': action({
    input: v.object({ job: NAME }),
    async run({ job }, { cluster, by }) {
      const { host } = await runJob(cluster, job, { by, force: false, waits: false });
      return { message: `a run of ${job} has started on ${host}` };
    },
  }),
  pause: action({
    input: v.object({ target: v.exactOptional(NAME), forMs: whole(PAUSE_MS_MAX) }),
    run: ({ target, forMs }, { cluster, by }) =>
      changeRestraints(cluster, target, (agent, scope) => agent.pause(forMs, { ...scope, by })).then(pauseHas('begun', target)),
  }),
  resume: action({
    input: v.object({ target: v.exactOptional(NAME) }),
    run: ({ target }, { cluster, by }) =>
      changeRestraints(cluster, target, (agent, scope) => agent.resume({ ...scope, by })).then(pauseHas('ended', target)),
  }),
  /** Without a revision it goes to the last one that differs. With `fleet` all hosts go back in one rollout. `fingerprint` is that of the confirmed plan. */
  rollback: action({
    input: v.object({
      revision: v.exactOptional(whole(Number.MAX_SAFE_INTEGER)),
      fleet: v.exactOptional(v.boolean()),
      fingerprint: v.exactOptional(NAME),
    }),
    run: (input, actor) => rollOut({ ...input, kind: 'rollback' }, actor),
  }),
  'cancel-rollout': action({
    input: v.object({}),
    run: (_, actor) => rollOut({ kind: 'cancel' }, actor),
  }),
  /** `to` is a host or an instance. Without it the primary chooses. */
  switchover: action({
    input: v.object({ component: NAME, to: v.exactOptional(NAME), acceptsLoss: v.exactOptional(v.boolean()) }),
    async run({ component, ...order }, { cluster, by }) {
      const result = await switchOver(component, { ...order, by }, cluster);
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

function wordsFor(change: Change, { gossip }: DashboardSources['config']): Record<'begun' | 'done', string> {
  if (change.kind === 'cancel') return { begun: 'the rollout is being cancelled', done: 'the rollout is cancelled' };
  if (change.kind !== 'restart') return { begun: `the ${change.kind} has begun`, done: `the ${change.kind} is complete` };
  const scope = gossip === undefined || gossip.remoteCommands === true ? '' : ' on this host only';
  return { begun: `${change.name} is being restarted`, done: `${change.name} is restarted and verified${scope}` };
}

function commandOf(change: PageChange): string {
  const target = change.kind === 'restart' ? change.name : change.kind === 'rollback' ? change.revision : undefined;
  return ['reknit', change.kind, ...(target === undefined ? [] : [target]), ...(change.fleet === true ? ['--fleet'] : [])].join(
    ' ',
  );
}

/** Returns undefined if the hosts have to restart the component one after the other. */
export const restartOnAllHosts = (name: string, actor: Actor): Promise<Progress | undefined> =>
  rollOut({ kind: 'restart', name, fleet: true }, actor).catch((error: unknown) =>
    error instanceof NoCommonRollout ? undefined : Promise.reject(error),
  );

/** Follows a rollout to its end. @throws OperationError or Refused */
async function rollOut(change: PageChange, { sources, by, isFollowed, report }: Actor, make = makeChange): Promise<Progress> {
  const { config, runtime } = sources;
  const { begun, done } = wordsFor(change, config);
  const onProgress: ChangeOptions['onProgress'] = (rollout, { restraint, waitingFor }) => {
    const step = isUnderWay(rollout) ? currentStep(rollout) : undefined;
    const wait = restraint ?? (waitingFor && `waiting for ${waitingFor}`);
    report({ message: step && wait ? `${begun}; ${step.subject}: ${wait}` : begun, begun: { rollout, change } });
  };
  const options = { data: config.dataDir, fleet: change.fleet === true, fingerprint: change.fingerprint, by, onProgress };
  const result = await make(change, options).catch(advising(commandOf(change)));
  const failure = failureOfChange(change, result);
  if (failure !== undefined) throw new Refused('refused', failure);
  if (result.rollout === undefined) return { message: 'nothing had to change' };
  if (isFollowed) await sleep(runtime.clock, pauseAfter(config.dataDir, result.rollout));
  return { message: done };
}

/** Follows what an earlier agent of this host has begun. @throws OperationError or Refused */
export async function resumeHere(begun: Exclude<Begun, { host: string }>, actor: Actor): Promise<Progress> {
  if ('order' in begun) return outcomeOfOrder(begun.order, await followOrder(orderOptions(begun.order, actor), begun.incident));
  const { rollout, change } = begun;
  const hosts = hostsFor(deploymentIn(actor.sources.config.dataDir), change);
  const answer = { ...rollout, rollout, hosts: [], behind: [] };
  return await rollOut(change, actor, (_, options) => follow(hosts, answer, options));
}
