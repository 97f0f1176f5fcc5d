// Puts and linearizable reads: requests per second at the leader, latencies, and processor time per request. Each round
// measures every system once, one after the other, each alone on the machine and over an empty directory.
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../cluster/cluster.js';
import { type System, withTls } from '../cluster/systems.js';
import type { RequestKind } from '../load/requests.js';
import { spawnLoad } from '../load/spawn-load.js';
import type { UnaryJob, UnaryResult } from '../load/unary-load.js';
import { caseOf, type Operation, type Sample } from '../report/results.js';
import { type Common, withCluster } from './rounds.js';
import { countWrongKeys, faultOf } from './verify.js';

export interface ThroughputSettings extends Common {
  readonly kind: RequestKind;
  /** The requests in flight, for each row. */
  readonly inFlight: readonly number[];
  /** The requests of one sample. With one in flight it is a twentieth. */
  readonly requests: number;
  /** Whether puts are also measured through the JSON gateway and with TLS. */
  readonly withTransports: boolean;
}

/** The warm-up lasts until the servers' code is compiled and their buffers have grown. */
const WARM_UP_REQUESTS = 20_000;
const CONNECTIONS = 10;
/** One pass over the keys would take less than a second, much of it for the generator's own start. */
const READ_PASSES = 4;
const SINGLE_SHARE = 20;
const TLS_IN_FLIGHT = 1000;
/** Each of these has a connection of its own. */
const GATEWAY_IN_FLIGHT = 100;
/** The gateway is slower than gRPC, so its row has only this part of the requests. */
const GATEWAY_SHARE = 2;

export async function measureThroughput(settings: ThroughputSettings): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  for (let round = 1; round <= settings.rounds; round++) {
    for (const system of inTurn(settings.systems, round)) samples.push(...(await new SystemRound(settings, system, round).run()));
  }
  return samples;
}

/** Each round begins with another system, because the order may affect the figures. */
const inTurn = <T>(all: readonly T[], round: number): readonly T[] => all.map((_, at) => all[(at + round - 1) % all.length]!);

interface Load extends Omit<UnaryJob, 'ports' | 'connections'> {
  readonly pace: { readonly inFlight: number };
  readonly operation: Operation;
}

class SystemRound {
  readonly #settings: ThroughputSettings;
  readonly #system: System;
  readonly #round: number;
  #nextKey = 0;

  constructor(settings: ThroughputSettings, system: System, round: number) {
    this.#settings = settings;
    this.#system = system;
    this.#round = round;
  }

