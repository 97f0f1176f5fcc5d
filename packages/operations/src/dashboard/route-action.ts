// Checks an action, and carries it out here or on the hosts that have its target: one after the other, until the first failure.

import type { DashboardSources, Operation, PrepareAction, Progress, Work } from '@reknit/host/agent';
import * as v from 'valibot';
import { followOperation } from '../cluster/agent/follow.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { addressOn, hostsIn, type Route, routeOf } from '../cluster/fleet/fleet-commands.js';
import { ACTIONS, type Action, type ActionEntry, type Actor, type Begun, restartOnAllHosts, resumeHere } from './actions.js';
import { checked, Refused, refusalOf } from './refusal.js';

const ENTRIES: Readonly<Record<string, ActionEntry>> = ACTIONS;
const KIND = v.object({ kind: v.picklist(Object.keys(ACTIONS)) });

/** @throws Refused */
export function parseAction(input: unknown): Action {
  const { kind } = checked(KIND, input);
  // The input has passed the schema of its kind.
  return { kind, ...checked(ENTRIES[kind]!.input, input) } as Action;
}

/** With a target, the action runs on the hosts that have it, and only then may another host ask for it. */
const targetOf = ({ id, target }: Action & Partial<Record<'id' | 'target', string>>): string | undefined => id ?? target;

export const actionPreparer =
  (sources: DashboardSources, cluster: FoundCluster): PrepareAction =>
  async ({ action: input, by, isFollowed = false, begun: earlier }, caller) => {
    const action = parseAction(input);
    const target = targetOf(action);
    const name = `the action "${[action.kind, target].join(' ').trim()}"`;
    if (caller === 'peer' && target === undefined)
      throw new Refused('refused', `${name} cannot be run from another host; use the dashboard there`);
    // What another host has sent is never sent on, so two hosts that disagree on a place cannot form a loop.
    const isRouted = caller !== 'peer' && target !== undefined && sources.config.gossip !== undefined;
    const work: Work = (record) => {
      const report: Actor['report'] = ({ begun, ...progress }) =>
        record({ ...progress, checkpoint: begun && { kind: 'act', action, by, isFollowed, begun } });
      const actor = { sources, cluster, by, isFollowed, report };
      if (earlier !== undefined) return resume(earlier as Begun, actor);
      return isRouted ? runOnHostsOf(target, action, actor) : runHere(action, actor);
    };
    return { name, work };
  };

/** Nothing new is begun, because the agent may have been away for long. */
async function resume(begun: Begun, given: Actor): Promise<Progress> {
  const actor: Actor = { ...given, report: ({ message, incident }) => given.report({ message, incident }) };
  const outcome = await ('host' in begun
    ? followOn((await routeOf(actor.cluster.dataDir, { host: begun.host }))!, begun.host, begun.operation, actor)
    : resumeHere(begun, actor));
  if (begun.left?.length)
    throw new Refused('refused', `the agent has exited meanwhile; not changed: host ${begun.left.join(', ')}`);
  return outcome;
}

const runHere = (action: Action, actor: Actor): Promise<Progress> => ENTRIES[action.kind]!.run(action, actor);

async function runOnHostsOf(target: string, action: Action, actor: Actor): Promise<Progress> {
  const route = await routeOf(actor.cluster.dataDir, { target });
  if (route === undefined) {
    const evidence = actor.sources.engine.evidence()?.hosts ?? [];
    const hosts = hostsIn(evidence, target);
    if (hosts.length === 0 || evidence.some(({ name, isLocal }) => isLocal === true && hosts.includes(name)))
      return await runHere(action, actor);
    throw new Refused('refused', `${target} is on host ${hosts[0]}; use the dashboard there, or set  fleet.remoteCommands: true`);
  }
  const rolledOut =
    action.kind === 'restart' && route.isComponent && route.hosts.length > 1 ? await restartOnAllHosts(target, actor) : undefined;
  return rolledOut ?? (await runInTurn(route, action, actor));
}

async function runInTurn(route: Route, action: Action, actor: Actor): Promise<Progress> {
  const results: Progress[] = [];
  for (const [at, host] of route.hosts.entries()) {
    const left = route.hosts.slice(at + 1);
    const named = ({ message, incident }: Progress): Progress => ({ message: `host ${host}: ${message}`, incident });
    const report: Actor['report'] = (progress) =>
      actor.report({ ...named(progress), begun: progress.begun && { ...progress.begun, left } });
    const there = { ...actor, by: `${actor.by}@${route.own}`, isFollowed: left.length > 0, report };
    try {
      results.push(named(await (host === route.own ? runHere(action, there) : runOn(route, host, action, there))));
    } catch (error) {
      const { code, message } = refusalOf(error);
      const reason = message.startsWith(`host ${host} `) ? message : named({ message }).message;
      throw new Refused(code, left.length === 0 ? reason : `${reason} ; not changed: host ${left.join(', ')}`);
    }
  }
  return { message: results.map(({ message }) => message).join('; '), incident: results.at(-1)?.incident };
}

/** Starts the action as an operation of another agent, and follows that to its end. */
async function runOn(route: Route, host: string, action: Action, actor: Actor): Promise<Progress> {
  const { by, isFollowed } = actor;
  const operation = await route.ask(host, (peer) => peer.call('act', { action, by, isFollowed }));
  return await followOn(route, host, operation, actor);
}

async function followOn(route: Route, host: string, operation: Operation, { report }: Actor): Promise<Progress> {
  const ended = await followOperation(addressOn(route, host), operation, (running) =>
    report({ ...running, begun: { host, operation } }),
  );
  if (ended.state === 'failed') throw new Refused('refused', ended.message);
  return ended;
}
