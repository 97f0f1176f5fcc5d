// These measurements start a member: with all the data, behind the others, or empty.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../../cluster/cluster.js';
import { bytesField, numberField } from '../../cluster/protobuf.js';
import { spawnLoad } from '../../load/spawn-load.js';
import { whole } from '../../report/table.js';
import { type Cost, costOf } from '../rounds.js';
import { settled } from '../settled.js';
import { expectStored } from './calls.js';
import { p99AtRest, type Trial } from './trial.js';

/** This is more than the catch-up entries of both systems. Only beside a large state does Reknit keep the log for longer. */
const PUTS_BEHIND = 20_000;
/** A member has this long to catch up, and more for much data. */
const CATCH_UP_WITHIN_MS = 20_000;
const CATCH_UP_MS_PER_KEY = 0.15;
const STATUS_WITHIN_MS = 300;
/** Each look costs two connections and a write, which are charged to the members. So a long wait is looked at less often. */
const CATCH_UP_POLL = { msMin: 50, shareOfWait: 0.05 } as const;
/** etcd refuses changes until its members have been connected for five seconds. */
const CONNECTED_MS = 6000;
const JOINS = ['--initial-cluster-state=existing'];
const CLUSTER = '/etcdserverpb.Cluster';

export async function behind(trial: Trial): Promise<void> {
  await catchUp(trial, 'small');
  await refill(trial, 'small');
}

/** Kills a follower that has stored everything, and starts it again. */
export async function restart(trial: Trial): Promise<void> {
  const { cluster, calls } = trial;
  const leader = await cluster.whole();
  const follower = cluster.members.find((member) => member !== leader)!;
  calls.close();
  await follower.kill();
  await timeStart(trial, 'start of a member', follower);
}

/** Stops a follower, writes, and measures from its start until it has applied everything. */
export async function catchUp(trial: Trial, values: 'small' | 'large'): Promise<void> {
  const { cluster, calls, held } = trial;
  const leader = await cluster.whole();
  const follower = cluster.members.find((member) => member !== leader)!;
  calls.close();
  await follower.kill();
  const puts = { kind: 'put', requests: PUTS_BEHIND, firstKey: held.keys, keys: PUTS_BEHIND } as const;
  const job = { ...puts, ports: [leader.clientPort], connections: 4, pace: { inFlight: 100 } };
  expectStored(PUTS_BEHIND - (await spawnLoad('unary', job)).refused, PUTS_BEHIND, 'accepted puts');
  held.keys += PUTS_BEHIND;
  await settled(cluster);
  await timeStart(trial, `catch up ${whole(PUTS_BEHIND)} puts, ${values} values`, follower);
}

export async function refill(trial: Trial, values: 'small' | 'large'): Promise<void> {
  await timeStart(trial, `fill an emptied member, ${values} values`, await emptyFollower(trial), JOINS);
}

/** Fills a member while a client writes. The processor time would include those puts, so `refill` measures it without them. */
export async function refillUnderPuts(trial: Trial): Promise<void> {
  const { cluster, calls, held, note } = trial;
  const leader = await cluster.whole();
  note('refill under puts: put p99 before, ms', await p99AtRest(trial, leader));
  const follower = await emptyFollower(trial);
  const filled = costOfStart(trial, follower, JOINS);
  note('refill under puts: put p99 meanwhile, ms', await calls.p99Beside(leader, filled));
  await calls.expectCount(follower, held.keys);
  note('refill under puts: s to full redundancy', (await filled).seconds);
}

/** Replaces a follower by an empty member at the same address, in the way that etcd asks for. It is not started. */
async function emptyFollower({ cluster, calls }: Trial): Promise<Member> {
  const leader = await cluster.whole();
  const follower = cluster.members.find((member) => member !== leader)!;
  const { memberId } = await cluster.status(follower);
  await Promise.all([settled(cluster), sleep(CONNECTED_MS)]);
  calls.close();
  await follower.kill();
  follower.erase();
  await calls.call(leader, `${CLUSTER}/MemberRemove`, numberField(1, memberId));
  await calls.call(leader, `${CLUSTER}/MemberAdd`, bytesField(1, Buffer.from(follower.peerUrl)));
  // The new member may ask either of the others for its id, so both must know of it.
  for (const member of cluster.members) if (member !== follower) await cluster.serves(member);
  return follower;
}

async function timeStart(trial: Trial, row: string, follower: Member, flags: readonly string[] = []): Promise<void> {
  const { seconds, cpu } = await costOfStart(trial, follower, flags);
  await trial.calls.expectCount(follower, trial.held.keys);
  trial.note(`${row}: s`, seconds);
  trial.note(`${row}: CPU s`, cpu);
}

/** It lasts until the member has applied everything, and has accepted a write. */
async function costOfStart({ cluster, keys: size }: Trial, follower: Member, flags: readonly string[]): Promise<Cost> {
  const other = cluster.members.find((member) => member !== follower)!;
  const { applied } = await cluster.status(other);
  const begun = performance.now();
  cluster.start(follower, flags);
  return await costOf(cluster, async () => {
    while ((await appliedBy(cluster, follower)) < applied) {
      if (performance.now() - begun > CATCH_UP_WITHIN_MS + CATCH_UP_MS_PER_KEY * size)
        throw new Error(`a member did not catch up: ${follower.lastLines}`);
      cluster.expectAllRunning();
      // A new member of etcd reports its snapshot as applied only after a further write.
      await cluster.serves(other);
      await sleep(Math.max(CATCH_UP_POLL.msMin, CATCH_UP_POLL.shareOfWait * (performance.now() - begun)));
    }
    // Reknit's new member is a learner until it has caught up.
    await cluster.serves(follower);
  });
}

/** A starting member of etcd may never answer on a connection that came too early. */
async function appliedBy(cluster: Cluster, member: Member): Promise<bigint> {
  const status = await cluster.with(member, (control) =>
    Promise.race([control.status().catch(() => undefined), sleep(STATUS_WITHIN_MS, undefined)]),
  );
  return status?.applied ?? 0n;
}
