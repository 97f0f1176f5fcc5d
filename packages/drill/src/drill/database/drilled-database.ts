// The cluster of the drills `postgres`, `redis` and `dropped-table`. Each round strikes the database under checked writes, and waits
// until it could fail over again.

import type { Millis } from '@reknit/base';
import type { EngineEvent } from '@reknit/engine';
import { childrenOf } from '@reknit/linux';
import { isClosed } from '@reknit/model';
import {
  askAgent,
  backUpDatabase,
  clusterIn,
  type Protocol,
  restoreDatabase,
  type SupervisedCluster,
  switchOver,
} from '@reknit/operations/cluster';
import { OperationError, poll, reasonOf, sleep } from '@reknit/operations/common';
import type { ProcessIdentity } from '@reknit/runtime';
import { CheckedWriter, objectionsToRestore } from '../../kit/index.js';
import { IncidentWatch } from '../../load/incident-watch.js';
import { kill, processOf } from '../../load/kill.js';
import { openScratchCluster } from '../../load/scratch-cluster.js';
import { clock } from '../../platform.js';
import type { Watcher } from '../all-disks-lost/restored-cluster.js';
import type { DatabaseSubject } from '../subjects.js';
import { DATABASES, type Database, type DatabaseClient } from './databases.js';
import { COMPONENT, type Declared, declareDatabase } from './declare.js';
import { type DatabaseFault, type DatabaseRound, judgeRound, type TableRound } from './judge.js';

const WITHIN_MS: Millis = 120_000;
const LOOK_EVERY_MS: Millis = 250;

/** Each refused write is a line in PostgreSQL's log. */
const PACE = { pauseMs: 2, pauseAfterFailureMs: 25 };
/** A connection that has only been refused is kept, because a new one costs PostgreSQL a process. */
const isRefusal = (error: unknown): boolean => /read.?only/i.test(String(error));

const ACTIVITIES: Readonly<Record<DatabaseFault, string>> = {
  crash: 'is killed',
  hang: 'is frozen',
  switchover: 'hands over',
};

interface Parts {
  readonly cluster: SupervisedCluster;
  readonly database: Database;
  readonly declared: Declared;
  readonly incidents: IncidentWatch;
  readonly watcher: Watcher;
}

export class DrilledDatabase {
  readonly cluster: SupervisedCluster;
  readonly #parts: Parts;
  readonly #failed: Set<string> = new Set();
  #nextId = 1;
  #hasWritten = false;

  private constructor(parts: Parts) {
    this.cluster = parts.cluster;
    this.#parts = parts;
  }

  /** @throws OperationError */
  static async open(kind: DatabaseSubject, dataDir: string, protocol: Protocol, watcher: Watcher): Promise<DrilledDatabase> {
    const declared = await declareDatabase(kind, dataDir);
    const incidents = new IncidentWatch();
    const onEvent = (event: EngineEvent): void => incidents.note(event);
    const cluster = await openScratchCluster(dataDir, { components: declared.components }, { ...watcher, onEvent }, protocol);
    return new DrilledDatabase({ cluster, database: DATABASES[kind], declared, incidents, watcher });
  }

