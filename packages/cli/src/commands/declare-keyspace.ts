// Declares `reknit keyspace` and `reknit member drain`. Their code is loaded when they run.
import type { ReknitCommand } from '../command.js';
import { duration, oneOf, whole } from '../flag-values.js';
import { addKeyspaceRestore, addShardSource } from './declare-backup.js';

const WEEK_MS = 7 * 24 * 3_600_000;

export function addKeyspace(program: ReknitCommand): void {
  const keyspace = program
    .command('keyspace')
    .summary('Spread data over the members')
    .description(
      'A keyspace hashes its keys to shards, and each shard is replicated on some of the members. See docs/keyspaces.md.',
    )
    .examples('keyspace create orders --shards 16 --replicas 3', 'keyspace describe orders');
  keyspace
    .command('create')
    .summary('Create a keyspace')
    .description(
      'Places the shards of a new keyspace on the members, by their weights. The replicas of a shard go to different failure domains.',
    )
    .argument('<name>', 'a letter, then letters, digits, _ and -')
    .option('--shards <n>', 'from 1 to 64; it cannot be changed later (default: 16)', whole('--shards', 1, 64))
    .option('--replicas <n>', 'copies of each shard: 1, 3 or 5 (default: 3)', (text) =>
      Number(oneOf('--replicas', ['1', '3', '5'])(text)),
    )
    .queries('keyspace')
    .examples('keyspace create orders', 'keyspace create sessions --shards 4 --replicas 5 --json')
    .runs(async (name, options) => (await import('./keyspace.js')).create(name, options));
  keyspace
    .command('list')
    .summary('List the keyspaces')
    .description('Lists the sharded keyspaces. The keyspace default is not among them.')
    .queries('keyspace')
    .examples('keyspace list', 'keyspace list --json')
    .runs(async (options) => (await import('./keyspace.js')).list(options));
  keyspace
    .command('describe')
    .summary("Show each shard's members, leader and size")
    .description(
      "Shows each shard's members, leader, keys, size and move, and each member's failure domain, weight and share. Exit code 1: a shard does not answer, or refuses writes.",
    )
    .argument('<name>', 'the keyspace')
    .queries('keyspace')
    .examples('keyspace describe orders', 'keyspace describe orders --json')
    .runs(async (name, options) => (await import('./keyspace.js')).describe(name, options));
  addKeyspaceRestore(keyspace);
  keyspace
    .command('disarm')
    .summary('Let full shards take writes again')
    .description(
      'Disarms the alarm NOSPACE in all shards of a keyspace. It is raised again if the quota or the disks are still full. Exit code 1: a shard does not answer, or has another alarm.',
    )
    .argument('<name>', 'the keyspace')
    .option('--compact', 'first discard the history of the shards that have the alarm')
    .queries('keyspace')
    .examples('keyspace disarm orders', 'keyspace disarm orders --compact')
    .runs(async (name, options) => (await import('./keyspace.js')).disarm(name, options));
  keyspace
    .command('delete')
    .summary('Delete a keyspace and all its data')
    .description('Deletes a keyspace permanently. Without --confirm it only says how many keys would be lost, and exits with 2.')
    .argument('<name>', 'the keyspace')
    .option('--confirm <name>', 'the name again')
    .queries('keyspace')
    .examples('keyspace delete orders', 'keyspace delete orders --confirm orders')
    .runs(async (name, options) => (await import('./keyspace.js')).remove(name, options));
  addRecover(keyspace);
}

function addRecover(keyspace: ReknitCommand): void {
  const recover = keyspace
    .command('recover')
    .summary('Recover shards that have lost their majority')
    .description(
      'Lets lost shards continue without their missing members, which may lose acknowledged writes. Without --approve it only shows the plan, and exits with 2. Exit code 1: a shard is still lost. See docs/runbooks/shard-lost.md.',
    )
    .argument('<name>', 'the keyspace')
    .option('--shard <n>', 'only this shard (default: all that are lost)', whole('--shard', 0, 63))
    .option('--from <source>', 'survivor, backup or empty (default: survivor)', oneOf('--from', ['survivor', 'backup', 'empty']))
    .option('--approve <plan>', 'carry out the plan with this id')
    .option('--off <members>', 'confirm that these members are off; separate them with commas', (text) => text.split(','))
    .option('--timeout <duration>', 'how long to follow it (default: 1h)', duration('--timeout', WEEK_MS));
  addShardSource(recover)
    .queries('keyspace')
    .examples(
      'keyspace recover orders',
      'keyspace recover orders --approve 3f9c01ab --off n2,n4',
      'keyspace recover orders --shard 7 --from backup',
    )
    .runs(async (name, options) => (await import('./keyspace-recover.js')).recover(name, options));
}

export function addDrain(member: ReknitCommand): void {
  member
    .command('drain')
    .summary("Move a member's shards to the others")
    .description(
      'Moves the replicas of sharded keyspaces away from a member, and follows the moves. The member keeps voting and serving clients, and gets no replicas until --cancel.',
    )
    .argument('<member>', 'its name or id')
    .option('--dry-run', 'only show the moves and their sizes')
    .option('--cancel', 'let the member hold replicas again')
    .option('--timeout <duration>', 'how long to follow it (default: 1h)', duration('--timeout', WEEK_MS))
    .option('--no-wait', 'return as soon as the operation has started')
    .queries('keyspace')
    .examples('member drain n4 --dry-run', 'member drain n4', 'member drain n4 --cancel')
    .runs(async (name, options) => (await import('./keyspace.js')).drain(name, options));
}
