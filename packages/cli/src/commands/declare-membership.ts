// Declares `reknit member` and `reknit protocol`. Their code is loaded when they run.

import { PROTOCOLS } from '@reknit/operations/cluster';
import type { ReknitCommand } from '../command.js';
import { duration, oneOf } from '../flag-values.js';
import { addDrain } from './declare-keyspace.js';

/** A distant member may need long to copy the state. */
const TIMEOUT_MAX = 24 * 3_600_000;

const changing = (command: ReknitCommand): ReknitCommand =>
  command
    .queries('configuration')
    .option('--timeout <duration>', 'how long to wait for the change (default: 1m)', duration('--timeout', TIMEOUT_MAX))
    .option('--no-wait', 'return as soon as the operation has started');

export function addMember(program: ReknitCommand): void {
  const member = program
    .command('member')
    .summary('List, add and remove members')
    .description('Lists, adds, promotes, removes and swaps the members of a running cluster without losing a write.')
    .examples('member list', 'member add --learner --peer-urls http://127.0.0.1:2410');
  member
    .command('list')
    .queries('configuration')
    .summary('List the members and any change in progress')
    .description('Shows the roles and peer URLs of the members and any change in progress, as seen by the member that answers.')
    .examples('member list', 'member list --json')
    .runs(async (options) => (await import('./member.js')).memberList(options));
  changing(member.command('add').argument('[name]', "the new member's name, used in the start command that is printed"))
    .summary('Add a member')
    .description(
      'Adds a member by its peer URLs, and prints the command that starts it. It votes once it has caught up, unless it is a learner.',
    )
    .requiredOption('--peer-urls <list>', "the new member's peer URLs: http://HOST:PORT,…")
    .option('--learner', 'add it as a learner, which does not vote until it is promoted')
    .examples('member add n4 --peer-urls http://127.0.0.1:2410', 'member add --learner --peer-urls http://127.0.0.1:2410 --json')
    .runs(async (name, options) => (await import('./member.js')).memberAdd(name, options));
  changing(member.command('promote').argument('<member>', "the member's name or id"))
    .summary('Promote a learner to a voting member')
    .description('Promotes a learner that has caught up, and waits until it votes in every keyspace.')
    .examples('member promote n4', 'member promote 8211f1d0f64f3269 --json')
    .runs(async (name, options) => (await import('./member.js')).memberPromote(name, options));
  changing(member.command('remove').argument('<member>', "the member's name or id"))
    .summary('Remove a member permanently')
    .description(
      'Removes a member. Its process exits, and its data directory can never be used again. Refused if the remaining members would have no quorum.',
    )
    .examples('member remove n4', 'member remove n4 --timeout 5m')
    .runs(async (name, options) => (await import('./member.js')).memberRemove(name, options));
  changing(member.command('swap').argument('<member>', 'the name or id of the member to remove'))
    .summary('Replace a member with a new one in one step')
    .description(
      'Adds a new member. Once it has started and caught up, it becomes a voter and the old member is removed, in one step.',
    )
    .requiredOption('--peer-urls <list>', "the new member's peer URLs: http://HOST:PORT,…")
    .examples(
      'member swap n2 --peer-urls http://127.0.0.1:2410',
      'member swap n2 --peer-urls http://127.0.0.1:2410 --timeout 10m',
    )
    .runs(async (name, options) => (await import('./member.js')).memberReplace(name, options));
  addDrain(member);
  changing(member.command('cancel'))
    .summary('Cancel the membership change in progress')
    .description(
      'Cancels a change that has not been proposed to the log yet. After that point the change completes, and only another change can undo it.',
    )
    .examples('member cancel', 'member cancel --json')
    .runs(async (options) => (await import('./member.js')).memberCancel(options));
  member
    .command('recover')
    .argument('<survivor>', 'the name or id of the member that still has its data')
    .queries('configuration')
    .summary('Continue from one member after the majority is lost')
    .description(
      'For members without an agent. The survivor continues alone, which may lose acknowledged writes, and the others are added again. Refused while a majority answers. Without --confirm-off it only shows the plan, and exits with 2. See docs/containers.md.',
    )
    .option('--confirm-off', 'confirm that the missing members are off or have lost their data')
    .option('--timeout <duration>', 'how long to wait for each step (default: 5m)', duration('--timeout', TIMEOUT_MAX))
    .examples('member recover store-2', 'member recover store-2 --confirm-off')
    .runs(async (name, options) => (await import('./member.js')).memberRecover(name, options));
}

export function addProtocol(program: ReknitCommand): void {
  const protocol = program
    .command('protocol')
    .summary('Switch the consensus protocol')
    .description('Switches the consensus protocol of a running cluster without losing a write.')
    .examples('protocol switch paxos', 'protocol switch raft --json');
  changing(protocol.command('switch').argument('<protocol>', PROTOCOLS.join(', ')))
    .summary('Switch to raft, paxos or zab')
    .description('Switches every keyspace to the given protocol. Writes pause briefly.')
    .examples('protocol switch zab', 'protocol switch raft --endpoints 127.0.0.1:2379')
    .runs(async (name, options) => {
      const wanted = oneOf('the protocol', PROTOCOLS)(name);
      return (await import('./member.js')).switchProtocol(wanted, options);
    });
}
