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
    summary: "restore a node's data from its peers",
    description:
      'Ends a node, sets its data aside (they are kept), starts it empty as a new replica, and follows until it has caught up, votes and is verified.',
  },
  replace: {
    summary: 'recreate a node as a new replica, or an instance elsewhere',
    description:
      'Ends a node and lets a new replica take its place at its address: it catches up as a learner, then votes. The data of the old one are set aside and kept. An instance of a declared component moves to another of its ports or hosts. For a member that you start yourself, see  reknit member swap.',
  },
} as const;

function addRepairs(program: ReknitCommand): void {
  const add = (command: ReknitCommand, name: string, action: keyof typeof REPAIRS): ReknitCommand =>
    command
      .summary(REPAIRS[action].summary)
      .description(
        `${REPAIRS[action].description} Refused while it would cost the majority. Exit code 0: verified; 1: not, or refused; 3: no agent answers.`,
      )
      .argument('<target>', 'for example n2')
      .option('--force', 'though it costs the majority')
      .option('--no-wait', 'end as soon as it has begun')
      .queries('restart')
      .examples(`${name} n2`, `${name} n2 --no-wait --json`)
      .routes({ byTarget: true })
      .runs(async (target, options) => (await import('./order.js')).order(action, target, options));
  add(program.command('repair'), 'repair', 'repair');
  add(program.command('recreate'), 'recreate', 'replace');
  // `replace` is the former name. It is a hidden command, because the help would show an alias.
  add(program.command('replace', { hidden: true }), 'recreate', 'replace');
}

function addAnswers(program: ReknitCommand): void {
  program
    .command('approve')
    .summary('let a plan that waits be carried out')
    .description(
      'Approves the plan of a passive recovery that you have seen; without --plan it says which one waits, and does nothing. The agent looks once more: if the facts are others by now, or it is too late, it refuses and says what has changed. Then follows the repair. Exit code 0: verified; 1: not, or refused; 3: no agent answers.',
    )
    .argument('<id>', 'the incident, or the beginning of exactly one')
    .option('--plan <fingerprint>', 'which plan, as "reknit incident" shows it: refused when it is another one by now')
    .option('--no-wait', 'end as soon as it has begun')
    .queries('restart')
    .examples('approve n2-mfx1 --plan 3f2a91c0', 'approve n2-mfx1 --plan 3f2a91c0 --no-wait')
    .routes({ byTarget: true })
    .runs(async (id, options) => (await import('./approve.js')).approve(id, options));
  program
    .command('reject')
    .summary('refuse a plan that waits')
    .description('Rejects the plan of a passive recovery: the component is left as it is. A repair by hand is still recognised.')
    .argument('<id>', 'the incident, or the beginning of exactly one')
    .requiredOption('--reason <text>', 'why; kept in the incident')
    .queries('restart')
    .examples('reject n2-mfx1 --reason "the machine is being replaced"')
    .routes({ byTarget: true })
    .runs(async (id, options) => (await import('./approve.js')).reject(id, options));
  program
    .command('ack')
    .summary('say that an incident is being looked at')
    .description('Acknowledges an incident that waits for a human: nobody is paged for it any more. It stays open.')
    .argument('<id>', 'the incident, or the beginning of exactly one')
    .queries('restart')
    .examples('ack n2-mfx1')
    .routes({ byTarget: true })
    .runs(async (id, options) => (await import('./approve.js')).acknowledge(id, options));
}

function addMode(program: ReknitCommand): void {
  program
    .command('mode')
    .summary('how much the engine may do')
    .description(
      'observe: say only. passive: plan, and wait for an approval. active: heal. maintenance: say only, until an end. declared: as its file says. The strictest of what is set for everything and for the component holds. Exit code 3: no agent answers.',
    )
    .argument('<mode>', 'observe, passive, active, maintenance or declared')
    .argument('[target]', 'for example n2, web-1 or web (default: everything)')
    .option('--for <duration>', 'how long a maintenance lasts, for example 90s, 2h', duration('--for', MAINTENANCE_MS_MAX))
    .queries('modes')
    .examples('mode passive', 'mode maintenance n2 --for 2h', 'mode declared n2')
    .routes({ fleet: true })
    .runs(async (name, target, options) => {
      const { MODES, mode } = await import('./mode.js');
      return mode(oneOf('the mode', MODES)(name), target, options);
    });
}

function addCheck(program: ReknitCommand): void {
  program
    .command('check')
    .summary('do all replicas hold the same?')
    .description(
      'Compares the hash of every replica at one revision, in both keyspaces. Exit code 0: equal; 1: different, or not all could be compared; 3: nobody answers.',
    )
    .queries('check')
    .examples('check', 'check --endpoints 127.0.0.1:2379,127.0.0.1:2389 --json')
    .runs(async (options) => (await import('./check.js')).check(options));
}
