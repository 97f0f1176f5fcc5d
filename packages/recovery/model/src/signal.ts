// A signal is a detector's statement about a subject, as plain data. It is kept in incidents, so that a diagnosis can be
// repeated. It holds a reading and the detector's conclusion ("bad"), never a diagnosis: several fault classes may rest
// on it.
//
// A reading may be bad long before its signal counts as bad. Detectors have hysteresis (a number of failures in a row, or
// some time above a threshold), and `isBadSignal` reports their conclusion.
import { unreachable } from '@reknit/base';
import { type Coded, codeAndValues, say, textOf, type Wording } from '@reknit/base/codes';

/**
 * One observation of a detector. `at` is the stamp of the newest reading (see stamp.ts). The newest signal of each kind
 * and name is kept.
 */
export type Signal =
  | ProbeSignal
  | MetricSignal
  | LogSignal
  | DiskSpaceSignal
  | DiskLatencySignal
  | ClockSignal
  | LoopSignal
  | VoteSignal
  | StoreSignal;

/**
 * `good`: it answered, and well. `bad`: it answered that it is ill (HTTP 500, NOT_SERVING, exit code 1). `silent`: no answer
 * within the timeout. `refused`: nobody listens, or there is nothing to run.
 */
export type ProbeOutcome = 'good' | 'bad' | 'silent' | 'refused';

/** The last answer to a declared probe: HTTP, TCP, gRPC health or a command. */
export interface ProbeSignal extends Coded {
  readonly kind: 'probe';
  /** The declared name, or else the request, such as `http http://127.0.0.1:3000/health`. */
  readonly name: string;
  readonly at: number;
  readonly outcome: ProbeOutcome;
  /** One line for people, such as `503 Service Unavailable` or `no answer within 500 ms`. */
  readonly detail: string;
  readonly tookMs: number;
  /** This is 0 while the probe passes. */
  readonly failuresInARow: number;
  /** When the first of its present failures was asked. */
  readonly since?: number;
  /** True if the declared number of failures was reached and not enough successes have followed. */
  readonly failing: boolean;
  /** The duration of its last slow answer, present while it is slow. Slowness is no illness. */
  readonly slowMs?: number;
}

/** A threshold expression over a scraped metric, e.g. `process_resident_memory_bytes > 500MB for 10s`. */
export interface MetricSignal {
  readonly kind: 'metric';
  readonly name: string;
  readonly at: number;
  /** The newest value. A rate is given per second. */
  readonly value: number;
  /** The labels of the worst series, which this signal is about; absent when it has none. */
  readonly series?: string;
  /** The expression as declared. */
  readonly threshold: string;
  /** True once it has been beyond the threshold for as long as the expression asks. */
  readonly breached: boolean;
  /** How long it has been beyond the threshold without a break. */
  readonly forMs: number;
}

/** Lines of a log that match a declared pattern. There is a signal only once the pattern has matched. */
export interface LogSignal {
  readonly kind: 'log';
  readonly name: string;
  /** The time of the newest matching line. */
  readonly at: number;
  /** The newest matching line, shortened. */
  readonly line: string;
  /** Matches within the pattern's window, up to `at`. */
  readonly count: number;
  /** True if the window holds as many matches as the pattern asks for. It stays so until the window is over. */
  readonly alarming: boolean;
}

/** A file system that holds a subject's data. */
export interface DiskSpaceSignal {
  readonly kind: 'disk-space';
  /** The declared name, or else the path. */
  readonly name: string;
  readonly at: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Bytes per second by which the free space shrinks, over the last minutes; negative while it grows. */
  readonly shrinkingBytesPerSecond: number;
  readonly low: boolean;
}

/** The recent duration of the syncs of the subject's log. */
export interface DiskLatencySignal {
  readonly kind: 'disk-latency';
  readonly at: number;
  readonly p99Ms: number;
  readonly slow: boolean;
}

/** The offset of the wall clock from a reference. */
export interface ClockSignal {
  readonly kind: 'clock';
  readonly at: number;
  readonly offsetMs: number;
  /** The reference is `monotonic clock` (the clock was set while it was watched) or `median of the peers`. */
  readonly against: string;
  readonly off: boolean;
}

/** The delay of the subject's event loop, as it reports it. */
export interface LoopSignal {
  readonly kind: 'loop';
  readonly at: number;
  readonly delayMs: number;
  readonly late: boolean;
}

/** One observer's vote on the subject. The verdict over all votes is `VoteCount` of `@reknit/failure-detector`. */
export interface VoteSignal {
  readonly kind: 'vote';
  readonly at: number;
  readonly observer: string;
  /** The observer's host. Each host counts once. */
  readonly host: string;
  readonly vote: 'up' | 'down' | 'stale';
}

