// These types describe the results of a run. They are stored as JSON, and the tables and the page are made from them.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { SystemName } from '../cluster/systems.js';
import type { Percentiles } from '../load/histogram.js';
import type { PacedResult } from '../load/paced-load.js';
import type { Machine } from './machine.js';

/** The folder of the published results. */
export const RESULTS: string = fileURLToPath(new URL('../../results', import.meta.url));
/** The runs of this checkout, which are not committed. */
const RUNS: string = join(RESULTS, 'runs');

export interface Versions {
  readonly name: SystemName;
  readonly version: string;
}

export interface Run {
  readonly startedAt: string;
  readonly machine: Machine;
  readonly systems: readonly Versions[];
}

export interface Sampled<K extends string, S> extends Run {
  readonly kind: K;
  readonly samples: readonly S[];
}

export interface Turn {
  readonly system: SystemName;
  readonly round: number;
}

export interface Checked {
  /** The reason why this measurement does not count. */
  readonly fault: string | undefined;
}

export type Operation = 'put' | 'range' | 'put (TLS)' | 'put (gateway)';

/** One system, one round, one kind of load. */
export interface Sample extends Turn, Checked {
  readonly operation: Operation;
  readonly inFlight: number;
  readonly requests: number;
  readonly perSecond: number;
  /** Latency is in microseconds. */
  readonly latency: Percentiles;
  /** The processor time of all members together, in microseconds. */
  readonly cpuPerRequest: number;
  readonly generatorCpuPerRequest: number;
  readonly residentMegabytes: number;
}

/** Names the case that the rows of several systems share. */
export const caseOf = ({ operation, inFlight }: Sample): string => `${operation}, ${inFlight} in flight`;

export type ThroughputKind = 'put' | 'range';

export type ThroughputResult<K extends ThroughputKind = ThroughputKind> = Sampled<K, Sample>;

export type KillLoad = 'idle' | 'half';
/** The fault that hits the leader's process. */
export type OutageKind = 'kill' | 'hang';

export interface KillRound {
  readonly system: SystemName;
  readonly load: KillLoad;
  /** The time from the signal to the first accepted write that was sent after it, or undefined if none was accepted in time. */
  readonly outageMs: number | undefined;
  /** Terms that passed in the election, beyond the one that is needed. */
  readonly extraTerms: number;
  /** Terms that passed without a kill, while the cluster stood whole before this round. */
  readonly falseElections: number;
}

export interface BackgroundLoad extends PacedResult {
  readonly system: SystemName;
  readonly perSecond: number;
}

/** The elections of a cluster that had as many puts as it could take, and no fault. */
export interface FullLoadRound {
  readonly system: SystemName;
  readonly seconds: number;
  readonly accepted: number;
  readonly elections: number;
}

export interface KillResult<K extends OutageKind = OutageKind> extends Run {
  readonly kind: K;
  readonly rounds: readonly KillRound[];
  readonly background: readonly BackgroundLoad[];
  /** Only the suite `hang` has it. */
  readonly fullLoad?: readonly FullLoadRound[];
}

/** One system, one round: from the start of the processes until each of them has accepted a write. */
export interface StartSample extends Turn {
  readonly members: number;
  readonly readyMs: number;
}

export type StartResult = Sampled<'start', StartSample>;

/** One system, one round, one number of watchers. */
export interface WatchSample extends Turn, Checked {
  readonly watchers: number;
  /** It is undefined if the rate was not limited. */
  readonly putsPerSecond: number | undefined;
  readonly puts: number;
  /** The rate of events at all watchers together. */
  readonly perSecond: number;
  /** Microseconds from when the put was due to one of its events. */
  readonly latency: Percentiles;
  /** The processor time of all members together, in microseconds. */
  readonly cpuPerEvent: number;
  readonly generatorCpuPerEvent: number;
}

export type WatchResult = Sampled<'watch', WatchSample>;

/** One system, one round: a lock that so many clients take in turns. */
export interface LockSample extends Turn, Checked {
  readonly waiters: number;
  readonly perSecond: number;
  /** The processor time of one handover. */
  readonly membersMicroseconds: number;
  readonly clientsMicroseconds: number;
}

export type LockResult = Sampled<'lock', LockSample>;

/** One system, one round, nothing to do: shares of one processor. */
export interface IdleSample extends Turn {
  readonly members: readonly number[];
  /** The agent's share, if there is an agent. */
  readonly agent: number | undefined;
  /** Each member's PSS in MB after a light load. Older results lack it. */
  readonly megabytes?: readonly number[];
}

export type IdleResult = Sampled<'idle', IdleSample>;

/** The sums over all processes of a supervisor, without its programs. */
export interface AgentSample extends Checked {
  readonly title: string;
  readonly supervisor: string;
  readonly round: number;
  /** The share of one processor. */
  readonly share: number;
  readonly megabytes: number;
}

