// Draws the steps of a run in which disks go back. fork-run.ts has the steps and the checks.
import { type ForkOptions, type ForkReport, ForkRun } from './fork-run.js';
import { SHARDED } from './self-healing-cluster.js';
import type { SimulatedMember } from './simulated-member.js';

const RESTORES = 2;

/** The same options give the same run. */
export function simulateForks(options: ForkOptions): ForkReport {
  const run = new ForkRun(options);
  const { cluster } = run;
  return run.run(() => {
    if (cluster.prng.chance(0.6)) run.addKeyspace(SHARDED, 2);
    for (let left = options.events ?? RESTORES; left > 0 && run.waitsFor === undefined; left--) {
      cluster.untilWhole();
      const oldestFirst = shuffled(run);
      takeSnapshots(run, oldestFirst);
      restore(run, cluster.prng.chance(0.7) ? oldestFirst : shuffled(run));
      run.heal();
    }
  });
}

/** Leaders change between the snapshots too, so that the restored members give out the same rounds again. */
function takeSnapshots(run: ForkRun, order: readonly SimulatedMember[]): void {
  const { cluster } = run;
  const { prng } = cluster;
  cluster.isLoaded = true;
  for (const member of order) {
    cluster.pass(prng.tail(cluster.pick([200, 1000])));
    if (prng.chance(0.4)) {
      run.restartLeader();
      cluster.pass(prng.tail(1000));
    }
    if (prng.chance(0.2)) reconfigure(run, member);
    if (prng.chance(0.85)) run.takeSnapshots(member);
  }
}

/** The older snapshots know nothing of this change. */
function reconfigure(run: ForkRun, next: SimulatedMember): void {
  const { cluster } = run;
  const change = cluster.pick<() => void>([
    () => {
      const now = next.member!.reconfiguration.applied!.protocol;
      run.switchTo(cluster.pick((['raft', 'paxos', 'zab'] as const).filter((name) => name !== now)));
    },
    () => run.addKeyspace(`k${cluster.events.length}`, 1),
    () => {
      const drained = cluster.pick(cluster.members);
      if (cluster.size > 3 && [...drained.member!.replicas].length > 0) run.moveShardsOff(drained);
    },
    () => {
      const replaced = cluster.prng.chance(0.5) ? next : cluster.pick(cluster.members);
      if (replaced.member!.forks.kept.length === 0) run.replace(replaced);
    },
  ]);
  cluster.untilWhole();
  change();
}

function restore(run: ForkRun, starts: readonly SimulatedMember[]): void {
  const { cluster } = run;
  const { prng } = cluster;
  run.goBack(prng.chance(0.8) ? 'crash' : 'keep running');
  cluster.isLoaded = prng.chance(0.7);
  const pause = cluster.pick([0, 1000, 2500]);
  for (const member of starts) {
    member.start();
    run.watchFor(pause * prng.next() * 2);
  }
}

function shuffled({ cluster }: ForkRun): readonly SimulatedMember[] {
  const left = [...cluster.members];
  return cluster.members.flatMap(() => left.splice(cluster.prng.below(left.length), 1));
}
