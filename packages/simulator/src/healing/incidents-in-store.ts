// This class polls the incidents in the store, where they outlive the agents that opened them.
import type { Millis } from '@reknit/base';
import { createEtcdStoreClient } from '@reknit/members';
import { decodeIncident, INCIDENT_PREFIX, type Incident, isClosed, type StoreClient } from '@reknit/model';
import type { World } from '@reknit/runtime/simulated';
import { endpointOf } from './agent-context.js';
import type { HealingCluster } from './healing-cluster.js';

const LOOK_EVERY: Millis = 500;
const CALL_TIMEOUT: Millis = 2000;

export class IncidentsInStore {
  readonly #world: World;
  readonly #store: StoreClient;
  #seen: { readonly at: Millis; readonly incidents: readonly Incident[] } | undefined;

  constructor(cluster: HealingCluster) {
    this.#world = cluster.world;
    const endpoints = cluster.supervisedMembers.map(({ name }) => endpointOf(name));
    this.#store = createEtcdStoreClient(endpoints, { transport: cluster.transport('looks at the store') });
  }

  begin(): void {
    this.#world.after(LOOK_EVERY, () => void this.#look(this.#world.now));
  }

  /** Tells whether a poll that began after this moment found no open incident. */
  areClosedSince(moment: Millis): boolean {
    return this.#seen !== undefined && this.#seen.at > moment && this.#seen.incidents.every(isClosed);
  }

  get open(): readonly Incident[] {
    return (this.#seen?.incidents ?? []).filter((incident) => !isClosed(incident));
  }

  async #look(at: Millis): Promise<void> {
    try {
      const keys = await this.#store.listKeys('_system', INCIDENT_PREFIX, { timeoutMs: CALL_TIMEOUT });
      const values = await Promise.all(keys.map(({ key }) => this.#store.get('_system', key, { timeoutMs: CALL_TIMEOUT })));
      const incidents = values.flatMap((found) => (found === undefined ? [] : [decodeIncident(found.value)]));
      this.#seen = { at, incidents: incidents.filter((incident) => incident !== undefined) };
    } catch {
      // The store does not serve now, so the next poll tries again.
    }
    this.begin();
  }
}
