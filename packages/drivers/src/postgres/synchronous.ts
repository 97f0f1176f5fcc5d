// Sets the replicas for which commits wait, and finds out when that is in force.
//
// A reload reaches each process at another time. Commits wait only once the checkpointer has loaded the names, and a WAL sender
// releases commits by the names that it has loaded. The first shows in a commit that waits, the second in the senders' priorities.
import type { Millis } from '@reknit/base';
import type { Call, ReplicaSet } from '@reknit/recovery';
import { cleanAlterSystem, NOBODY, parseStandbyNames, standbyNames, writeSynchronous } from './configuration.js';
import { ANSWER_MS, type LocalServer, type Status } from './local-server.js';
import { slotOf } from './names.js';
import { type Session, until } from './session.js';
import type { Site } from './site.js';

const PROOF_MS: Millis = 250;

/** It writes WAL and so must wait like any commit, but it changes no data. */
const EMPTY_COMMIT = "set synchronous_commit = on; select pg_logical_emit_message(true, 'reknit', '')";
const WAITING = "select pid from pg_stat_get_activity(null) where wait_event = 'SyncRep'";

export class SynchronousSet {
  readonly #site: Site;
  readonly #server: LocalServer;
  /** The start of the postmaster and the names with which a commit was seen waiting. */
  #proven: string | undefined;

  constructor(site: Site, server: LocalServer) {
    this.#site = site;
    this.#server = server;
  }

  async set({ synchronous, isStrict }: ReplicaSet, call: Call): Promise<void> {
    const current = (await this.#server.statusIfUp(call))?.standbyNames;
    const wanted = synchronous.length === 0 && isStrict ? [NOBODY] : synchronous.map(slotOf);
    const kept = parseStandbyNames(current ?? '').filter((name) => wanted.includes(name));
    // New names come first. That changes the priority of the others, which shows when their senders have reloaded.
    const names = [...wanted.filter((name) => !kept.includes(name)), ...kept];
    writeSynchronous(this.#site.layout, names);
    if (current === standbyNames(names)) return;
    this.#proven = undefined;
    cleanAlterSystem(this.#site);
    await this.#server.reload(call);
    if (current === undefined) return;
    const isLoaded = async (): Promise<boolean> => (await this.#server.statusIfUp(call))?.standbyNames === standbyNames(names);
    if (!(await until(isLoaded, { signal: call.signal, withinMs: ANSWER_MS })))
      throw new Error('PostgreSQL has not loaded synchronous_standby_names: look for an error in its log');
  }

  /** Returns the names for which every commit that begins from now on waits. */
  async inForce(status: Status, call: Call): Promise<readonly string[]> {
    const names = parseStandbyNames(status.standbyNames);
    const key = `${status.started} ${status.standbyNames}`;
    if (this.#proven !== key) this.#proven = undefined;
    if (names.length === 0 || names.includes(NOBODY)) return [];
    if (status.senders.some(({ name, priority }) => priority !== 0 && priority !== names.indexOf(name) + 1)) return [];
    if (this.#proven === undefined && (await this.#seesWaitingCommit(call))) this.#proven = key;
    return this.#proven === undefined ? [] : names;
  }

  /** A second session commits again and again, and the agent does not wait for it. */
  async #seesWaitingCommit(call: Call): Promise<boolean> {
    const isWaiting = async (): Promise<boolean> => (await this.#server.query(WAITING, call)).length > 0;
    if (await isWaiting()) return true;
    const session = await this.#server.open({ signal: call.signal, withinMs: ANSWER_MS });
    const proof = new AbortController();
    this.#commitUntil(proof.signal, session).catch(() => undefined);
    try {
      const deadline = performance.now() + PROOF_MS;
      while (performance.now() < deadline) if (await isWaiting()) return true;
      return false;
    } finally {
      proof.abort();
    }
  }

  async #commitUntil(over: AbortSignal, session: Session): Promise<void> {
    const limit = { signal: new AbortController().signal, withinMs: ANSWER_MS };
    try {
      while (!over.aborted) await session.query(EMPTY_COMMIT, limit);
    } catch {
      // A backend that waits for a replica does not notice that its client is gone.
      const other = await this.#server.open(limit);
      await other
        .query(`select pg_terminate_backend(pid) from (${WAITING}) w where pid = ${session.pid}`, limit)
        .finally(() => other.close());
    } finally {
      session.close();
    }
  }
}
