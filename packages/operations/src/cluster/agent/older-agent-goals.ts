// An agent up to 0.6.0 judges no goal. The command then gathers the facts itself, and judges by the same rules.
import { type AgentConnection, advanceGoal, type Goal } from '@reknit/host/agent';
import type { EngineEvent, Incident } from '@reknit/recovery';
import { lastLineOf } from '../../common/files.js';
import { sleep, uptimeMs } from '../../common/sleep.js';
import { nodeLog } from '../deployment/layout.js';
import { declaredAt, type Site } from './site.js';

const LOOK_EVERY_MS = 200;

/** @param heard the agent's events, which alone tell of an incident that has gone to another host */
export async function judgeForOlderAgent(
  agent: AgentConnection,
  site: Site,
  goal: Goal,
  heard: readonly EngineEvent[],
): Promise<Goal> {
  const beganAt = uptimeMs();
  const status = await agent.status({ withEvidence: goal.aim.kind === 'up' });
  const incidents = goal.incident === undefined ? [] : await agent.incidents();
  const relayed = heard.flatMap(({ about }) => (about.kind === 'progress' && about.relay !== undefined ? about : []));
  const known: readonly Incident[] = [...relayed.map(({ incident }) => incident), ...incidents];
  const { nodes = [], components = [] } = declaredAt(site) ?? {};
  const own = status.evidence?.hosts.find(({ isLocal }) => isLocal)?.report;
  const facts = {
    status,
    components,
    members: nodes.map(({ name }) => name),
    isInFleet: status.otherAgents !== undefined,
    // Only an agent that this command has started restarts what has changed.
    outdated: [],
    isStoreServing: own?.store === undefined || (own.store.failure === undefined && own.store.ageMs !== undefined),
    refusalOf: (member: string) =>
      typeof site === 'string' ? /^reknit node: (.*)/s.exec(lastLineOf(nodeLog(site, member)))?.[1] : undefined,
    incident: (id: string) => known.findLast((each) => each.id === id),
    latestIncidentOf: (subject: string) => incidents.findLast((each) => each.subject === subject),
    isAbandoned: (id: string) => relayed.some(({ incident, relay }) => incident.id === id && relay === 'gives-up'),
  };
  const next = advanceGoal(goal, facts, uptimeMs() - beganAt + LOOK_EVERY_MS);
  if (next.state === 'pending') await sleep(LOOK_EVERY_MS);
  return next;
}
