// These limits catch memory that grows only while something is broken, and are sampled throughout a run. Each is several times
// what seeds need (400 events, 30 waiting writes, 15 segments), and far below what an unbounded queue reaches in a run.
import type { World } from '@reknit/runtime/simulated';
import type { SimulatedMember } from './simulated-member.js';

/** This counts messages in flight and timers, including cancelled ones. Most are timeouts of clients. */
const EVENTS_MAX = 2000;
const EVENTS_PER_CLIENT = 150;
/** Each client waits for one write at a time, and gives up long before its member does. */
const WAITING_WRITES_MAX = 100;
const WAITING_WRITES_PER_CLIENT = 20;
/** This allows for small segments while a follower is away and the state cannot be flushed. */
const SEGMENTS_MAX = 150;

/** Returns a description of each limit that is exceeded. */
export function checkBounds(world: World, members: readonly SimulatedMember[], clients: number): string | undefined {
  if (world.pending > EVENTS_MAX + EVENTS_PER_CLIENT * clients) return `${world.pending} events are scheduled`;
  for (const { name, member } of members) {
    if (member === undefined) continue;
    const waitingMax = WAITING_WRITES_MAX + WAITING_WRITES_PER_CLIENT * clients;
    const { segments } = member.wal.statistics();
    if (segments > SEGMENTS_MAX) return `${name} keeps ${segments} segments of its log`;
    for (const group of [...member.groups, ...member.replicas]) {
      if (group.waitingWrites > waitingMax) return `${group.waitingWrites} writes wait in ${group.name} of ${name}`;
    }
  }
  return undefined;
}
