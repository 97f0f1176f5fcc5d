// These are the jobs of a load process, each with its input and its result.
import { type PacedJob, type PacedResult, runPacedLoad } from './paced-load.js';
import { type RawCallsJob, type RawCallsResult, runRawCalls } from './raw-calls.js';
import { runUnaryLoad, type UnaryJob, type UnaryResult } from './unary-load.js';
import { runWatchLoad, type WatchJob, type WatchResult } from './watch-load.js';

export interface Jobs {
  readonly unary: { readonly job: UnaryJob; readonly result: UnaryResult };
  readonly paced: { readonly job: PacedJob; readonly result: PacedResult };
  readonly calls: { readonly job: RawCallsJob; readonly result: RawCallsResult };
  readonly watch: { readonly job: WatchJob; readonly result: WatchResult };
}

export type JobKind = keyof Jobs;

/** Subscribes to the parent's messages while the job runs. `stop` ends a job that has no end of its own. */
export type Listen = (onWord: (word: string) => void) => void;

export const RUNNERS: { readonly [K in JobKind]: (job: Jobs[K]['job'], listen: Listen) => Promise<Jobs[K]['result']> } = {
  unary: runUnaryLoad,
  paced: runPacedLoad,
  calls: runRawCalls,
  watch: runWatchLoad,
};
