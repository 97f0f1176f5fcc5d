// Prints the progress of one incident until the engine has finished with it.
import type { AgentConnection } from '@reknit/host/agent';
import { type EngineEvent, type Incident, isClosed, SUPERSEDED } from '@reknit/recovery';
import { printEvent } from '../output/events.js';
import type { Terminal } from '../output/terminal.js';

/** No event that an agent remembers comes after this sequence, so only those to come are sent. */
export const ONLY_NEW_EVENTS: number = Number.MAX_SAFE_INTEGER;

const isSuperseded = ({ phase }: Incident): boolean => phase.kind === 'expired' && phase.reason === SUPERSEDED;

export class IncidentFollower {
  readonly #agent: AgentConnection;
  readonly #terminal: Terminal;
  readonly #heard: EngineEvent[] = [];
  #onEvent: (event: EngineEvent) => void = (event) => void this.#heard.push(event);

  private constructor(agent: AgentConnection, terminal: Terminal) {
    this.#agent = agent;
    this.#terminal = terminal;
  }

  /** Call this before sending the request, so that no event is missed. */
  static async on(agent: AgentConnection, terminal: Terminal): Promise<IncidentFollower> {
    const follower = new IncidentFollower(agent, terminal);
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
        printEvent(this.#terminal, event);
        if ((isClosed(latest) && !isSuperseded(latest)) || (about.kind === 'progress' && about.relay === 'gives-up'))
          resolve(latest);
      };
      for (const event of this.#heard) this.#onEvent(event);
      void this.#agent.closed.then(() => resolve(latest));
    });
  }
}
