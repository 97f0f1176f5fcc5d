// The controller's duties: finishing the incidents of agents that are gone, and keeping the archive of closed incidents
// within its retention. All of it ends with the term, because every write compares the controller epoch.

import type { KeyMark, Write } from '@reknit/model';
import { agentKey, expiredAmong, type Incident, isClosed } from '@reknit/model';
import { Archive, type OpenRecord } from './archive.js';
import { Term } from './duty-loop.js';
import type { ControllerElection } from './election.js';
import { Orphan, type OrphanContext } from './orphan.js';

/** A dead agent's session lasts as long, and nobody may take its work before that. */
const ROUND_EVERY_MS = 5000;
/** This is half of what etcd allows in a transaction. */
const DELETES_MAX = 64;
/** This many orphans are finished at a time. Each takes seconds to verify and costs little. */
const ORPHANS_MAX = 8;

export interface ControllerDutiesOptions extends Omit<OrphanContext, 'commit'> {
  readonly election: ControllerElection;
  /** Whether this agent handles the incident itself, or the next host of its subject will. */
  readonly isOwn: (incident: Incident) => boolean;
  /** Says why nothing may be done now. The controller is restrained like any agent. */
  readonly objection: () => string | undefined;
}

export class ControllerDuties {
  readonly term: Term;
  readonly #options: ControllerDutiesOptions;
  readonly #archive: Archive;
  readonly #underWay: Set<string> = new Set();

  constructor(options: ControllerDutiesOptions) {
    this.#options = options;
    this.#archive = new Archive(options.store);
    this.term = new Term({ ...options, everyMs: ROUND_EVERY_MS, work: (controllerEpoch) => this.#work(controllerEpoch) });
  }

  async #work(controllerEpoch: number): Promise<void> {
    if (this.#options.objection() !== undefined) return;
    const { open, final } = await this.#archive.look();
    await this.#forget(controllerEpoch, expiredAmong(final, this.#options.clock.wall()).slice(0, DELETES_MAX));
    for (const record of await this.#orphansAmong(open))
      if (this.#underWay.size < ORPHANS_MAX) void this.#finish(controllerEpoch, record);
  }

  /** Incidents that wait for a human come last, because they may do so for days. */
  async #orphansAmong(open: readonly OpenRecord[]): Promise<readonly OpenRecord[]> {
    const { isOwn, store, agentId, callTimeoutMs } = this.#options;
    const others = open.filter(({ incident }) => !this.#underWay.has(incident.id) && !isOwn(incident));
    if (others.length === 0) return [];
    const sessions = await store.listKeys('_system', agentKey(''), { timeoutMs: callTimeoutMs });
    const living = new Set(sessions.map(({ key }) => key));
    return others
      .filter(({ incident: { owner } }) => owner === undefined || owner === agentId || !living.has(agentKey(owner)))
      .sort((a, b) => Number(isClosed(a.incident)) - Number(isClosed(b.incident)));
  }

  async #forget(controllerEpoch: number, old: readonly KeyMark[]): Promise<void> {
    if (old.length === 0) return;
    const writes = old.map(({ key }): Write => ({ kind: 'delete', key }));
    const unchanged = old.map(({ key, modRevision }) => ({ key, modRevision }));
    await this.#options.election.commit(controllerEpoch, unchanged, writes);
  }

  async #finish(controllerEpoch: number, { incident, modRevision }: OpenRecord): Promise<void> {
    this.#underWay.add(incident.id);
    try {
      const commit: OrphanContext['commit'] = async (when, writes) => {
        const outcome = await this.#options.election.commit(controllerEpoch, when, writes);
        return outcome.committed ? outcome.revision : undefined;
      };
      await new Orphan({ ...this.#options, commit }, incident, modRevision).finish();
    } catch {
      // The store did not answer. The next round or the next controller starts again from the stored state.
    } finally {
      this.#underWay.delete(incident.id);
    }
  }
}
