// Validates the flags of `reknit simulate` and plans the runs.
import { availableParallelism } from 'node:os';
import { PROTOCOLS, type Protocol } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { FAULT_KINDS, parseFaults, parseWorkloads, type ReplayOptions, WORKLOAD_KINDS } from '@reknit/simulator';

export interface SimulateOptions {
  readonly protocol?: Protocol | 'all';
  readonly seed?: number;
  readonly seeds?: number;
  readonly members?: number;
  readonly shards?: number;
  readonly clients?: number;
  readonly keys?: number;
  /** The milliseconds of virtual time under faults. */
  readonly for?: number;
  /** A limit in milliseconds of real time. */
  readonly within?: number;
  readonly thinkTime?: number;
  /** The number of concurrent runs. */
  readonly workers?: number;
  /** A list separated by commas, or 'none'. */
  readonly faults?: string;
  /** Event numbers, separated by commas. */
  readonly without?: string;
  /** A list separated by commas, or 'none'. */
  readonly workloads?: string;
  /** A file for every event of the runs, a line each. */
  readonly trace?: string;
  /** A file for a page that shows the run. */
  readonly html?: string;
  readonly shrink?: boolean;
  readonly json?: boolean;
}

const SEED_MAX = 2 ** 31;
/** Starting a thread takes as long as several runs, so each thread must get at least this many. */
const RUNS_PER_THREAD_MIN = 10;

export interface RunPlan {
  readonly protocols: readonly Protocol[];
  readonly first: number;
  readonly seeds: number;
  /** A value of 1 means the main thread. */
  readonly threads: number;
  readonly shape: ReplayOptions;
}

export function planOf(options: SimulateOptions): RunPlan {
  const { protocol = 'raft', members, shards, clients, keys, thinkTime } = options;
  if (shards !== undefined && members !== undefined && members < 3)
    throw invalidError('each simulated shard has three replicas', 'with --shards, use --members 3 or more');
  const protocols = protocol === 'all' ? PROTOCOLS : [protocol];
  const seeds = options.seeds ?? 1;
  return {
    protocols,
    first: options.seed ?? Math.floor(Math.random() * SEED_MAX),
    seeds,
    threads: threadsOf(options, seeds * protocols.length),
    shape: {
      ...(options.faults === undefined ? {} : { faults: faultKinds(options.faults) }),
      ...(options.without === undefined ? {} : { without: eventNumbers(options.without) }),
      ...(options.workloads === undefined ? {} : { workloads: workloadKinds(options.workloads) }),
      ...(options.for === undefined ? {} : { duration: options.for }),
      ...(members === undefined ? {} : { members }),
      ...(shards === undefined ? {} : { shards }),
      ...(clients === undefined ? {} : { clients }),
      ...(keys === undefined ? {} : { keys }),
      ...(thinkTime === undefined ? {} : { thinkTime }),
    },
  };
}

/** The thread that makes a run writes its trace, so one trace file allows only one thread. */
function threadsOf({ trace, workers }: SimulateOptions, runs: number): number {
  if (trace !== undefined) return 1;
  return Math.min(runs, workers ?? Math.max(1, Math.min(availableParallelism(), Math.floor(runs / RUNS_PER_THREAD_MIN))));
}

function faultKinds(text: string) {
  const parsed = parseFaults(text);
  if ('faults' in parsed) return parsed.faults;
  throw invalidError(`--faults holds "${parsed.unknown}"`, `there are ${FAULT_KINDS.join(', ')}, or none`);
}

function workloadKinds(text: string) {
  const parsed = parseWorkloads(text);
  if ('workloads' in parsed) return parsed.workloads;
  throw invalidError(`--workloads holds "${parsed.unknown}"`, `there are ${WORKLOAD_KINDS.join(', ')}, or none`);
}

function eventNumbers(text: string): readonly number[] {
  const words = text.split(',');
  const wrong = words.find((word) => !/^\d+$/.test(word.trim()));
  if (wrong === undefined) return words.map(Number);
  throw invalidError(`--without holds "${wrong}"`, 'give numbers of fault events, separated by commas: 3,7,12');
}
