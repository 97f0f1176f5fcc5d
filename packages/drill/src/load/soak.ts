// The soak injects fault after fault under checked load: nodes are killed, stopped with SIGSTOP, cut off, or killed all at once.
// Every incident must be resolved, each history must be clean, and no write may be applied twice. Histories are checked along the
// way and continue from the state they left, so that memory stays bounded.

import { readFileSync, rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Millis, printable } from '@reknit/base';
import type { ProtocolName } from '@reknit/host/embedded';
import { injectFault } from '@reknit/host/member';
import { isClosed } from '@reknit/model';
import { clientUrl, isLed, peerUrl, type SupervisedCluster, secretPath } from '@reknit/operations/cluster';
import { formatCount, formatElapsed, OperationError, plural, poll, sleep } from '@reknit/operations/common';
import type { ProcessIdentity } from '@reknit/runtime';
import { random } from '../platform.js';
import { CheckedLoad, describeViolations, type LoadVerdict } from './checked-load.js';
import { IncidentWatch } from './incident-watch.js';
import { leaderName, processOf } from './kill.js';
import { openScratchCluster } from './scratch-cluster.js';
import { type UniqueCounts, UniqueWrites } from './unique-writes.js';

/**
 * 'kill' is SIGKILL, 'stop' is SIGSTOP, 'stall' is SIGSTOP and SIGCONT, and 'cut' cuts the links for a while, each of one node.
 * 'kill-all' kills all.
 */
export type SoakFault = 'kill' | 'stop' | 'stall' | 'cut' | 'kill-all';

export interface SoakOptions {
  /** The default is 'raft'. */
  readonly protocol?: ProtocolName;
  /** The node that a fault of one node hits. The default is 'any'. */
  readonly victim?: 'any' | 'leader';
  /** How long a healed node must hold in each incident. Default 500 ms. */
  readonly soakMs?: number;
  /** Returns a uniform number in [0, 1). The default has no seed. */
  readonly random?: () => number;
}

export interface SoakReport {
  readonly line?: string;
  readonly lines?: readonly string[];
  /** Describes what was not healed, or was lost, stale or applied twice. */
  readonly objections: readonly string[];
  /** These figures can be summed over rounds. */
  readonly figures?: Readonly<Record<string, number>>;
}

/** A cluster of its own under load, until it is closed. */
export interface Soak {
  readonly round: (fault: SoakFault) => Promise<SoakReport>;
  /** Checks the rest of the history. */
  readonly conclude: () => Promise<SoakReport>;
  readonly close: () => Promise<void>;
}

const ROUNDS_A_HISTORY = 5;
const SOAK_MS_DEFAULT = 500;
const RESOLVED_WITHIN_MS = 60_000;
/** Cuts last from half an election timeout to several, so some depose a leader and others only delay it. */
const CUT_MS_MIN = 500;
const CUT_MS_SPREAD = 3000;
/** The longest stalls exceed the timeouts of many writes. The engine replaces a node that it diagnoses as hung meanwhile. */
const STALL_MS_MIN = 100;
const STALL_MS_SPREAD = 2500;
const WHOLE_WITHIN_MS = 60_000;
/** The load runs this long between two faults, so that there are writes to lose. */
const BETWEEN_MS_MIN = 500;
const BETWEEN_MS_SPREAD = 1500;

export async function openSoak(options: SoakOptions = {}): Promise<Soak> {
  return CheckedSoak.open(await mkdtemp(join(tmpdir(), 'reknit-soak-')), options);
}

class CheckedSoak implements Soak {
  readonly #options: SoakOptions;
  readonly #random: () => number;
  readonly #cluster: SupervisedCluster;
  readonly #incidents: IncidentWatch;
  /** The times from a fault of the leader to the first accepted write, by fault. */
  readonly #served: Map<SoakFault, number[]> = new Map();
  readonly #unique: UniqueWrites;
  #load: CheckedLoad;
  #rounds = 0;

  private constructor(options: SoakOptions, cluster: SupervisedCluster, incidents: IncidentWatch) {
    this.#options = options;
    this.#random = options.random ?? random.next;
    this.#cluster = cluster;
    this.#incidents = incidents;
    this.#unique = new UniqueWrites(cluster.endpoints);
    this.#load = new CheckedLoad({ endpoints: cluster.endpoints, clock: cluster.runtime.clock });
  }