  /** @param calmMs how long the writes go on before the fault @throws OperationError */
  async round(fault: DatabaseFault, calmMs: Millis): Promise<DatabaseRound> {
    const { database, incidents, watcher } = this.#parts;
    const victim = await this.#untilHealthy();
    const [firstId, past] = [this.#nextId, incidents.past];
    const recorded = () => incidents.all.filter(({ id }) => !past.has(id));
    const writer = await this.#startWriter(victim);
    let frozen: readonly ProcessIdentity[] = [];
    try {
      await this.#untilWritten(writer);
      await sleep(calmMs);
      watcher.onActivity(`${victim} ${ACTIVITIES[fault]}`);
      frozen = await this.#strike(fault, victim);
      await this.#until('incident', () => recorded().length > 0);
      await this.#untilHealthy();
      await this.#untilWritten(writer);
    } finally {
      // A frozen server would hold up the stop of an interrupted drill.
      for (const process of frozen) this.cluster.runtime.processes.signal(process, 'SIGCONT');
      await writer.stop();
    }
    const acknowledged = writer.writes;
    this.#nextId = writer.takeId();
    const kept = new Set(await this.#on(acknowledged.at(-1)?.target ?? victim, (client) => client.read(firstId)));
    const hasFailedBefore = this.#failed.has(victim);
    if (fault !== 'switchover') this.#failed.add(victim);
    return judgeRound({
      fault,
      victim,
      hasFailedBefore,
      isSynchronous: database.isSynchronous,
      acknowledged,
      kept,
      incidents: recorded(),
    });
  }

  /** Drops the table, and restores a moment in the middle of the writes. @throws OperationError */
  async dropTable(calmMs: Millis): Promise<TableRound> {
    const { declared, watcher } = this.#parts;
    const [cluster, firstId] = [clusterIn(this.cluster.dataDir), this.#nextId];
    const onProgress = (text: string): void => {
      watcher.signal.throwIfAborted();
      watcher.onActivity(text);
    };
    const primary = await this.#untilHealthy();
    await backUpDatabase(COMPONENT, 'now', { onProgress }, cluster);
    const writer = await this.#startWriter(primary);
    const writeOn = (): Promise<number> =>
      sleep(calmMs)
        .then(() => this.#untilWritten(writer))
        .then(clock.wall);
    let moment: number;
    try {
      moment = await writeOn();
      await writeOn();
    } finally {
      await writer.stop();
    }
    this.#nextId = writer.takeId();
    await this.#on(primary, (client) => client.drop());
    const { tookMs } = await restoreDatabase(COMPONENT, { to: moment, confirm: COMPONENT, by: 'the drill', onProgress }, cluster);
    watcher.onActivity('copying the restored database to the replicas');
    await this.#untilHealthy();
    const objections: string[] = [];
    let kept: readonly number[] = [];
    for (const subject of declared.ports.keys()) {
      kept = await this.#on(subject, (client) => client.read(firstId));
      objections.push(...objectionsToRestore(writer.writes, new Set(kept), moment).map((text) => `${subject}: ${text}`));
    }
    return { moment, acknowledged: writer.writes.length, restored: kept.length, restoreMs: tookMs, objections };
  }

  async #startWriter(primary: string): Promise<CheckedWriter> {
    await this.#on(primary, (client) => client.prepare());
    this.#hasWritten = true;
    const connect = async (subject: string) => ({ ...(await this.#connect(subject)), isRefusal });
    return new CheckedWriter({
      targets: [...this.#parts.declared.ports.keys()],
      connect,
      firstId: this.#nextId,
      ...PACE,
    }).start();
  }

  /** @returns the processes that are frozen */
  async #strike(fault: DatabaseFault, victim: string): Promise<readonly ProcessIdentity[]> {
    const { cluster } = this;
    const server = await processOf(cluster, victim);
    if (fault === 'switchover') await switchOver(COMPONENT, { by: 'the drill' }, clusterIn(cluster.dataDir));
    if (fault === 'crash') kill(cluster, victim, server);
    if (fault !== 'hang') return [];
    // PostgreSQL's sessions are processes of their own, and would go on without their parent.
    const freeze = (process: ProcessIdentity): boolean => cluster.runtime.processes.signal(process, 'SIGSTOP');
    return [...[server].filter(freeze), ...childrenOf(server).filter(freeze)];
  }

  /** @returns the primary, once its replicas stream and every incident is closed */
  async #untilHealthy(): Promise<string> {
    const { incidents, watcher } = this.#parts;
    if (!this.#hasWritten) watcher.onActivity('starting three nodes and the database');
    let reason = '';
    const look = async (): Promise<string | undefined> => {
      const { conditions = [] } = await askAgent(clusterIn(this.cluster.dataDir), undefined, (agent) => agent.why(COMPONENT));
      const condition = conditions.find(({ roles }) => roles !== undefined);
      reason = condition?.reason ?? 'the database is starting';
      if (condition?.state !== 'ok' || !incidents.all.every(isClosed)) return undefined;
      return condition.roles?.find(({ role }) => role === 'primary')?.subject;
    };
    return await this.#until('healthy database', look, () => reason);
  }

  async #untilWritten(writer: CheckedWriter): Promise<void> {
    const since = clock.now();
    await this.#until('acknowledged write', () => writer.writesAfter(since).length > 0);
  }

  async #until<Found>(what: string, look: () => Found | Promise<Found>, detail?: () => string): Promise<NonNullable<Found>> {
    const unlessStopped = (): Found | Promise<Found> => {
      this.#parts.watcher.signal.throwIfAborted();
      return look();
    };
    const found = await poll(WITHIN_MS, unlessStopped, LOOK_EVERY_MS);
    if (found) return found;
    throw this.#failure(`there was no ${what} within ${WITHIN_MS / 1000} s${detail === undefined ? '' : ` (${detail()})`}`);
  }

  #connect(subject: string): Promise<DatabaseClient> {
    const { database, declared } = this.#parts;
    return database.connect(declared.ports.get(subject)!, declared.password);
  }

  async #on<Result>(subject: string, use: (client: DatabaseClient) => Promise<Result>): Promise<Result> {
    try {
      const client = await this.#connect(subject);
      return await use(client).finally(() => client.close());
    } catch (error) {
      throw this.#failure(`${subject} does not serve the drill: ${reasonOf(error)}`);
    }
  }

  #failure(text: string): OperationError {
    return new OperationError(text, `see the logs in ${this.cluster.dataDir}`);
  }
}
