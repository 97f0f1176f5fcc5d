// How a member process reacts to signals, and how it stops in order.
import { setTimeout as sleep } from 'node:timers/promises';
import { pollFor } from '@reknit/base';
import type { GrpcServer } from '@reknit/grpc';
import type { Logger } from '@reknit/runtime';
import type { Group, StoreMember } from '@reknit/store';

/** Calls that are under way get this long to end. */
const GRACE_MS = 1000;
/** A hand-over and a write each take a few round trips. After these times the member stops anyway, which is safe. */
const HAND_OVER_MS = 500;
const DRAIN_MS = 250;
const POLL_MS = 5;

type StopSignal = 'SIGTERM' | 'SIGINT';

/** Runs `serve` with a promise of the first SIGTERM or SIGINT. Further ones are ignored, so that they do not cut the stop short. */
export function withStopSignal<T>(log: Logger, serve: (signalled: Promise<StopSignal>) => Promise<T>): Promise<T> {
  // etcd ignores SIGUSR1, which log rotation often sends. Node would open its debugger on a TCP port.
  process.on('SIGUSR1', () => undefined);
  const first = new Promise<StopSignal>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => resolve(signal));
  });
  return serve(
    first.then((signal) => {
      log.log('info', 'ending', { signal });
      return signal;
    }),
  );
}

/** Hands over leadership, refuses new calls, lets the writes under way finish, and closes the member. Every wait is bounded. */
export async function stopMember(member: StoreMember, server: GrpcServer): Promise<void> {
  const groups = [...member.groups, ...member.replicas];
  await Promise.all(groups.map((group) => handOver(member, group)));
  const closed = server.close(GRACE_MS);
  await pollFor(() => groups.every((group) => group.waitingWrites === 0 || !group.hasLeader), within(DRAIN_MS));
  if (!member.closed) member.close();
  await closed;
}

/** Without a hand-over, the writes that other members have forwarded to this one would fail with an unknown outcome. */
async function handOver(member: StoreMember, group: Group): Promise<void> {
  const { role, stage, progress } = group.status;
  if (role !== 'leader') return;
  const [successor] = progress
    .filter(
      ({ id, state }) => id !== member.self.nodeId && stage.voters.includes(id) && state === 'replicate' && member.reaches(id),
    )
    .sort((a, b) => b.match - a.match);
  if (successor === undefined) return;
  group.transfer(successor.id);
  // If the whole cluster is being stopped, the successor goes away too.
  await pollFor(() => (group.hasLeader && group.status.role !== 'leader') || !member.reaches(successor.id), within(HAND_OVER_MS));
}

/** Only the pauses count, so a busy member does not give up sooner. */
const within = (ms: number) => ({ pause: () => sleep(POLL_MS), isOver: (looks: number) => looks > ms / POLL_MS });
