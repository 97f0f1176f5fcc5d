// Follows one incident until the engine has finished with it.

import { EventEmitter, on } from 'node:events';
import { means } from '@reknit/base/codes';
import { type AgentConnection, AgentError } from '@reknit/host/agent';
import { type EngineEvent, type Incident, isClosed } from '@reknit/recovery';
import { sleep } from '../common/sleep.js';
import { ONLY_NEW_EVENTS } from './agent-launcher.js';
import { asLost, follow } from './follow.js';
import type { Site } from './site.js';

const isSuperseded = ({ phase }: Incident): boolean =>
  phase.kind === 'expired' && means({ text: phase.reason, ...phase }, 'incident.superseded');
const isOver = (incident: Incident): boolean => isClosed(incident) && !isSuperseded(incident);
const continues = (latest: Incident, next: Incident): boolean =>
  isSuperseded(latest) ? next.subject === latest.subject : next.id === latest.id;
const isKillOf = ({ subject }: Incident, event: EngineEvent): boolean =>
  event.subject === subject && means(event, 'incident.killed-after-grace');

const LOOK_EVERY_MS = 250;

/** @returns the last record */
export const followIncident = (site: Site, begun: Incident): Promise<Incident> =>
  follow(site, { name: `incident ${begun.id}`, begun, watch: fromRecords });

/** Call this before sending the order, so that no event is missed. A later agent has none of them, so its record is read instead. */
export async function subscribe(first: AgentConnection, onEvent: (event: EngineEvent) => void): Promise<typeof followIncident> {
  const heard = new EventEmitter();
  const events = on(heard, 'event') as AsyncIterable<[EngineEvent?]>;
  await first.subscribe((event) => heard.emit('event', event), ONLY_NEW_EVENTS);
  void first.closed.then(() => heard.emit('event'));
  async function* fromEvents(latest: Incident): AsyncIterable<Incident> {
    for await (const [event] of events) {
      if (event === undefined) throw new AgentError('lost', 'the connection to the agent has ended');
      const { about } = event;
      if (isKillOf(latest, event)) onEvent(event);
      if (about.kind === 'decision' || !continues(latest, about.incident)) continue;
      latest = about.incident;
      onEvent(event);
      yield latest;
      if (isOver(latest) || (about.kind === 'progress' && about.relay === 'gives-up')) return;
    }
  }
  const watch = (agent: AgentConnection, last: Incident) => (agent === first ? fromEvents(last) : fromRecords(agent, last));
  return (site, begun) => follow(site, { name: `incident ${begun.id}`, begun, watch }, first);
}

async function* fromRecords(agent: AgentConnection, last: Incident): AsyncIterable<Incident> {
  for (let latest = last; ; await sleep(LOOK_EVERY_MS)) {
    const successor = isSuperseded(latest) && (await agent.incidents()).findLast(({ subject }) => subject === last.subject);
    // An incident that is on its way to another host is known nowhere for a moment.
    latest = successor || (await agent.incident(latest.id).catch(asLost));
    yield latest;
    if (isOver(latest)) return;
  }
}
