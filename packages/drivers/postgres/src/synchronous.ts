// Sets the replicas for which commits wait, and finds out when that is in force.
//
// A reload reaches each process at another time. Commits wait only once the checkpointer has loaded the names, and a WAL sender
// releases commits by the names that it has loaded. The first shows in a commit that waits, the second in the senders' priorities.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import type { Call, ReplicaSet } from '@reknit/model';
import { cleanAlterSystem, NOBODY, parseStandbyNames, standbyNames, writeSynchronous } from './configuration.js';
import { ANSWER_MS, type LocalServer, type Status } from './local-server.js';
import { slotOf } from './names.js';
import { type Session, until } from './session.js';
import type { Site } from './site.js';

/** One attempt at the proof lasts this long. On a slow disk, a commit begins to wait only after most of its time. */
const PROOF_MS: Millis = 2000;
/** An observation waits this long for the proof. A later one finds its result. */
const OBSERVATION_WAITS_MS: Millis = 250;

/** It writes WAL and so must wait like any commit, but it changes no data. */
const EMPTY_COMMIT = "set synchronous_commit = on; select pg_logical_emit_message(true, 'reknit', '')";
const WAITING = "select pid from pg_stat_get_activity(null) where wait_event = 'SyncRep'";

/** The server takes the samples, one each millisecond. A busy agent would take few, and each at the same point of a commit. */
const sampling = (pid: number): string => `select wait_event = 'SyncRep' as "isWaiting"
  from (select pg_sleep(0.0005), (pg_stat_get_activity(${pid})).wait_event from generate_series(1, ${PROOF_MS})) samples
  where wait_event = 'SyncRep' or clock_timestamp() > statement_timestamp() + '${PROOF_MS} ms' limit 1`;

interface Proof {
  /** The start of the postmaster and the names. */
  readonly key: string;
  /** A commit was seen waiting. */
  isProven: boolean;
  attempt?: Promise<void> | undefined;
}

export class SynchronousSet {
  readonly #site: Site;
  readonly #server: LocalServer;
  #proof: Proof | undefined;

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
    this.#proof = undefined;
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
    if (this.#proof?.key !== key) this.#proof = undefined;
    if (names.length === 0 || names.includes(NOBODY)) return [];
    if (status.senders.some(({ name, priority }) => priority !== 0 && priority !== names.indexOf(name) + 1)) return [];
    const proof = (this.#proof ??= { key, isProven: false });
    if (proof.isProven) return names;
    proof.attempt ??= this.#seesWaitingCommit(call)
      .then((isSeen) => void (proof.isProven = isSeen))
      .finally(() => (proof.attempt = undefined));
    await Promise.race([proof.attempt, sleep(OBSERVATION_WAITS_MS)]);
    return proof.isProven ? names : [];
  }

  /** One session commits again and again, and another watches it. Neither holds up the agent's kept session. */
  async #seesWaitingCommit(call: Call): Promise<boolean> {
    if ((await this.#server.query(WAITING, call)).length > 0) return true;
    const limit = { signal: call.signal, withinMs: ANSWER_MS };
    using sessions = new DisposableStack();
    const sampler = sessions.adopt(await this.#server.open(limit), (session) => session.close());
    const committer = await this.#server.open(limit);
    const commits = sessions.adopt(new AbortController(), (each) => each.abort());
    this.#commitUntil(commits.signal, committer).catch(() => undefined);
    const [found] = await sampler.query<{ isWaiting: boolean | null }>(sampling(committer.pid), {
      ...limit,
      withinMs: PROOF_MS + ANSWER_MS,
    });
    return found?.isWaiting === true;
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
