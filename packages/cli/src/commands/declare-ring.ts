// Declares `reknit ring`, which explores consistent hashing. It needs no cluster and computes everything from the named nodes.

import type { ReknitCommand } from '../command.js';
import { oneOf, whole } from '../flag-values.js';
import { RING_KINDS } from '../ring/options.js';

const NODES = 'a number of nodes, or a list ID[*WEIGHT][@ZONE/RACK],… such as a,b*2 or a@z1,b@z2';

export function addRing(program: ReknitCommand): void {
  const ring = program
    .command('ring')
    .summary('Explore consistent hashing')
    .description('Shows how keys spread over nodes, and what moves when nodes join, leave or die. Needs no cluster.');
  addShow(ring);
  addPlan(ring);
  addSimulate(ring);
}

const common = (command: ReknitCommand): ReknitCommand =>
  command
    .requiredOption('--nodes <list>', NODES)
    .option('--virtual-nodes <n>', 'virtual nodes per node (default: 2048)', whole('--virtual-nodes', 1, 100_000))
    .option('--svg <file>', 'also write the plot to this SVG file')
    .option('--json', 'print JSON');

function addShow(ring: ReknitCommand): void {
  common(ring.command('show'))
    .summary('Show how evenly keys are spread over the nodes')
    .description('Places keys on the nodes, and compares the load of each node with its fair share.')
    .option('--algorithm <name>', RING_KINDS.join(', '), oneOf('--algorithm', RING_KINDS), 'ring')
    .option('--keys <n>', 'how many keys to place', whole('--keys', 1, 10_000_000), 200_000)
    .option('--bounded <epsilon>', 'use bounded loads: no node gets more than ⌈(1 + EPSILON) · its fair share⌉')
    .option('--sweep', 'plot the balance against the number of virtual nodes instead')
    .examples(
      'ring show --nodes 10',
      'ring show --nodes a,b*2,c --bounded 0.05',
      'ring show --nodes 100 --sweep --svg balance.svg',
    )
    .runs(async (options) => (await import('../ring/show.js')).showRing(options));
}

function addPlan(ring: ReknitCommand): void {
  common(ring.command('plan'))
    .summary('Plan the replica moves for a change of nodes')
    .description(
      'Plans which replica moves where and why, in steps that never lose a quorum. Compares the number of moves with the minimum.',
    )
    .option('--join <list>', 'nodes that join, written as in --nodes')
    .option('--leave <ids>', 'nodes that leave, and stay up until they are empty')
    .option('--dead <ids>', 'nodes that are lost')
    .option('--replicas <n>', 'replicas of each partition', whole('--replicas', 1, 99), 3)
    .option('--partitions <n>', 'how many partitions', whole('--partitions', 1, 1_000_000), 256)
    .option('--bounded <epsilon>', 'use bounded loads, as in "ring show"')
    .option('--share-domains', 'allow replicas in the same zone if there are too few zones')
    .option('--copies-per-node <n>', 'copies that a node sends or receives in one step', whole('--copies-per-node', 1, 10_000), 4)
    .option('--out <file>', 'write the plan to this file as JSON')
    .examples('ring plan --nodes 10 --join node-11', 'ring plan --nodes a@z1,b@z2,c@z3,d@z1 --dead d --out plan.json')
    .runs(async (options) => (await import('../ring/plan.js')).planRing(options));
}

function addSimulate(ring: ReknitCommand): void {
  common(ring.command('simulate'))
    .summary('Compare hashing algorithms as nodes join and leave')
    .description(
      'Adds and removes nodes. For each algorithm it shows how many keys moved, the minimum, and the resulting balance.',
    )
    .option('--events <list>', 'join, leave:ID, die:ID, replace:ID=ID, in order (default: join,leave:…,die:…)')
    .option('--keys <n>', 'number of keys to track', whole('--keys', 1, 10_000_000), 100_000)
    .examples('ring simulate --nodes 100', 'ring simulate --nodes 10 --events join,join,die:node-3 --svg movement.svg')
    .runs(async (options) => (await import('../ring/simulate.js')).simulateRing(options));
}