export type AgentResult = Sampled<'agent', AgentSample>;

/** One kill of one instance, under an agent. */
export interface ComponentSample extends Turn {
  readonly instances: number;
  /** The time that the program needs when it is started by hand. */
  readonly ownStartMs: number;
  /** The time until the instance answers again. */
  readonly backMs: number;
  /** The time until another instance has answered a request that was sent after the kill. */
  readonly othersMs: number | undefined;
}

export type ComponentResult = Sampled<'component', ComponentSample>;

export const SCALE_PARTS = [
  'load',
  'operations',
  'pages',
  'restart',
  'stream',
  'list',
  'behind',
  'compact',
  'large',
  'leases',
] as const;
export type ScalePart = (typeof SCALE_PARTS)[number];

/** One system, one round, one size, one part. */
export interface ScaleSample extends Turn, Checked {
  readonly keys: number;
  readonly part: ScalePart;
  /** The costs, by the name of their row. */
  readonly figures: Readonly<Record<string, number>>;
}

export type ScaleResult = Sampled<'scale', ScaleSample>;

/** One system, one round: one member is saved and restored. */
export interface SnapshotSample extends Turn, Checked {
  readonly fileBytes: number;
  readonly saveSeconds: number;
  /** The member's processor time during the save. */
  readonly saveCpuSeconds: number;
  /** The time until the restored member has accepted a write. */
  readonly restoreSeconds: number;
  /** The latency of puts at a constant rate, in microseconds. */
  readonly quiet: Percentiles;
  readonly duringSnapshot: Percentiles;
}

export interface SnapshotResult extends Sampled<'snapshot', SnapshotSample> {
  readonly megabytes: number;
}

export const SHARDS_PARTS = ['puts', 'gets', 'growth', 'idle', 'hangs', 'rebuild', 'movement'] as const;
export type ShardsPart = (typeof SHARDS_PARTS)[number];

export interface ShardsSample extends Turn, Checked {
  readonly part: ShardsPart;
  /** It says why this machine cannot give some of the rows. */
  readonly leftOut?: string | undefined;
  /** The measurements, by the name of their row. */
  readonly figures: Readonly<Record<string, number>>;
}

export interface ShardsResult extends Sampled<'shards', ShardsSample> {
  /** It is missing where each row names its size. */
  readonly keys?: number;
}

export const FAILOVER_FAULTS = ['killed', 'switchover', 'hang', 'lost', 'isolated', 'store'] as const;
export type FailoverFault = (typeof FAILOVER_FAULTS)[number];

/** Reknit, or the database's peer (Patroni or Sentinel) with these settings. */
export interface Contender {
  readonly database: 'postgres' | 'redis';
  readonly system: 'reknit' | 'reknit-fastest' | 'default' | 'fastest';
}

/** The pauses of one contender after one kind of fault. */
export interface FailoverSeries extends Contender {
  readonly fault: FailoverFault;
  readonly pausesMs: readonly number[];
}

/** The transactions per second of one round of pgbench. */
export interface ProxySample {
  readonly load: string;
  readonly direct: number;
  readonly proxied: number;
  readonly haproxy: number;
}

export interface FailoverResult extends Run {
  readonly kind: 'failover';
  /** The versions of the databases and of Patroni. */
  readonly programs: readonly string[];
  /** The share of all processors' time that was used during the faults. */
  readonly busyShare: number;
  readonly series: readonly FailoverSeries[];
  readonly proxy: readonly ProxySample[];
  /** The faults that gave no sample, each with the reason. */
  readonly failures: readonly string[];
}

/** One round of `reknit drill`. */
export interface DrillSample extends Turn {
  readonly injected: string;
  readonly times: Readonly<Partial<Record<'mttd' | 'mtta' | 'mttm' | 'mttr', number>>>;
  readonly rightlyNamed: boolean;
  readonly acknowledged: number;
  readonly lost: number;
  readonly stale: number;
  readonly falseActions: number;
}

export type DrillResult = Sampled<'drill', DrillSample>;

/** The totals of a benchmark of root causes. */
export interface Score extends Readonly<Record<'faults' | 'decoys', readonly [right: number, all: number]>> {
  readonly falselyConfirmed: number;
  /** Older results lack these. The second counts the pages that lack a new error of the log's end, or a change. */
  readonly misleading?: number;
  readonly tellingLess?: number;
  /** The restarts of sound programs in front of the root. Only the scenarios with several services have it. */
  readonly restartsInFront?: number;
  readonly missed: readonly string[];
}

export interface DiagnosisSample extends Turn, Score {
  readonly place: string;
}

export type DiagnosisResult = Sampled<'diagnosis', DiagnosisSample>;

