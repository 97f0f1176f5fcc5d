// Declares the commands by which operators direct the recovery engine.

import type { ReknitCommand } from '../command.js';
import { duration, oneOf } from '../flag-values.js';

/** No maintenance takes longer than this. */
const MAINTENANCE_MS_MAX = 7 * 24 * 3_600_000;

export function addOperations(program: ReknitCommand): void {
  addRepairs(program);
  addAnswers(program);
  addMode(program);
  addCheck(program);
}

const REPAIRS = {
  repair: {
    summary: "Rebuild a member's data from its peers",
    description:
      'Stops a member, moves its data aside, and starts it as an empty replica. Waits until it has caught up, votes and is verified.',
  },
  replace: {
    summary: 'Recreate a member, or move an instance elsewhere',
    description:
      'Stops a member and starts a new replica at its address, which catches up as a learner and then votes. The old data is moved aside and kept. An instance of a component moves to another of its ports or hosts. For a member that you start yourself, use "reknit member swap".',
  },
} as const;

function addRepairs(program: ReknitCommand): void {
  const add = (name: string, action: keyof typeof REPAIRS): ReknitCommand =>
    program
      .command(name)
      .summary(REPAIRS[action].summary)
      .description(
        `${REPAIRS[action].description} Refused if the cluster would lose its quorum. Exit code 0: verified; 1: failed or refused; 3: no agent answers.`,
      )
      .argument('<target>', 'for example n2')
      .option('--force', 'proceed even if the cluster loses its quorum')
      .option('--no-wait', 'return as soon as the operation has started')
      .option('--verbose', 'print each step')
      .queries('restart')
      .examples(`${name} n2`, `${name} n2 --no-wait --json`)
      .routes({ byTarget: true })
      .runs(async (target, options) => (await import('./order.js')).order(action, target, options));
  add('repair', 'repair');
  add('recreate', 'replace');
}

function addAnswers(program: ReknitCommand): void {
  program
    .command('approve')
    .summary('Approve a repair plan')
    .description(
      'Approves a repair plan in passive mode, and waits for the repair. Without --plan it only shows the pending plan. The agent refuses if the plan has expired or the situation has changed. Exit code 0: verified; 1: failed or refused; 3: no agent answers.',
    )
    .argument('<id>', "the incident's id, or a unique prefix")
    .option('--plan <fingerprint>', 'the plan\'s fingerprint from "reknit incident"; refused if the plan has changed')
    .option('--no-wait', 'return as soon as the operation has started')
    .option('--verbose', 'print each step')
    .queries('restart')
    .examples('approve n2-mfx1 --plan 3f2a91c0', 'approve n2-mfx1 --plan 3f2a91c0 --no-wait')
    .routes({ byTarget: true })
    .runs(async (id, options) => (await import('./approve.js')).approve(id, options));
  program
    .command('reject')
    .summary('Reject a repair plan')
    .description(
      'Rejects a repair plan in passive mode, and leaves the component as it is. The incident is still resolved if you repair it by hand.',
    )
    .argument('<id>', "the incident's id, or a unique prefix")
    .requiredOption('--reason <text>', 'the reason, which is recorded in the incident')
    .queries('restart')
    .examples('reject n2-mfx1 --reason "the machine is being replaced"')
    .routes({ byTarget: true })
    .runs(async (id, options) => (await import('./approve.js')).reject(id, options));
  program
    .command('ack')
    .summary('Acknowledge an incident and stop its pages')
    .description('Acknowledges an incident that needs an operator, so that it sends no more pages. The incident stays open.')
    .argument('<id>', "the incident's id, or a unique prefix")
    .queries('restart')
    .examples('ack n2-mfx1')
    .routes({ byTarget: true })
    .runs(async (id, options) => (await import('./approve.js')).acknowledge(id, options));
}

function addMode(program: ReknitCommand): void {
  program
    .command('mode')
    .summary('Set whether repairs are automatic, need approval, or are off')
    .description(
      "Sets the recovery mode. active: repair automatically. passive: plan a repair and wait for approval. observe: only report. maintenance: only report, for a limited time. declared: use the mode in reknit.yaml. If both a global mode and a component's mode are set, the stricter one applies. Exit code 3: no agent answers.",
    )
    .argument('<mode>', 'observe, passive, active, maintenance or declared')
    .argument('[target]', 'for example n2, web-1 or web (default: everything)')
    .option('--for <duration>', 'duration of the maintenance, for example 90s or 2h', duration('--for', MAINTENANCE_MS_MAX))
    .queries('modes')
    .examples('mode passive', 'mode maintenance n2 --for 2h', 'mode declared n2')
    .routes({ fleet: true })
    .runs(async (name, target, options) => {
      const { MODES, mode } = await import('./restraints.js');
      return mode(oneOf('the mode', MODES)(name), target, options);
    });
}

function addCheck(program: ReknitCommand): void {
  program
    .command('check')
    .summary('Compare the data of all members')
    .description(
      'Compares the hash of every replica at the same revision, in each keyspace. Exit code 0: all are equal; 1: they differ, or some could not be compared; 3: no member answers.',
    )
    .queries('check')
    .examples('check', 'check --endpoints 127.0.0.1:2379,127.0.0.1:2389 --json')
    .runs(async (options) => (await import('./check.js')).check(options));
}
