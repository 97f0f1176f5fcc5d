import { type Client, createClient, type KeyspaceSummary, type ShardDescription } from '@reknit/client';
import type { EngineEvent } from '@reknit/engine';
import { type Incident, isClosed, isFinal } from '@reknit/model';
import type { ClusterCallbacks, Protocol, SupervisedCluster } from '@reknit/operations/cluster';
import { OperationError, poll, sleep } from '@reknit/operations/common';
import { CheckedLoad } from '../load/checked-load.js';
import { IncidentWatch } from '../load/incident-watch.js';
import { type Killed, leaderName, processOf } from '../load/kill.js';
import { openScratchCluster } from '../load/scratch-cluster.js';
import { clock } from '../platform.js';
import type { DrillFault, Victim } from './faults/drill-fault.js';
import { findingOf } from './finding.js';
import type { Round } from './plan.js';
import { declareSampleServices } from './sample-services.js';
import type { RoundResult } from './tally.js';

/** A short soak keeps rounds short. A node that dies again after it is noticed in the next round. */
const SOAK_MS = 1000;
const CLOSED_WITHIN_MS = 60_000;
/** The engine must stay quiet this long, which is several times what it takes to detect the slowest class. */
const QUIET_MS = 4000;
/** The load continues this long after the repair, so that the healed cluster's answers are checked too. */
const AFTER_MS = 500;
const SERVES_WITHIN_MS = 10_000;
const WHOLE_WITHIN_MS = 60_000;

export interface Activity {
  readonly text: string;
  readonly since: number;
}

interface Injection extends Pick<Killed, 'at' | 'moment'> {
  readonly fault: DrillFault;
  readonly victim: Victim;
}

const isSound = ({ members, unavailable, move, error }: ShardDescription): boolean =>
  members.length === 3 && unavailable.length === 0 && move === undefined && error === undefined;

/** A rebuilt member loses its replicas, so a resolved incident about the shards is part of its repair. */
function withoutRebuiltShards(incidents: readonly Incident[], { name }: Victim): readonly Incident[] {
  const isRebuilt = incidents.some(({ subject, runs }) => subject === name && runs.some(({ action }) => action === 'rebuild'));
  return isRebuilt ? incidents.filter(({ subject, phase }) => subject !== 'shards' || phase.kind !== 'resolved') : incidents;
}

export class DrillCluster {
  readonly cluster: SupervisedCluster;
  readonly #incidents: IncidentWatch;
  /** The ids of the incidents that were already checked. */
  readonly #judged: Set<string> = new Set();
  readonly #keyspace: Pick<KeyspaceSummary, 'name' | 'shards'> | undefined;
  #load: CheckedLoad;
  #isWhole = true;
  #doing: Activity = { text: 'starting three nodes', since: clock.now() };

  private constructor(cluster: SupervisedCluster, incidents: IncidentWatch, shards: number | undefined) {
    const keyspace = shards === undefined ? undefined : { name: 'drill', shards };
    this.#keyspace = keyspace;
    this.cluster = cluster;
    this.#incidents = incidents;
    this.#load = new CheckedLoad({ endpoints: cluster.endpoints, clock: cluster.runtime.clock, ...(keyspace && { keyspace }) });
  }

  static async open(
    dataDir: string,
    protocol: Protocol | undefined,
    watcher: Omit<ClusterCallbacks, 'onEvent'>,
    shards?: number,
  ): Promise<DrillCluster> {
    const incidents = new IncidentWatch();
    const onEvent = (event: EngineEvent): void => incidents.note(event);
    const settings = { soakMs: SOAK_MS, faultSwitches: true, components: await declareSampleServices(dataDir) };
    const cluster = await openScratchCluster(dataDir, settings, { ...watcher, onEvent }, protocol);
    return new DrillCluster(cluster, incidents, shards);
  }

  /** Waits for the nodes, and creates the keyspace of the load if it has one. */
  async ready(): Promise<void> {
    await this.cluster.ready();
    if (this.#keyspace === undefined) return;
    const { name, shards } = this.#keyspace;
    await using client = this.#connect();
    await client.keyspaces.create(name, { shards }).catch((error: Error) => {
      throw new OperationError(`the keyspace was not created: ${error.message}`, `see the logs in ${this.cluster.dataDir}`);
    });
  }

  #connect(): Client {
    return createClient({ endpoints: this.cluster.endpoints, timeoutMs: SERVES_WITHIN_MS });
  }