export const STORE_ALARMS = [
  'nospace',
  'corrupt',
  'rot',
  'torn',
  'lost-write',
  'clock',
  'wrong-directory',
  'diverged',
  'config',
] as const;
export type StoreAlarm = (typeof STORE_ALARMS)[number];

/** An alarm that a store member has raised, or has left behind when it exited. */
export interface StoreSignal {
  readonly kind: 'store';
  readonly at: number;
  readonly alarm: StoreAlarm;
  readonly detail: string;
  /** Every member refuses writes until the alarm is disarmed. */
  readonly refusesWrites?: true;
  /** Only these shards refuse writes. */
  readonly shards?: readonly string[];
}

/** Signals of one key replace one another: the newest of each is kept. */
export function signalKey(signal: Signal): string {
  switch (signal.kind) {
    case 'probe':
    case 'metric':
    case 'log':
    case 'disk-space':
      return `${signal.kind} ${signal.name}`;
    case 'vote':
      return `vote ${signal.observer}`;
    case 'store':
      return `store ${signal.alarm}${signal.shards === undefined ? '' : ' in shards'}`;
    case 'clock':
      return `clock ${signal.against}`;
    case 'disk-latency':
    case 'loop':
      return signal.kind;
    default:
      return unreachable(signal);
  }
}

/** Whether the detector has concluded that something is wrong. A single vote concludes nothing. */
export function isBadSignal(signal: Signal): boolean {
  switch (signal.kind) {
    case 'probe':
      return signal.failing;
    case 'metric':
      return signal.breached;
    case 'log':
      return signal.alarming;
    case 'disk-space':
      return signal.low;
    case 'disk-latency':
      return signal.slow;
    case 'clock':
      return signal.off;
    case 'loop':
      return signal.late;
    case 'vote':
      return false;
    case 'store':
      return true;
    default:
      return unreachable(signal);
  }
}

/**
 * Returns the bad signals of one subject. A step of a clock that now agrees with its peers was a correction and does not
 * count.
 */
export function badAmong(signals: readonly Signal[]): readonly Signal[] {
  const clocks = signals.filter((signal) => signal.kind === 'clock');
  const isRight = clocks.some((signal) => !signal.off && !isStep(signal));
  return signals.filter((signal) => isBadSignal(signal) && !(isRight && signal.kind === 'clock' && isStep(signal)));
}

/** One bad answer may be chance. A probe that has used up its whole timeout is not. */
export const isFailingProbe = (signal: Signal): boolean =>
  signal.kind === 'probe' && (signal.failing || signal.failuresInARow >= 2 || signal.outcome === 'silent');

/** A step is measured against the monotonic clock of the same machine, not against other wall clocks. */
export const isStep = ({ against }: ClockSignal): boolean => against === MONOTONIC_CLOCK;

export const MONOTONIC_CLOCK = 'monotonic clock';

/** One line for people about the first probe that answers well but slowly; undefined when there is none. */
export function describeSlowness(signals: readonly Signal[]): string | undefined {
  for (const signal of signals)
    if (signal.kind === 'probe' && signal.slowMs !== undefined) return `${signal.name} answers in ${signal.slowMs} ms`;
  return undefined;
}

/** Describes the signal in one line for people. */
export const describeSignal = (signal: Signal): string => textOf(saySignal(signal));

export function saySignal(signal: Signal): Wording {
  switch (signal.kind) {
    case 'probe': {
      const { name, failuresInARow: count } = signal;
      const detail = { text: signal.detail, ...codeAndValues(signal) };
      return count > 1 ? say('signal.probe-repeated', { name, detail, count }) : say('signal.probe', { name, detail });
    }
    case 'metric': {
      const series = signal.series === undefined ? '' : ` for ${signal.series}`;
      return say('signal.metric', { threshold: signal.threshold, value: String(signal.value), series, ms: signal.forMs });
    }
    case 'log':
      return say('signal.log', signal);
    case 'disk-space':
      return `${signal.name}: ${signal.freeBytes} of ${signal.totalBytes} bytes free, shrinking by ${Math.round(signal.shrinkingBytesPerSecond)} a second`;
    case 'disk-latency':
      return `99 of 100 syncs take up to ${Math.round(signal.p99Ms)} ms`;
    case 'clock':
      return `its wall clock is ${Math.round(signal.offsetMs)} ms off the ${signal.against}`;
    case 'loop':
      return `its event loop is ${Math.round(signal.delayMs)} ms late`;
    case 'vote':
      return `${signal.observer} on ${signal.host} says ${signal.vote}`;
    case 'store':
      return `alarm ${signal.alarm}: ${signal.detail}`;
    default:
      return unreachable(signal);
  }
}