  static async open(dataDir: string, options: SoakOptions): Promise<CheckedSoak> {
    const incidents = new IncidentWatch();
    const cluster = await openScratchCluster(
      dataDir,
      { soakMs: options.soakMs ?? SOAK_MS_DEFAULT, faultSwitches: true },
      {
        onEvent: (event) => incidents.note(event),
        onNote: (text) => console.log(printable(text)),
        onStoppedElsewhere: () => console.log('the cluster was stopped by another command'),
        onFailed: (error) => console.error(printable(error.message)),
      },
      options.protocol,
    );
    const soak = new CheckedSoak(options, cluster, incidents);
    await cluster.ready();
    soak.#load.start();
    soak.#unique.startLoad(soak.#random);
    return soak;
  }

  async round(fault: SoakFault): Promise<SoakReport> {
    const judged = this.#rounds++ % ROUNDS_A_HISTORY === 0 && this.#rounds > 1 ? await this.#turnHistory() : { objections: [] };
    await sleep(BETWEEN_MS_MIN + this.#random() * BETWEEN_MS_SPREAD);
    const struck = await this.#strike(fault);
    return {
      ...judged,
      ...struck,
      objections: [...judged.objections, ...struck.objections],
      figures: { ...judged.figures, ...struck.figures },
    };
  }

  async conclude(): Promise<SoakReport> {
    const { lines = [], ...judged } = await this.#judge(await this.#unique.countRest());
    return { ...judged, lines: [...lines, ...[...this.#served].map(formatOutages)] };
  }

  async close(): Promise<void> {
    this.#unique.close();
    await this.#cluster.stop('the soak');
    rmSync(this.#cluster.dataDir, { recursive: true, force: true });
  }

  async #strike(fault: SoakFault): Promise<SoakReport> {
    if (fault === 'kill-all') return this.#signal(fault, this.#names());
    const members = await this.#cluster.members();
    const leader = members.find(({ role }) => role === 'leader')?.name;
    const victim = await this.#victim();
    const report = await this.#strikeOne(fault, victim);
    if (victim !== leader) return report;
    if (report.served !== undefined) this.#served.getOrInsert(fault, []).push(report.served);
    return { ...report, line: `${report.line} (leads)` };
  }

  #strikeOne(fault: Exclude<SoakFault, 'kill-all'>, victim: string): Promise<StrikeReport> {
    if (fault === 'cut') return this.#cut(victim);
    return fault === 'stall' ? this.#stall(victim) : this.#signal(fault, [victim]);
  }

  async #victim(): Promise<string> {
    if (this.#options.victim === 'leader') return await leaderName(this.#cluster);
    const names = this.#names();
    return names[Math.floor(this.#random() * names.length)]!;
  }

  #names(): readonly string[] {
    return this.#cluster.layout.nodes.map(({ name }) => name);
  }

  async #signal(fault: Exclude<SoakFault, 'cut' | 'stall'>, victims: readonly string[]): Promise<StrikeReport> {
    const processes = await Promise.all(victims.map((name) => processOf(this.#cluster, name)));
    const { past } = this.#incidents;
    const at = this.#cluster.runtime.clock.now();
    victims.forEach((name, n) => {
      this.#send(fault === 'stop' ? 'SIGSTOP' : 'SIGKILL', name, processes[n]!);
    });
    const incidents = await Promise.all(processes.map((process) => this.#incidents.closed(process, RESOLVED_WITHIN_MS, past)));
    const served = this.#load.firstAcknowledgedWriteAfter(at);
    const mttr = incidents.map((incident) => formatElapsed(incident?.times.mttr)).join(', ');
    return {
      served,
      line: `${FAULTS[fault].action} ${victims.join(', ')}  first write ${formatElapsed(served)}  MTTR ${mttr}`,
      objections: incidents.flatMap((incident, n) =>
        incident?.phase.kind === 'resolved' ? [] : [`${victims[n]} is not healed: ${incident?.phase.kind ?? 'no incident'}`],
      ),
      figures: { [FAULTS[fault].figure]: victims.length },
    };
  }

  #send(signal: 'SIGKILL' | 'SIGSTOP', name: string, process: ProcessIdentity): void {
    if (!this.#cluster.runtime.processes.signal(process, signal))
      throw new OperationError(`${name} (pid ${process.pid}) exited before the fault was injected`, `see  reknit why ${name}`);
  }

  /** The node continues by itself, unless the engine has replaced it. */
  async #stall(victim: string): Promise<StrikeReport> {
    const { clock, processes } = this.#cluster.runtime;
    const process = await processOf(this.#cluster, victim);
    const ms = Math.round(STALL_MS_MIN + this.#random() * STALL_MS_SPREAD);
    const at = clock.now();
    this.#send('SIGSTOP', victim, process);
    await sleep(ms);
    const replaced = processes.signal(process, 'SIGCONT') ? '' : ', and replaced';
    return await this.#outlast('stall', at, `${victim} for ${formatElapsed(ms)}${replaced}`);
  }

  /** Cuts the node's links in both directions at nearly the same moment. */
  async #cut(victim: string): Promise<StrikeReport> {
    const { clock } = this.#cluster.runtime;
    const ms = Math.round(CUT_MS_MIN + this.#random() * CUT_MS_SPREAD);
    const secret = readFileSync(secretPath(this.#cluster.dataDir));
    const { nodes } = this.#cluster.layout;
    const address = new URL(peerUrl(nodes.find(({ name }) => name === victim)!)).host;
    await Promise.all(
      nodes.map((node) => {
        const peers = node.name === victim ? '' : address;
        return injectFault(clientUrl(node), secret, { kind: 'cut-links', peers, ms });
      }),
    );
    const at = clock.now();
    await sleep(ms);
    return await this.#outlast('cut', at, `${victim} for ${formatElapsed(ms)}`);
  }

  /** The members recover from this by themselves, but any incident that the engine opened must be closed too. */
  async #outlast(fault: 'stall' | 'cut', at: Millis, what: string): Promise<StrikeReport> {
    const isWhole = await poll(WHOLE_WITHIN_MS, async () => {
      const members = await this.#cluster.members();
      const leaders = new Set(members.map(({ leaderId }) => leaderId));
      return leaders.size === 1 && members.every(isLed) && this.#incidents.all.every(isClosed);
    });
    const served = this.#load.firstAcknowledgedWriteAfter(at);
    return {
      served,
      line: `${FAULTS[fault].action} ${what}  first write ${formatElapsed(served)}`,
      objections: isWhole ? [] : [`the members were not one cluster again after ${WHOLE_WITHIN_MS / 1000} s`],
      figures: { [FAULTS[fault].figure]: 1 },
    };
  }

  async #turnHistory(): Promise<SoakReport> {
    const judged = await this.#judge(await this.#unique.count());
    this.#load = this.#load.successor();
    this.#load.start();
    return judged;
  }

  async #judge({ applied, repeated }: UniqueCounts): Promise<SoakReport> {
    await this.#load.finish();
    const verdict = this.#load.judge();
    const { acknowledged, lost, stale, unknown } = verdict.writes;
    return {
      lines: [describeVerdict(verdict)],
      objections: [...describeViolations(verdict), ...repeated.map((key) => `the write of ${key} was applied more than once`)],
      figures: { operations: verdict.operations, acknowledged, lost, stale, unknown, unique: applied, repeated: repeated.length },
    };
  }
}

interface StrikeReport extends SoakReport {
  readonly served: Millis | undefined;
}

const FAULTS: Readonly<Record<SoakFault, { readonly action: string; readonly figure: string }>> = {
  kill: { action: 'kill -9', figure: 'kills' },
  stop: { action: 'kill -STOP', figure: 'stops' },
  stall: { action: 'kill -STOP, -CONT', figure: 'stalls' },
  cut: { action: 'links cut of', figure: 'cuts' },
  'kill-all': { action: 'kill -9', figure: 'kills' },
};

function formatOutages([fault, times]: readonly [SoakFault, readonly number[]]): string {
  const sorted = times.toSorted((left, right) => left - right);
  const median = formatElapsed(sorted[Math.floor(sorted.length / 2)]);
  return `leader: ${fault} → first accepted write: median ${median}, worst ${formatElapsed(sorted.at(-1))}, ${plural(sorted.length, 'time')}`;
}

const describeVerdict = ({ operations, writes, linearizability }: LoadVerdict): string =>
  `  judged ${plural(operations, 'operation')}: ${formatCount(writes.acknowledged)} acknowledged, ${writes.lost} lost, ${writes.stale} stale, ${formatCount(writes.unknown)} unknown, ${linearizability.kind}`;
