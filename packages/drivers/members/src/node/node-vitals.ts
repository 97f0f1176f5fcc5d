// Parses a member's answer to `/reknit/vitals`. Members of other versions may report less, and missing fields are
// unknown.
import { parseJson } from '@reknit/base';
import { STORE_ALARMS, type StoreAlarm, type Vitals } from '@reknit/model';
import * as v from 'valibot';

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
  /** The sharded keyspaces in the table that it has stored, if there are any. */
  readonly keyspaces?: readonly string[] | undefined;
  /** The member can send its vitals by itself. */
  readonly streams?: boolean | undefined;
}

export interface VitalsLine {
  /** The member's monotonic time since the request. */
  readonly sinceMs: number;
  readonly wall: number;
  /** It is undefined if nothing has changed. */
  readonly said: NodeVitals | undefined;
}

export interface NodeAlarm {
  readonly alarm: StoreAlarm;
  /** The affected member. Undefined means the member that reports the alarm. */
  readonly member: string | undefined;
  readonly detail: string;
  readonly refusesWrites?: true;
  /** The alarm stands in these shards only. */
  readonly shards?: readonly string[];
}

/** A field of another type counts as absent. */
const lenient = <Schema extends v.GenericSchema>(schema: Schema) => v.fallback(v.optional(schema), undefined);

/** Alarm names are checked, so that an unknown alarm of a newer member is ignored instead of mistaken for another. */
const ALARM = v.object({
  alarm: v.picklist(STORE_ALARMS),
  member: lenient(v.string()),
  detail: lenient(v.unknown()),
  refusesWrites: lenient(v.literal(true)),
  shards: lenient(v.array(v.string())),
});

const VITALS = v.object({
  loopDelayMs: v.number(),
  logSyncMs: v.number(),
  suspectedPeers: v.array(v.unknown()),
  ...v.entriesFromList(['logSyncP99Ms', 'logPendingMs', 'wall'], lenient(v.number())),
  store: lenient(v.array(lenient(ALARM))),
  tornAtStart: lenient(v.string()),
  voters: lenient(v.object({ all: v.number(), reached: v.number() })),
  keyspaces: lenient(v.array(v.string())),
  streams: lenient(v.boolean()),
});

const LINE = v.object({ sinceMs: v.number(), wall: v.number(), vitals: v.optional(VITALS) });

/** Returns undefined if the answer does not come from a member. */
export function parseVitals(body: string): NodeVitals | undefined {
  const { success, output } = v.safeParse(VITALS, parseJson(body));
  return success ? vitalsOf(output) : undefined;
}

/** Returns undefined if the line does not come from a member's stream. */
export function parseVitalsLine(line: string): VitalsLine | undefined {
  const { success, output } = v.safeParse(LINE, parseJson(line));
  return success ? { sinceMs: output.sinceMs, wall: output.wall, said: output.vitals && vitalsOf(output.vitals) } : undefined;
}

function vitalsOf(output: v.InferOutput<typeof VITALS>): NodeVitals {
  const {
    loopDelayMs,
    logSyncMs,
    suspectedPeers,
    logSyncP99Ms,
    logPendingMs = 0,
    wall,
    store = [],
    voters,
    tornAtStart,
    keyspaces,
    streams,
  } = output;
  const vitals = { loopDelayMs, logSyncMs, suspectedPeers: suspectedPeers.map(String) };
  const alarms = store
    .filter((entry) => entry !== undefined)
    .map(({ alarm, member, detail, refusesWrites, shards }) => ({
      alarm,
      member,
      detail: String(detail),
      ...(refusesWrites && { refusesWrites }),
      ...(shards && { shards }),
    }));
  return { vitals, logSyncP99Ms, logPendingMs, wall, alarms, tornAtStart, voters, keyspaces, streams };
}
