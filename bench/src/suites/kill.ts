// The leader's process is killed, or stopped so that it hangs; how long until a write is accepted? Nobody but the members
// themselves heals anything: the harness starts the killed one again, or lets the hung one go on, only after the answer is
// known, and goes on when it has caught up.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../cluster/cluster.js';
import type { System } from '../cluster/systems.js';
import { LoadProcess, spawnLoad } from '../load/spawn-load.js';
import type { BackgroundLoad, Body, FullLoadRound, KillLoad, KillRound, OutageKind } from '../report/results.js';
import { Prober } from './prober.js';
import { type Common, withCluster } from './rounds.js';

export interface KillSettings extends Common {
  readonly kind: OutageKind;
  readonly loads: readonly KillLoad[];
  /** The rate of the background load. By default it is half of what the system was measured to accept. */
  readonly perSecond: number | undefined;
}

/** One system is killed this many times in a row before the next one takes its turn. */
const BLOCK_ROUNDS = 5;
const ANSWER_WITHIN_MS = 30_000;
const WARM_UP_REQUESTS = 20_000;
const CALIBRATION_REQUESTS = 40_000;
/** The pause before each kill is random, so that kills fall anywhere between two heartbeats. */
const SETTLE_MS_MIN = 500;
const SETTLE_MS_SPREAD = 500;
/** Every system's leader hangs at least this long. A much shorter stop would look like a shortage of CPU, which members learn to expect. */
const HANG_MS_MIN = 1000;
const PROBING_BEFORE_KILL_MS = 200;
/** These keys are far from those of the background load. */
const PROBE_KEYS = 0x4000_0000;
const FULL_LOAD_SECONDS = 20;

export async function measureKills(settings: KillSettings): Promise<Body<'kill'>> {
  const rounds: KillRound[] = [];
  const background: BackgroundLoad[] = [];
  for (const load of settings.loads) {
    for (let done = 0; done < settings.rounds; done += BLOCK_ROUNDS) {
      for (const system of settings.systems) {
        const count = Math.min(BLOCK_ROUNDS, settings.rounds - done);
        const outcome = await withCluster(settings, system, (cluster) => new Block(settings, system, load).run(cluster, count));
        rounds.push(...outcome.rounds);
        background.push(...outcome.background);
      }
    }
  }
  if (settings.kind === 'kill') return { rounds, background };
  const fullLoad: FullLoadRound[] = [];
  for (const system of settings.systems)
    fullLoad.push(await withCluster(settings, system, (cluster) => countFalseElections(settings, cluster)));
  return { rounds, background, fullLoad };
}

/** Shorter time-outs find a hung leader sooner, but may take a busy one for hung. */
async function countFalseElections({ report }: KillSettings, cluster: Cluster): Promise<FullLoadRound> {
  const { system } = cluster;
  const before = await termOf(cluster, await cluster.whole());
  const puts = { kind: 'put', requests: PROBE_KEYS, firstKey: 0, keys: PROBE_KEYS } as const;
  const load = new LoadProcess('unary', { ...puts, ports: portsOf(cluster), connections: 9, pace: { inFlight: 999 } });
  await sleep(FULL_LOAD_SECONDS * 1000);
  const { requests, refused } = await load.stop();
  const elections = electionsIn(cluster, Number((await termOf(cluster, await cluster.whole())) - before));
  report(`${system.name.padEnd(10)} full load: ${elections} elections, ${refused} of ${requests} puts refused`);
  return { system: system.name, seconds: FULL_LOAD_SECONDS, accepted: requests - refused, elections };
}

/** This is a lower bound, because Paxos ballots do not show the exact number from outside. */
const electionsIn = ({ system, members }: Cluster, terms: number): number =>
  Math.ceil(terms / (system.termsAnElection === 'one' ? 1 : members.length));

class Block {
  readonly #settings: KillSettings;
  readonly #system: System;
  readonly #load: KillLoad;
  #nextProbe = PROBE_KEYS;

  constructor(settings: KillSettings, system: System, load: KillLoad) {
    this.#settings = settings;
    this.#system = system;
    this.#load = load;
  }

