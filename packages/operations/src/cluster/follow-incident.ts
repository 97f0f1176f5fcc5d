// Follows one incident until the engine has finished with it.

import type { AgentConnection } from '@reknit/host/agent';
import { type EngineEvent, type Incident, isClosed, SUPERSEDED } from '@reknit/recovery';
import { ONLY_NEW_EVENTS } from './agent-launcher.js';

const isSuperseded = ({ phase }: Incident): boolean => phase.kind === 'expired' && phase.reason === SUPERSEDED;

export class IncidentFollower {
  readonly #agent: AgentConnection;
  readonly #report: (event: EngineEvent) => void;
  readonly #heard: EngineEvent[] = [];
  #onEvent: (event: EngineEvent) => void = (event) => void this.#heard.push(event);

  private constructor(agent: AgentConnection, report: (event: EngineEvent) => void) {
    this.#agent = agent;
    this.#report = report;
  }

  /** Call this before sending the request, so that no event is missed. */
  static async on(agent: AgentConnection, report: (event: EngineEvent) => void): Promise<IncidentFollower> {
    const follower = new IncidentFollower(agent, report);
    await agent.subscribe((event) => follower.#onEvent(event), ONLY_NEW_EVENTS);
    return follower;
  }

  /** @returns its last record; if the agent ends meanwhile, the last that was heard of it */
  end(begun: Incident): Promise<Incident> {
    return new Promise((resolve) => {
      let latest = begun;
      this.#onEvent = (event) => {
        const { about } = event;
        if (about.kind === 'decision') return;
        const isFollowed = isSuperseded(latest) ? about.incident.subject === latest.subject : about.incident.id === latest.id;
        if (!isFollowed) return;
        latest = about.incident;
        this.#report(event);
        if ((isClosed(latest) && !isSuperseded(latest)) || (about.kind === 'progress' && about.relay === 'gives-up'))
          resolve(latest);
      };
      for (const event of this.#heard) this.#onEvent(event);
      void this.#agent.closed.then(() => resolve(latest));
    });
  }
}
