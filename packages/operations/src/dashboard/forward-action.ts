// Hands an action to the hosts that have its target, as a command that is typed here would be.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DashboardSources } from '@reknit/host/agent';
import { hostsIn, type Route, routeOf } from '../cluster/fleet-commands.js';
import { reasonOf } from '../common/operation-error.js';
import type { Action, ActionResult } from './api.js';
import { Refused } from './refusal.js';

/** A refusal comes within this time. A restart of one host after the other takes longer, and goes on after the answer. */
const ANSWER_WITHIN_MS = 5000;
const OUTPUT_CHARACTERS_MAX = 1000;

/** Resolves with undefined if the action is for this host alone. @throws Refused */
export async function forwardAction(action: Action, sources: DashboardSources, by: string): Promise<ActionResult | undefined> {
  const { config, engine, runtime } = sources;
  const words = commandOf(action);
  const target = words?.[1];
  if (words === undefined || target === undefined || config.gossip === undefined) return undefined;
  const route = await routeOf(config.dataDir, { target });
  if (route === undefined) {
    const evidence = engine.evidence()?.hosts ?? [];
    const hosts = hostsIn(evidence, target);
    if (hosts.length === 0 || evidence.some(({ name, isLocal }) => isLocal === true && hosts.includes(name))) return undefined;
    throw new Refused('refused', `${target} is on host ${hosts[0]}; use the dashboard there, or set  fleet.remoteCommands: true`);
  }
  const isFollowed = action.kind === 'restart' && route.hosts.length > 1;
  const run = runOnEach(route, isFollowed || !['restart', 'approve'].includes(action.kind) ? words : [...words, '--no-wait'], by);
  run.catch((error: unknown) => runtime.log.log('warn', `an action of the dashboard has failed: ${reasonOf(error)}`));
  await Promise.race([run, sleep(ANSWER_WITHIN_MS)]);
  return { message: `reknit ${action.kind} ${target} was sent to host ${route.hosts.join(', then ')}` };
}

/** Returns undefined for an action without a target. */
function commandOf(action: Action): readonly string[] | undefined {
  if (action.kind === 'approve') return ['approve', action.id, `--plan=${action.fingerprint}`];
  if (action.kind === 'reject') return ['reject', action.id, `--reason=${action.reason}`];
  if (action.kind === 'acknowledge') return ['ack', action.id];
  if (!('target' in action) || action.target === undefined) return undefined;
  return [action.kind, action.target, ...(action.kind === 'pause' ? [`--for=${Math.ceil(action.forMs / 1000)}s`] : [])];
}

async function runOnEach({ own, hosts, run }: Route, words: readonly string[], by: string): Promise<void> {
  for (const host of hosts) {
    let errors = '';
    const onOutput = (stream: 'stdout' | 'stderr', text: string): void => {
      if (stream === 'stderr') errors = (errors + text).slice(-OUTPUT_CHARACTERS_MAX);
    };
    const code = await run(host, { words, origin: { by: `${by}@${own}`, isFollowed: host !== hosts.at(-1) }, onOutput });
    if (code !== 0) throw new Refused('refused', `host ${host}: ${errors.trim() || `the command has exited with ${code}`}`);
  }
}