/** `commands` stands for somebody who types `systemctl --failed` and `docker ps` again and again. */
export type Monitor = 'reknit' | 'monit' | 'commands';
export const MONITORS: readonly Monitor[] = ['reknit', 'monit', 'commands'];

/** What one monitor has made of one fault. */
export interface Notice {
  /** The time until its first page, if there was one. */
  readonly seconds?: number;
  readonly isCauseRight: boolean;
  readonly pages: number;
  /** The pages that came while the server was well. */
  readonly falsePages: number;
  readonly texts: readonly string[];
}

export interface MonitorsSample extends Turn {
  readonly name: string;
  readonly what: string;
  readonly report: string;
  readonly notices: Readonly<Partial<Record<Monitor, Notice>>>;
}

export interface MonitorsResult extends Sampled<'monitors', MonitorsSample> {
  readonly monitVersion: string;
  /** The lines of each monitor's configuration. */
  readonly lines: Readonly<Record<Monitor, number>>;
  /** The faults that gave no sample, each with the reason. */
  readonly failures: readonly string[];
}

/** The programs are declared in a reknit.yaml, or are units under `reknit watch`. */
export const WAYS = ['declared', 'watched'] as const;
export type Way = (typeof WAYS)[number];

/** What the pages, or the log's end, tell about one outage. */
export interface Verdict {
  readonly isDetected: boolean;
  readonly isExact: boolean;
  readonly leadsToCure: boolean;
  /** The words that blame something innocent. */
  readonly blames: readonly string[];
}

export interface OutageSample extends Turn {
  readonly name: string;
  readonly what: string;
  readonly report: string;
  readonly way: Way;
  /** A run without Reknit lacks these two. The status is that at the end, and is not scored. */
  readonly reknit?: Verdict;
  readonly status?: string;
  readonly log: Verdict;
  /** The harm was gone at the end, without a person. */
  readonly hasEnded: boolean;
  readonly visits: string;
  /** The seconds count from the fault. An early page came before it began. */
  readonly pages: readonly {
    readonly seconds: number;
    readonly text: string;
    readonly isEnd: boolean;
    readonly isEarly: boolean;
  }[];
  /** The last lines of the failing service and of the root, by their names. */
  readonly logEnds: Readonly<Record<string, string>>;
}

export interface OutagesResult extends Sampled<'outages', OutageSample> {
  /** The trials that gave no sample, each with the reason. */
  readonly failures: readonly string[];
}

/** The page has its sections in this order. */
export interface Results {
  readonly put: ThroughputResult<'put'>;
  readonly range: ThroughputResult<'range'>;
  readonly kill: KillResult<'kill'>;
  readonly hang: KillResult<'hang'>;
  readonly start: StartResult;
  readonly component: ComponentResult;
  readonly idle: IdleResult;
  readonly agent: AgentResult;
  readonly watch: WatchResult;
  readonly lock: LockResult;
  readonly scale: ScaleResult;
  readonly snapshot: SnapshotResult;
  readonly shards: ShardsResult;
  readonly failover: FailoverResult;
  readonly drill: DrillResult;
  readonly diagnosis: DiagnosisResult;
  readonly monitors: MonitorsResult;
  readonly outages: OutagesResult;
}

export type Kind = keyof Results;
export const KINDS: readonly Kind[] = [
  'put',
  'range',
  'kill',
  'hang',
  'start',
  'component',
  'idle',
  'agent',
  'watch',
  'lock',
  'scale',
  'snapshot',
  'shards',
  'failover',
  'drill',
  'diagnosis',
  'monitors',
  'outages',
];
export type Result = Results[Kind];
/** The measurements of a suite, without the description of the run. */
export type Body<K extends Kind> = Omit<Results[K], keyof Run | 'kind'>;

export const fileNameOf = ({ kind, startedAt }: Result): string => `${kind}-${startedAt.replaceAll(/[:.]/g, '-')}.json`;

/** Returns the path of the file. */
export function saveResult(result: Result): string {
  mkdirSync(RUNS, { recursive: true });
  const file = join(RUNS, fileNameOf(result));
  writeFileSync(file, textOf(result));
  return file;
}

export const loadResult = (file: string): Result => JSON.parse(readFileSync(file, 'utf8')) as Result;

/** Returns the newest run of each kind in this checkout. */
export function newestRuns(): readonly string[] {
  const names = existsSync(RUNS) ? readdirSync(RUNS).filter((name) => name.endsWith('.json')) : [];
  return KINDS.flatMap((kind) => {
    const newest = names
      .filter((name) => name.startsWith(`${kind}-`))
      .sort()
      .at(-1);
    return newest === undefined ? [] : [join(RUNS, newest)];
  });
}

export const textOf = (result: Result): string => `${JSON.stringify(result, null, 1)}\n`;
