// Parses a member's answer to `/reknit/vitals`. Members of other versions may report less, and missing fields are
// unknown.
import type { StoreAlarm, Vitals } from '@reknit/recovery';

export interface NodeVitals {
  readonly vitals: Vitals;
  /** The 99th percentile of the duration of its log syncs. */
  readonly logSyncP99Ms: number | undefined;
  /** The age of its oldest unfinished sync. */
  readonly logPendingMs: number;
  /** The member's wall clock. */
  readonly wall: number | undefined;
  readonly alarms: readonly NodeAlarm[];
  /** Describes the torn tail that it cut off its log at start-up. */
  readonly tornAtStart: string | undefined;
  /** The voters of its cluster, or undefined before the cluster has formed. */
  readonly voters: { readonly all: number; readonly reached: number } | undefined;
}

export interface NodeAlarm {
  readonly alarm: StoreAlarm;
  /** The affected member. Undefined means the member that reports the alarm. */
  readonly member: string | undefined;
  readonly detail: string;
  readonly refusesWrites?: true;
}

/** Returns undefined if the answer does not come from a member. */
export function parseVitals(body: string): NodeVitals | undefined {
  const said = parseObject(body);
  if (said === undefined) return undefined;
  const { loopDelayMs, logSyncMs, suspectedPeers, logSyncP99Ms, logPendingMs, wall, store, voters, tornAtStart } = said;
  if (typeof loopDelayMs !== 'number' || typeof logSyncMs !== 'number' || !Array.isArray(suspectedPeers)) return undefined;
  return {
    vitals: { loopDelayMs, logSyncMs, suspectedPeers: suspectedPeers.map(String) },
    logSyncP99Ms: numberIn(logSyncP99Ms),
    logPendingMs: numberIn(logPendingMs) ?? 0,
    wall: numberIn(wall),
    alarms: Array.isArray(store) ? store.flatMap(alarmIn) : [],
    tornAtStart: typeof tornAtStart === 'string' ? tornAtStart : undefined,
    voters: votersIn(voters),
  };
}

const numberIn = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);

function votersIn(said: unknown): NodeVitals['voters'] {
  const { all, reached } = Object(said) as Readonly<Record<string, unknown>>;
  return typeof all === 'number' && typeof reached === 'number' ? { all, reached } : undefined;
}

/** Alarm names are checked, so that an unknown alarm of a newer member is ignored instead of mistaken for another. */
const ALARMS: Readonly<Record<StoreAlarm, true>> = {
  nospace: true,
  corrupt: true,
  rot: true,
  torn: true,
  'lost-write': true,
  clock: true,
  'wrong-directory': true,
  diverged: true,
  config: true,
};
const isAlarm = (name: unknown): name is StoreAlarm => typeof name === 'string' && Object.hasOwn(ALARMS, name);

function alarmIn(entry: unknown): readonly NodeAlarm[] {
  if (typeof entry !== 'object' || entry === null) return [];
  const { alarm, member, detail, refusesWrites } = entry as Readonly<Record<string, unknown>>;
  if (!isAlarm(alarm)) return [];
  const effect = refusesWrites === true ? ({ refusesWrites } as const) : {};
  return [{ alarm, member: typeof member === 'string' ? member : undefined, detail: String(detail), ...effect }];
}

function parseObject(body: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(body);
    return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>) : undefined;
  } catch {
    return undefined;
  }
}
