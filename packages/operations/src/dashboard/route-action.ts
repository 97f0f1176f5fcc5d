// Checks an action, and carries it out here or on the hosts that have its target: one after the other, until the first failure.
import { AgentError, type DashboardSources, type Peer, type PrepareAction, type Progress } from '@reknit/host/agent';
import * as v from 'valibot';
import type { FoundCluster } from '../cluster/find-cluster.js';
import { hostsIn, type Route, routeOf } from '../cluster/fleet-commands.js';
import { ACTIONS, type Action, type ActionEntry, type Actor, restartOnAllHosts } from './actions.js';
import { checked, Refused, refusalOf } from './refusal.js';

const ENTRIES: Readonly<Record<string, ActionEntry>> = ACTIONS;
const KIND = v.object({ kind: v.picklist(Object.keys(ACTIONS)) });
const OUTPUT_CHARACTERS_MAX = 1000;

/** @throws Refused */
export function parseAction(input: unknown): Action {
  const { kind } = checked(KIND, input);
  // The input has passed the schema of its kind.
  return { kind, ...checked(ENTRIES[kind]!.input, input) } as Action;
}

export const actionPreparer =
  (sources: DashboardSources, cluster: FoundCluster): PrepareAction =>
  async ({ action: input, by, isFollowed = false }, caller) => {
    const action = parseAction(input);
    const target = ENTRIES[action.kind]!.route?.(action).target;
    const name = `the action "${[action.kind, target].join(' ').trim()}"`;
    if (caller === 'peer') {
      if (target === undefined) throw new Refused('refused', `${name} is not run for another host; use the dashboard there`);
      sources.runtime.log.log('info', `runs ${name} for ${by}`);
    }
    // What another host has sent is never sent on, so two hosts that disagree on a place cannot form a loop.
    const isRouted = caller !== 'peer' && target !== undefined && sources.config.gossip !== undefined;
    const run = (actor: Actor): Promise<Progress> => (isRouted ? runOnHostsOf(target, action, actor) : runHere(action, actor));
    const refuse = (error: unknown): never => {
      const { code, message } = refusalOf(error);
      const reworded = withoutBareFlags(message, action);
      throw reworded === message ? error : new Refused(code, reworded);
    };
    return { name, work: (report) => run({ sources, cluster, by, isFollowed, report }).catch(refuse) };
  };

/** A page has no command line to which a flag could be added. Refusals come as text, also from older agents. */
export function withoutBareFlags(message: string, action: Action): string {
  const { command = action.kind, target = '' } = ENTRIES[action.kind]!.route?.(action) ?? {};
  const forced = `in a terminal with  reknit ${command} ${target} --force`;
  return message
    .replace(/ with --force\b/, ` ${forced}`)
    .replace(/ add --force\b/, ` force it ${forced}`)
    .replace(/, or name that host with +--host\b/, '')
    .replace('type the command on a host', 'use the dashboard of a host');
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
  const rolledOut = action.kind === 'restart' && route.hosts.length > 1 ? await restartOnAllHosts(target, actor) : undefined;
  return rolledOut ?? (await runInTurn(route, action, actor));
}

async function runInTurn(route: Route, action: Action, actor: Actor): Promise<Progress> {
  const results: Progress[] = [];
  for (const [at, host] of route.hosts.entries()) {
    const left = route.hosts.slice(at + 1);
    const named = ({ message, incident }: Progress): Progress => ({ message: `host ${host}: ${message}`, incident });
    const report = (progress: Progress): void => actor.report(named(progress));
    const there = { ...actor, by: `${actor.by}@${route.own}`, isFollowed: left.length > 0, report };
    try {
      results.push(
        named(await (host === route.own ? runHere(action, there) : route.ask(host, (peer) => runOn(peer, action, there)))),
      );
    } catch (error) {
      const { code, message } = refusalOf(error);
      const reason = message.startsWith(`host ${host} `) ? message : named({ message }).message;
      throw new Refused(code, left.length === 0 ? reason : `${reason} ; not changed: host ${left.join(', ')}`);
    }
  }
  return { message: results.map(({ message }) => message).join('; '), incident: results.at(-1)?.incident };
}

/** Starts the action as an operation of another agent, and follows that to its end. */
async function runOn(peer: Peer, action: Action, actor: Actor): Promise<Progress> {
  const { by, isFollowed, report } = actor;
  let operation = await peer.call('act', { action, by, isFollowed });
  if (operation === undefined) return await runAsArguments(peer, action, actor);
  while (operation?.state === 'running') {
    report(operation);
    operation = await peer.call('operation', { id: operation.id, after: operation.sequence });
  }
  if (operation === undefined)
    throw new AgentError('lost', 'its agent was replaced, and the next one may go on with the command');
  if (operation.state === 'failed') throw new Refused('refused', operation.message);
  return operation;
}

/** The fallback for an older agent, which starts `reknit`. Its lines are the progress. */
async function runAsArguments(peer: Peer, action: Action, { by, isFollowed, report }: Actor): Promise<Progress> {
  const { command, target, flags = [] } = ENTRIES[action.kind]!.route!(action);
  const output = { stdout: '', stderr: '' };
  const lastLine = (): string => output.stdout.trim().split(/\n\s*/).at(-1)!;
  const onOutput = (stream: keyof typeof output, text: string): void => {
    output[stream] = (output[stream] + text).slice(-OUTPUT_CHARACTERS_MAX);
    if (stream === 'stdout') report({ message: lastLine() });
  };
  const code = await peer.run({ words: [command, target!, ...flags], origin: { by, isFollowed }, onOutput });
  if (code === 0) return { message: `reknit ${command} ${target} has succeeded` };
  throw new Refused('refused', output.stderr.trim() || lastLine() || `the command has exited with ${code}`);
}