  async run(cluster: Cluster, count: number): Promise<Body<'kill'>> {
    const perSecond = await this.#calibrate(cluster);
    if (this.#load === 'idle') return { rounds: await this.#rounds(cluster, count), background: [] };
    const load = new LoadProcess('paced', {
      ports: portsOf(cluster),
      perSecond,
      firstKey: WARM_UP_REQUESTS + CALIBRATION_REQUESTS,
    });
    const rounds = await this.#rounds(cluster, count);
    return { rounds, background: [{ system: this.#system.name, perSecond, ...(await load.stop()) }] };
  }

  /** Warms the cluster up, and returns the rate of half load. */
  async #calibrate(cluster: Cluster): Promise<number> {
    const job = {
      kind: 'put',
      ports: portsOf(cluster),
      connections: 3 * cluster.members.length,
      pace: { inFlight: 99 },
    } as const;
    await spawnLoad('unary', { ...job, requests: WARM_UP_REQUESTS, keys: WARM_UP_REQUESTS, firstKey: 0 });
    if (this.#load === 'idle') return 0;
    if (this.#settings.perSecond !== undefined) return this.#settings.perSecond;
    const { requests, seconds } = await spawnLoad('unary', {
      ...job,
      keys: CALIBRATION_REQUESTS,
      requests: CALIBRATION_REQUESTS,
      firstKey: WARM_UP_REQUESTS,
    });
    return Math.round(requests / seconds / 2);
  }

  async #rounds(cluster: Cluster, count: number): Promise<readonly KillRound[]> {
    const rounds: KillRound[] = [];
    for (let round = 1; round <= count; round++) {
      const measured = await this.#round(cluster);
      rounds.push(measured);
      const outage = measured.outageMs === undefined ? 'no write accepted' : `${measured.outageMs.toFixed(1)} ms`;
      this.#settings.report(`${this.#system.name.padEnd(10)} ${this.#load.padEnd(4)} ${this.#settings.kind} ${round}: ${outage}`);
    }
    return rounds;
  }

  async #round(cluster: Cluster): Promise<KillRound> {
    const wholeTerm = await termOf(cluster, await cluster.whole());
    await sleep(SETTLE_MS_MIN + Math.random() * SETTLE_MS_SPREAD);
    const leader = await cluster.whole();
    const termBefore = await termOf(cluster, leader);
    const outageMs = await this.#strike(cluster, leader);
    const termAfter = await termOf(cluster, await cluster.whole());
    return {
      system: this.#system.name,
      load: this.#load,
      outageMs,
      extraTerms: Math.max(0, electionsIn(cluster, Number(termAfter - termBefore)) - 1),
      falseElections: Number(termBefore - wholeTerm),
    };
  }

  /** Afterwards the old leader runs again, or is starting. */
  async #strike(cluster: Cluster, leader: Member): Promise<number | undefined> {
    const survivors = cluster.members.filter((member) => member !== leader);
    const prober = new Prober(survivors, this.#nextProbe);
    await sleep(PROBING_BEFORE_KILL_MS);
    if (prober.accepted === 0 && (await prober.firstAcceptedSince(0, ANSWER_WITHIN_MS)) === undefined)
      throw new Error(`${this.#system.name} accepted no write of the prober before the ${this.#settings.kind}`);
    const struckAt = performance.now();
    if (this.#settings.kind === 'kill') leader.signal('SIGKILL');
    else leader.signal('SIGSTOP');
    const acceptedAt = await prober.firstAcceptedSince(performance.now(), ANSWER_WITHIN_MS);
    this.#nextProbe = prober.nextKey;
    prober.stop();
    if (this.#settings.kind === 'hang') {
      await sleep(Math.max(0, struckAt + HANG_MS_MIN - performance.now()));
      leader.signal('SIGCONT');
    } else {
      await leader.exitCode;
      cluster.start(leader);
    }
    return acceptedAt === undefined ? undefined : acceptedAt - struckAt;
  }
}

const portsOf = (cluster: Cluster): readonly number[] => cluster.members.map((member) => member.clientPort);

const termOf = async (cluster: Cluster, leader: Member): Promise<bigint> => (await cluster.status(leader)).term;
