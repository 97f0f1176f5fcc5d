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
    .option('--timeout <duration>', 'how long to follow it (default: 1m)', duration('--timeout', TIMEOUT_MAX))
    .option('--no-wait', 'end as soon as it has begun');

export function addMember(program: ReknitCommand): void {
  const member = program
    .command('member')
    .summary('who belongs to the cluster, and its changes')
    .description('Lists the members of a cluster that runs, and adds, promotes, removes and swaps them without losing a write.')
    .examples('member list', 'member add --learner --peer-urls http://127.0.0.1:2410');
  member
    .command('list')
    .queries('configuration')
    .summary('the members, and the change that is under way')
    .description('Shows the configuration as the member that answers has applied it: roles, peer URLs, and a change under way.')
    .examples('member list', 'member list --json')
    .runs(async (options) => (await import('./member.js')).memberList(options));
  changing(member.command('add').argument('[name]', 'how it will be called: for the command that is printed'))
    .summary('announce a new member')
    .description(
      'Announces a member by its peer URLs. As a learner it only receives the log; otherwise it votes once it has caught up.',
    )
    .requiredOption('--peer-urls <list>', 'where its peers will find it: http://HOST:PORT,…')
    .option('--learner', 'without a vote until it is promoted')
    .examples('member add n4 --peer-urls http://127.0.0.1:2410', 'member add --learner --peer-urls http://127.0.0.1:2410 --json')
    .runs(async (name, options) => (await import('./member.js')).memberAdd(name, options));
  changing(member.command('promote').argument('<member>', 'its name or id'))
    .summary('let a learner vote')
    .description('Gives a learner that has caught up a vote, and follows that until it is in force in every keyspace.')
    .examples('member promote n4', 'member promote 8211f1d0f64f3269 --json')
    .runs(async (name, options) => (await import('./member.js')).memberPromote(name, options));
  changing(member.command('remove').argument('<member>', 'its name or id'))
    .summary('take a member out, for good')
    .description(
      'Takes a member out. Refused where the rest would have no majority. Its process ends and its directory is refused for ever.',
    )
    .examples('member remove n4', 'member remove n4 --timeout 5m')
    .runs(async (name, options) => (await import('./member.js')).memberRemove(name, options));
  // `replace` is the former name. It is a hidden command, because the help would show an alias.
  for (const swap of [member.command('swap'), member.command('replace', { hidden: true })])
    changing(swap.argument('<member>', 'the name or id of the one that goes'))
      .summary('put a new member in the place of another, in one step')
      .description('Announces a new member; once it is up and has caught up, one step takes it in and the old one out.')
      .requiredOption('--peer-urls <list>', 'of the new one: http://HOST:PORT,…')
      .examples(
        'member swap n2 --peer-urls http://127.0.0.1:2410',
        'member swap n2 --peer-urls http://127.0.0.1:2410 --timeout 10m',
      )
      .runs(async (name, options) => (await import('./member.js')).memberReplace(name, options));
  addDrain(member);
  changing(member.command('cancel'))
    .summary('take back the change that is under way')
    .description(
      'Possible until its first stop-sign may be appended; after that the change is carried out, and undone by another one.',
    )
    .examples('member cancel', 'member cancel --json')
    .runs(async (options) => (await import('./member.js')).memberCancel(options));
}

export function addProtocol(program: ReknitCommand): void {
  const protocol = program
    .command('protocol')
    .summary('change the consensus protocol of a cluster that runs')
    .description('Changes the consensus protocol of a cluster that runs, without losing a write.')
    .examples('protocol switch paxos', 'protocol switch raft --json');
  changing(protocol.command('switch').argument('<protocol>', PROTOCOLS.join(', ')))
    .summary('to raft, paxos or zab')
    .description(
      'Ends the present configuration of every keyspace with a stop-sign and begins the next one with the other protocol. Writes pause for a moment.',
    )
    .examples('protocol switch zab', 'protocol switch raft --endpoints 127.0.0.1:2379')
    .runs(async (name, options) => {
      const wanted = oneOf('the protocol', PROTOCOLS)(name);
      return (await import('./member.js')).switchProtocol(wanted, options);
    });
}