  /** Returns the shards of the load, or undefined if they cannot be read. */
  async #shards(): Promise<readonly ShardDescription[] | undefined> {
    if (this.#keyspace === undefined) return [];
    await using client = this.#connect();
    return (await client.keyspaces.describe(this.#keyspace.name).catch(() => undefined))?.shards;
  }

  /** Whether another round can be done. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /** The current activity, for the progress line. */
  get doing(): Activity {
    return this.#doing;
  }

  async round(number: number, { fault, victim: role, pick, calmMs }: Round): Promise<RoundResult> {
    this.#setActivity(`round ${number}: load before the fault`);
    this.#load.start();
    await sleep(calmMs);
    const victim = await this.#choose(fault.subject ?? role, pick);
    this.#setActivity(`round ${number}: ${fault.kind} of ${victim.name} (${fault.description})`);
    await fault.inject(this.cluster, victim);
    const struck: Injection = { fault, victim, at: clock.wall(), moment: clock.now() };
    await this.#awaitEnd(fault, victim);
    const errors = await this.#revert(fault, victim);
    this.#setActivity(`round ${number}: checking what the clients saw`);
    return { kind: 'round', round: number, ...(await this.#judge(struck, errors)) };
  }

  /** @param whom a role among the nodes, or the name of a component's instance */
  async #choose(whom: string, pick: number): Promise<Victim> {
    if (whom !== 'leader' && whom !== 'follower')
      return { name: whom, role: 'component', process: await processOf(this.cluster, whom) };
    const leader = (await this.#shards())?.[0]?.leader ?? (await leaderName(this.cluster));
    const followers = this.cluster.layout.nodes.map(({ name }) => name).filter((name) => name !== leader);
    const name = whom === 'leader' ? leader : followers[Math.floor(pick * followers.length)]!;
    return { name, role: whom, process: await processOf(this.cluster, name) };
  }

  /** Returns the incidents opened since the last round was checked, including those between two rounds. */
  #newIncidents(): readonly Incident[] {
    return this.#incidents.all.filter(({ id, request }) => !this.#judged.has(id) && request === undefined);
  }

  /** This only waits. The check of the round decides whether it ended well. */
  async #awaitEnd({ response }: DrillFault, { name }: Victim): Promise<void> {
    if (response === 'nothing') {
      await sleep(QUIET_MS);
      await this.#incidents.until(() => this.#newIncidents().every(isClosed), CLOSED_WITHIN_MS);
      return;
    }
    const ofVictim = (): readonly Incident[] => this.#newIncidents().filter(({ subject }) => subject === name);
    if (response === 'outlast') {
      await this.#incidents.until(() => ofVictim().length > 0 && this.#newIncidents().every(isFinal), CLOSED_WITHIN_MS);
      return;
    }
    const isOver = ({ phase }: Incident): boolean =>
      phase.kind === 'escalated' || (phase.kind === 'resolved' && response === 'heal');
    await this.#incidents.until(() => ofVictim().some(isOver) && this.#newIncidents().every(isClosed), CLOSED_WITHIN_MS);
  }

  /** @returns what went wrong with it */
  async #revert(fault: DrillFault, victim: Victim): Promise<readonly string[]> {
    const stalled = fault.response === 'escalate' ? await this.#checkServing() : [];
    await fault.revert?.(this.cluster, victim);
    await sleep(AFTER_MS);
    return [...stalled, ...(await this.#awaitHealthy(victim.name))];
  }

  async #judge(
    { fault, victim, at, moment }: Injection,
    errors: readonly string[],
  ): Promise<Omit<RoundResult, 'kind' | 'round'>> {
    const load = this.#load;
    const isOutage = victim.role === 'leader' && fault.response !== 'nothing';
    const firstAcceptedWriteMs = isOutage ? load.firstAcknowledgedWriteAfter(moment) : undefined;
    await load.finish();
    this.#load = load.successor();
    const opened = this.#newIncidents();
    for (const { id } of opened) this.#judged.add(id);
    const incidents = withoutRebuiltShards(opened, victim);
    const { name, role, process } = victim;
    const witnessed = { fault, victim: name, struckAt: at, incidents, firstAcceptedWriteMs, load: load.judge(), errors };
    const finding = findingOf(witnessed);
    const passed = finding.objections.length === 0;
    return { fault: fault.kind, victim: { name, pid: process.pid, role }, at, passed, ...finding };
  }

  /** Checks that the other nodes serve while one is left down. */
  async #checkServing(): Promise<readonly string[]> {
    const since = this.cluster.runtime.clock.now();
    const serves = await poll(SERVES_WITHIN_MS, () => this.#load.firstAcknowledgedWriteAfter(since) !== undefined);
    return serves ? [] : [`no write was accepted for ${SERVES_WITHIN_MS / 1000} s with one node down`];
  }

  /** Waits until every node runs and no incident is open. It restarts what the engine gave up, as an operator would. */
  async #awaitHealthy(victim: string): Promise<readonly string[]> {
    this.#setActivity(`waiting for ${victim} to recover`);
    let restarted = false;
    const isWhole = await poll(WHOLE_WITHIN_MS, async () => {
      const { subjects, open } = await this.cluster.agentStatus();
      if (!restarted && subjects.some(({ subject, state }) => subject === victim && state === 'halted')) {
        restarted = true;
        await this.cluster.restart(victim, 'the drill');
      }
      return (
        open.length === 0 && subjects.every(({ state }) => state === 'living') && (await this.#shards())?.every(isSound) === true
      );
    });
    if (isWhole) await this.cluster.ready();
    else this.#isWhole = false;
    return isWhole ? [] : [`${victim} did not recover within ${WHOLE_WITHIN_MS / 1000} s`];
  }

  #setActivity(text: string): void {
    this.#doing = { text, since: clock.now() };
  }
}