  async run(): Promise<readonly Sample[]> {
    const plain = await withCluster(this.#settings, this.#system, (cluster) => this.#runPlain(cluster));
    if (!this.#settings.withTransports) return plain;
    return [...plain, await withCluster(this.#settings, withTls(this.#system), (cluster) => this.#runTls(cluster))];
  }

  async #runTls(cluster: Cluster): Promise<Sample> {
    const leader = await cluster.whole();
    await this.#warmUp(leader);
    const load = this.#load('put', TLS_IN_FLIGHT);
    return await this.#sample(cluster, leader, { ...load, operation: 'put (TLS)', transport: 'tls' });
  }

  async #sampleGateway(cluster: Cluster, leader: Member): Promise<Sample> {
    const requests = Math.ceil(this.#settings.requests / GATEWAY_SHARE);
    const puts = (count: number): Load => ({
      ...this.#load('put', GATEWAY_IN_FLIGHT, count),
      operation: 'put (gateway)',
      transport: 'gateway',
    });
    await this.#drive(leader, puts(Math.min(WARM_UP_REQUESTS, requests)));
    return this.#sample(cluster, leader, puts(requests));
  }

  async #runPlain(cluster: Cluster): Promise<readonly Sample[]> {
    const { kind, inFlight: rows } = this.#settings;
    const samples: Sample[] = [];
    const leader = await cluster.whole();
    await this.#warmUp(leader);
    for (const inFlight of rows) {
      // What runs once for each batch has run only a few hundred times so far, and is all the work of a lone request.
      if (inFlight === 1) await this.#drive(leader, this.#load(kind, inFlight));
      samples.push(await this.#sample(cluster, leader, this.#load(kind, inFlight)));
    }
    if (this.#settings.withTransports) samples.push(await this.#sampleGateway(cluster, leader));
    return samples;
  }

  /** Writes the keys that are read later. */
  async #warmUp(leader: Member): Promise<void> {
    const { kind, requests } = this.#settings;
    const puts = kind === 'range' ? requests : Math.min(WARM_UP_REQUESTS, requests);
    const job = this.#job(leader, { kind: 'put', pace: { inFlight: 100 }, requests: puts, keys: puts, firstKey: 0 });
    await spawnLoad('unary', job);
    this.#nextKey = puts;
    if (kind === 'range') await spawnLoad('unary', { ...job, kind, requests: Math.min(WARM_UP_REQUESTS, requests) });
  }

  #load(kind: RequestKind, inFlight: number, all: number = this.#settings.requests): Load {
    const pace = { inFlight };
    const requests = inFlight === 1 ? Math.ceil(all / SINGLE_SHARE) : all;
    if (kind === 'range') return { operation: kind, kind, pace, requests: READ_PASSES * requests, keys: all, firstKey: 0 };
    const firstKey = this.#nextKey;
    this.#nextKey += requests;
    return { operation: kind, kind, pace, requests, keys: requests, firstKey };
  }

  #job(leader: Member, load: Omit<Load, 'operation'>): UnaryJob {
    const connectionsMax = load.transport === 'gateway' ? GATEWAY_IN_FLIGHT : CONNECTIONS;
    const connections = Math.min(connectionsMax, load.pace.inFlight);
    const port = load.transport === 'tls' ? leader.sparePort : leader.clientPort;
    return { ...load, ports: [port], connections };
  }

  async #sample(cluster: Cluster, leader: Member, load: Load): Promise<Sample> {
    const before = {
      revision: await revisionOf(cluster, leader),
      term: await termOf(cluster, leader),
      cpuSeconds: cluster.resources().cpuSeconds,
    };
    const result = await this.#drive(leader, load);
    const { cpuSeconds, residentMegabytes } = cluster.resources();
    const growth = Number((await revisionOf(cluster, leader)) - before.revision);
    const keys = await countWrongKeys(cluster, load.firstKey, load.keys);
    const micros = (seconds: number): number => (seconds * 1e6) / load.requests;
    const sample: Sample = {
      system: this.#system.name,
      round: this.#round,
      operation: load.operation,
      inFlight: load.pace.inFlight,
      requests: load.requests,
      perSecond: result.requests / result.seconds,
      latency: result.latency,
      cpuPerRequest: micros(cpuSeconds - before.cpuSeconds),
      generatorCpuPerRequest: micros(result.generatorCpuSeconds),
      residentMegabytes,
      fault: faultOf({
        requests: load.requests,
        refused: result.refused,
        expectedGrowth: load.kind === 'put' ? load.requests : 0,
        growth,
        termsPassed: Number((await termOf(cluster, leader)) - before.term),
        sampledKeys: keys.sampled,
        wrongKeys: keys.wrong,
      }),
    };
    this.#report(sample);
    return sample;
  }

  #drive(leader: Member, load: Load): Promise<UnaryResult> {
    return spawnLoad('unary', this.#job(leader, load));
  }

  #report(sample: Sample): void {
    const what = `round ${sample.round}  ${sample.system.padEnd(10)} ${caseOf(sample)}`;
    const figures = `${Math.round(sample.perSecond)}/s, ${Math.round(sample.cpuPerRequest)} µs of CPU each`;
    this.#settings.report(`${what}: ${sample.fault === undefined ? figures : `DOES NOT COUNT: ${sample.fault}`}`);
  }
}

const revisionOf = (cluster: Cluster, leader: Member): Promise<bigint> => cluster.with(leader, (control) => control.revision());

const termOf = async (cluster: Cluster, leader: Member): Promise<bigint> => (await cluster.status(leader)).term;
