// `/reknit/vitals` reports the member's own health, from local state only. With `?everyMs=N` the answer goes on, with one line of
// JSON in each interval. A line shows that the event loop runs, and has the vitals only if they have changed:
//
//   {"sinceMs":250,"wall":1700000000250,"vitals":{...}}
//
// `sinceMs` is the monotonic time since the request, so that a reader can tell a late line from a wrong clock.
import type { Millis } from '@reknit/base';
import { type NodeId, nextBeat } from '@reknit/consensus';
import type { HttpRequest } from '@reknit/grpc';
import type { Wal } from '@reknit/wal';
import type { Vitals } from '../health/peer-monitor.js';
import type { Scrubber } from '../health/scrubber.js';
import { type SignalSources, storeSignals } from '../health/signals.js';
import type { TickListener } from '../member-clock.js';
import type { ApiMember } from './context.js';

/** Lines leave with the member's ticks, which cannot keep a shorter interval. */
const EVERY_MS_MIN: Millis = 100;
/** A reader that is gone is noticed at the next line. */
const EVERY_MS_MAX: Millis = 10_000;
/** A member has one agent. Further readers get a single answer. */
const STREAMS_MAX = 8;

export type VitalsMember = ApiMember &
  SignalSources & {
    readonly started: boolean;
    readonly vitals: Vitals;
    readonly wal: Pick<Wal, 'statistics'>;
    readonly scrubber: Pick<Scrubber, 'tornAtStart'>;
    readonly tickListeners: Set<TickListener>;
    readonly voters: { readonly all: readonly NodeId[]; readonly voting: readonly NodeId[] };
  };

export const vitalsNow = (member: VitalsMember): object => ({
  wall: member.runtime.clock.wall(),
  streams: true,
  ...vitalsOf(member),
});

/** Returns false if the request is still to be answered. */
export function streamVitals(member: VitalsMember, { method, openStream }: HttpRequest, everyMs: Millis): boolean {
  const { runtime, tickListeners, authEnabled } = member;
  const isAsked = method === 'GET' && everyMs >= EVERY_MS_MIN && everyMs <= EVERY_MS_MAX;
  if (!isAsked || openStream === undefined || member.closed || tickListeners.size >= STREAMS_MAX) return false;
  const stream = openStream(200, { 'content-type': 'application/x-ndjson' });
  const openedAt = runtime.clock.now();
  let dueAt = openedAt;
  let told = '';
  const listener: TickListener = {
    tick(now) {
      if (now < dueAt) return;
      // The reader has not proved the secret if users were off.
      if (member.authEnabled !== authEnabled) return listener.close();
      const vitals = JSON.stringify(vitalsOf(member));
      const news = vitals === told ? '' : `,"vitals":${vitals}`;
      told = vitals;
      const since = runtime.clock.now() - openedAt;
      dueAt = openedAt + nextBeat(since, everyMs);
      if (!stream.write(`{"sinceMs":${Math.round(since)},"wall":${runtime.clock.wall()}${news}}\n`)) listener.close();
    },
    close() {
      tickListeners.delete(listener);
      stream.end();
    },
  };
  tickListeners.add(listener);
  listener.tick(openedAt);
  return true;
}

function vitalsOf(member: VitalsMember): object {
  const { loopDelay, lostShare, logSync, logSyncP99, suspected } = member.vitals;
  const { pendingSince, room } = member.wal.statistics();
  const { keyspaces } = member.shards.table;
  const [forked, { kept }] = [member.forks.whyUnserved(), member.forks];
  return {
    loopDelayMs: Math.round(loopDelay),
    lostShare,
    logSyncMs: Math.round(logSync),
    logSyncP99Ms: Math.round(logSyncP99),
    logPendingMs: Math.round(pendingSince),
    suspectedPeers: suspected.map((peer) => member.cluster.members.find(({ nodeId }) => nodeId === peer)?.name ?? peer),
    keyspaces: keyspaces[0] && keyspaces.map(({ name }) => name),
    logRoomBytes: room,
    store: storeSignals(member),
    tornAtStart: member.scrubber.tornAtStart ?? null,
    voters: votersOf(member),
    forked: forked && { why: forked, votes: member.forks.takesPart(member.self.nodeId) },
    keptForks: kept.length > 0 ? kept : undefined,
    leads: [...member.groups].filter(({ status }) => status.role === 'leader').map(({ name }) => name),
  };
}

/** Counts all voters and those that this member hears voting, including itself. Returns null before the genesis. */
const votersOf = ({ started, voters }: VitalsMember): unknown =>
  started ? { all: voters.all.length, reached: voters.voting.length } : null;
