// The command tree. Each command's code is loaded when it runs, so that `--help` and quick commands stay quick.

import { printable } from '@reknit/base';
import { closestWord } from '@reknit/config/closest-word';
import { ALL_DISKS_LOST, DRILL_WORDS, parseSubject } from '@reknit/drill/subjects';
import { PROTOCOLS, parseEndpoints } from '@reknit/operations/cluster';
import { invalidError, warnings } from '@reknit/operations/common';
import { type Command, CommanderError, Option } from 'commander';
import { rethrow } from './cli-error.js';
import { ReknitCommand } from './command.js';
import { addBackup } from './commands/declare-backup.js';
import { addCerts } from './commands/declare-certs.js';
import { addCompletion } from './commands/declare-completion.js';
import { addConfig, addRun } from './commands/declare-components.js';
import { addDesiredState } from './commands/declare-desired-state.js';
import { addInstances } from './commands/declare-instances.js';
import { addKeyspace } from './commands/declare-keyspace.js';
import { addMachines } from './commands/declare-machines.js';
import { addMember, addProtocol } from './commands/declare-membership.js';
import { addMove } from './commands/declare-move.js';
import { addOperations } from './commands/declare-operations.js';
import { addPages } from './commands/declare-pages.js';
import { addRestore } from './commands/declare-restore.js';
import { addRing } from './commands/declare-ring.js';
import { addTrust } from './commands/declare-trust.js';
import { addUpgrade } from './commands/declare-upgrade.js';
import { EXIT } from './exit-codes.js';
import { duration, durationFrom, ENDPOINTS, notOneOf, oneOf, whole } from './flag-values.js';
import { groupCommands } from './help-groups.js';
import { sanitize } from './output/sanitize.js';
import { ownVersion } from './version.js';

const EXIT_CODES = `
Exit codes:
  0  done, or healthy
  1  failed, or what was looked at is not healthy
  2  the command line, or what it points to, contradicts itself or what exists
  3  neither a member nor an agent of the cluster answers`;

/** @returns the exit code */
export async function runProgram(words: readonly string[]): Promise<number> {
  const result: { code: number } = { code: EXIT.ok };
  const program = createProgram((code) => {
    result.code = code;
  });
  const warn = (text: unknown): void => console.error(printable(String(text)));
  warnings.subscribe(warn);
  try {
    await program.parseAsync([...words], { from: 'user' });
    return result.code;
  } catch (error) {
    if (!(error instanceof CommanderError)) return rethrow(error);
    return error.exitCode === 0 ? EXIT.ok : EXIT.usage;
  } finally {
    warnings.unsubscribe(warn);
  }
}

function createProgram(onExit: (code: number) => void): ReknitCommand {
  const program = new ReknitCommand('reknit', onExit)
    .description('A replicated store that heals itself, with the etcd v3 API.')
    .version(ownVersion(), '-V, --version', 'print the version')
    .usage('<command> [options]')
    .showSuggestionAfterError(true)
    .exitOverride()
    // This lets `run` pass the options after its command on to the program.
    .enablePositionalOptions()
    .addHelpText('after', EXIT_CODES);
  program
    .allowExcessArguments(true)
    .argument('[command]')
    .configureHelp({ visibleArguments: () => [], subcommandTerm: (command) => command.name() });
  program.action((command?: string) => {
    if (command === undefined) return program.help();
    return unknownCommand(program, command);
  });
  addUp(program);
  addRun(program);
  addConfig(program);
  addProcesses(program);
  addDesiredState(program);
  addQueries(program);
  addInstances(program);
  addRestart(program);
  addOperations(program);
  addMember(program);
  addProtocol(program);
  addKeyspace(program);
  addUpgrade(program);
  addMachines(program);
  addCerts(program);
  addTrust(program);
  addBackup(program);
  addRestore(program);
  addMove(program);
  addPause(program);
  addPages(program);
  addBundle(program);
  addDemo(program);
  addDrill(program);
  addSimulate(program);
  addRing(program);
  addCompletion(program);
  addHelp(program);
  groupCommands(program);
  configureErrors(program, 'reknit');
  return program;
}

/** Overrides what commands inherit: an error names the help of its own command, and surplus arguments are refused. */
function configureErrors(command: Command, words: string): void {
  command.configureOutput({ outputError: (text, write) => write(sanitize(oneLine(text, words))) });
  for (const child of command.commands) {
    child.allowExcessArguments(child.name() === 'node');
    configureErrors(child, `${words} ${child.name()}`);
  }
}

/** Rewrites commander's `error: …` into the form that every error of this command has. */
function oneLine(text: string, words: string): string {
  const line = text
    .trim()
    .replace(/^error: /, '')
    .replaceAll('\n', ' ');
  return `reknit: ${line}${line.endsWith('?') || line.endsWith('?)') ? '' : `; see  ${words} --help`}\n`;
}

function addHelp(program: ReknitCommand): void {
  program
    .command('help')
    .summary('show the help of a command')
    .argument('[command...]', 'for example  member add')
    .action((words: readonly string[]) => {
      let command: Command = program;
      for (const word of words)
        command = command.commands.find((child) => child.name() === word) ?? unknownCommand(command, word);
      command.help();
    });
}

function unknownCommand(program: Command, name: string): never {
  const known = program
    .createHelp()
    .visibleCommands(program)
    .map((command) => command.name());
  if (known.length === 0) return program.error(`"${program.name()}" has no command "${name}"`);
  const near = closestWord(name, known) ?? known.find((other) => other.startsWith(name));
  const hint = near === undefined ? `there are ${known.join(', ')}` : `did you mean "${near}"?`;
  return program.error(`unknown command "${name}"; ${hint}`);
}

/** The scheme `etcd://` is accepted as a synonym of `http://`. */
const storeList = (text: string): string => parseEndpoints(text.replaceAll('etcd://', ''), '--store').join(',');

function addUp(program: ReknitCommand): void {
  program
    .command('up')
    .summary('run a local cluster, supervised and healed')
    .description(
      'Runs a local cluster of real node processes in the foreground and heals it; with a reknit.yaml that declares components, those too, or those alone. Node i serves clients on CLIENT-PORT + (i-1) × PORT-STEP and its peers on the next port. The directory remembers its cluster: later runs need no flags. Ctrl-C stops all nodes in order.',
    )
    .option('-f, --file <file>', 'nodes and components from a reknit.yaml; flags win over it')
    .nodes()
    .option('--data <dir>', 'where the cluster lives (default: ".reknit")')
    .ports()
    // There is no dashboard yet. The flag is accepted so that existing command lines keep working.
    .addOption(new Option('--dashboard-port <port>').argParser(whole('--dashboard-port', 1, 65_535)).hideHelp())
    .option(
      '--store <list>',
      'an etcd that keeps incidents and elects the controller, HOST:PORT,… (default: the cluster itself)',
      storeList,
    )
    .option('--host <name>', "which host of the file's fleet this machine is (default: the one with its name)")
    .option('-d, --detach', 'run in the background, and return once everything has started')
    .addOption(new Option('--in-background').hideHelp())
    .option('--json', 'one JSON object a line')
    .addHelpText(
      'after',
      `
Examples:
  $ reknit up                            three nodes on 2379, 2389 and 2399, data in .reknit
  $ reknit up --nodes 5 --data /srv/five --client-port 3379
  $ reknit up --protocol zab --data /srv/zab
  $ reknit up -d -f reknit.yaml          in the background, until  reknit down
  $ reknit up --store etcd-1:2379,etcd-2:2379,etcd-3:2379 --data /srv/other
  $ reknit up -f reknit.yaml --host b    the same file on every host of its fleet
  $ reknit up -f reknit.yaml             with, for example:  cluster: { nodes: 5, clientPort: 3379 }
                                                             components:
                                                               web: { driver: process, command: node server.js }`,
    )
    .runs(async (options) => (await import('./commands/up.js')).up(options));
}

/** This entry only appears in the help. main.ts handles `node` before the parser runs. */
function addProcesses(program: ReknitCommand): void {
  program
    .command('node')
    .summary("run one member; takes etcd's flags")
    .description("Runs one member in the foreground. Takes etcd's flags: see  reknit node --help")
    .helpOption(false)
    .allowUnknownOption();
  program
    .command('agent')
    .summary('watch and heal the nodes of this machine')
    .description('Runs the agent that owns the nodes named in its configuration. "reknit up" starts one by itself.')
    .requiredOption('--config <file>', 'its configuration, JSON; "reknit up" writes DIR/agent/config.json')
    .option('--json', 'say as a JSON line that it is ready, or why it is not')
    .examples('agent --config .reknit/agent/config.json')
    .action(() => program.error('agent takes --config FILE, --json and nothing else'));
}

function addQueries(program: ReknitCommand): void {
  program
    .command('status')
    .summary('show the health of the whole fleet')
    .description(
      'Shows the condition of every host, component and member, of the store, the backup and the certificates. Any host answers for the whole fleet. Exit code 0: healthy; 1: not; 3: nobody answers.',
    )
    .option('--local', 'judge only this host and the store, for scripts that change one host at a time')
    .queries('status')
    .examples('status', 'status --local', 'status --endpoints 127.0.0.1:2379,127.0.0.1:2389 --json')
    .routes()
    .runs(async (options) => (await import('./commands/status.js')).status(options));
  program
    .command('incidents')
    .summary('what went wrong and how it was healed')
    .description(
      'Lists incidents, the newest last. They are read from the store; without a quorum from the agent or its journal.',
    )
    .option('--last <n>', 'only so many (default: 20)', whole('--last', 1, 100_000))
    .queries('incidents')
    .examples('incidents', 'incidents --last 3 --json')
    .routes()
    .runs(async (options) => (await import('./commands/incidents.js')).incidents(options));
  program
    .command('incident')
    .summary('one incident in ten lines, with the next command')
    .description('Tells one incident: what happened, since when, why, what was done, and the next command to type.')
    .argument('<id>', 'its id, or the beginning of exactly one')
    .option('--evidence', 'in full: for and against each cause, every step, the verification')
    .queries('incident')
    .examples('incident n2-mfx1', 'incident n2-mfx1 --evidence')
    .routes()
    .runs(async (id, options) => (await import('./commands/incidents.js')).incident(id, options));
  program
    .command('why')
    .summary('why something was done, or was not')
    .description('Tells what is wrong, and what the agent did or did not do about it.')
    .argument('[component]', 'an instance, a member, a component or a condition, such as web-1, n2, web, store or host/b')
    .queries('why')
    .examples('why', 'why n2 --json')
    .routes()
    .runs(async (component, options) => (await import('./commands/why.js')).why(component, options));
}

function addRestart(program: ReknitCommand): void {
  program
    .command('restart')
    .summary('restart and verify a member, an instance or a component')
    .description(
      'Stops a member or an instance gracefully, starts it again and verifies it. It also starts one that the agent has given up. The instances of a component are restarted one by one, as by "reknit apply". Refused if it would cost the majority, or if the program could not be started again. Exit code 0: verified; 1: not, or refused; 3: no agent answers.',
    )
    .argument('<target>', 'for example n2, web-1 or web')
    .option('--force', 'even if it costs the majority, or the start is bound to fail')
    .option('--no-wait', 'end as soon as the restart has begun')
    .queries('restart')
    .examples('restart n2', 'restart web', 'restart n2 --no-wait --json')
    .routes({ byTarget: true })
    .runs(async (target, options) => (await import('./commands/order.js')).order('restart', target, options));
}

/** No maintenance takes longer than this. A longer pause must be renewed. */
const PAUSE_MS_MAX = 7 * 24 * 3_600_000;

function addPause(program: ReknitCommand): void {
  program
    .command('pause')
    .summary('let the agent only observe for a while')
    .description(
      'For so long the agent detects and diagnoses, and tells what it would do, but does nothing. A pause always has an end. Exit code 3: no agent answers.',
    )
    .argument('[target]', 'for example n2, web-1 or web (default: everything)')
    .requiredOption('--for <duration>', 'for example 90s, 10m, 1h30m', duration('--for', PAUSE_MS_MAX))
    .queries('pauses')
    .examples('pause --for 10m', 'pause n2 --for 1h30m')
    .routes({ fleet: true })
    .runs(async (target, options) => (await import('./commands/pause.js')).pause(target, options));
  program
    .command('resume')
    .summary('let the agent act again')
    .description(
      'Ends a pause or a maintenance before its time: that of one component, or every one. An instance that is named may also be moved from a lost host that was paused.',
    )
    .argument('[target]', 'for example n2, web-1 or web (default: every pause)')
    .queries('pauses')
    .examples('resume', 'resume n2')
    .routes({ fleet: true })
    .runs(async (target, options) => (await import('./commands/pause.js')).resume(target, options));
}

function addBundle(program: ReknitCommand): void {
  program
    .command('bundle')
    .summary('one file for whoever is asked for help')
    .description(
      'Packs logs, incidents, journals, versions, configuration, status and metrics of members and agent, and facts of the machine into one archive. Needs neither a quorum nor an agent: what cannot be had is told. Stored data, keys, tokens and values of environments are left out. It lists what it has packed.',
    )
    .option('--output <file>', 'where to (default: reknit-bundle-DATE-TIME.tar.gz here)')
    .option('--data <dir>', 'the directory of the cluster (default: that of the last "reknit up")')
    .option('--endpoints <list>', ENDPOINTS)
    .locates()
    .option('--json', 'what is inside, as JSON: schemas/bundle.schema.json')
    .examples('bundle', 'bundle --data /srv/five --output /tmp/five.tar.gz')
    .runs(async (options) => (await import('./commands/bundle.js')).bundle(options));
}

function addDemo(program: ReknitCommand): void {
  program
    .command('demo')
    .summary('watch a cluster lose its leader and heal')
    .description(
      'Three nodes under checked load; their leader is killed with SIGKILL; the agent detects, diagnoses, recovers and verifies; then the recorded history is judged. Goes on serving until Ctrl-C.',
    )
    .option('--shards', 'instead: five members with 16 shards; one is lost for good, one is added, one is drained; then it ends')
    .option('--once', 'end after the summary: exit 0 only if the incident was resolved and nothing was lost or stale')
    .option('--seconds <n>', 'load before the kill (default: 5)', whole('--seconds', 1, 600))
    .protocol()
    .option('--data <dir>', 'replaced if it holds an earlier demo (default: ".reknit/demo")')
    .option('--json', 'one JSON object a line, the summary last')
    .examples('demo', 'demo --once --seconds 10', 'demo --protocol zab', 'demo --shards')
    .runs(async (options) =>
      options.shards === true
        ? (await import('./demo/run-shards-demo.js')).runShardsDemo(options)
        : (await import('./demo/run-demo.js')).runDemo(options),
    );
}

function addDrill(program: ReknitCommand): void {
  program
    .command('drill')
    .summary('make faults for real, and see what the engine makes of them')
    .description(
      'Starts three nodes of its own under checked load, makes faults in them, and reports: diagnosed as what, after how long healed, what was lost. At least a fifth of the rounds of "all" are no fault at all: then silence is right. The engine is told nothing. Exit code 0 only if every fault was rightly named and dealt with, and nothing was lost or stale.',
    )
    .argument(
      '<fault>',
      `${DRILL_WORDS.join(', ')}; several are joined by commas. Or ${ALL_DISKS_LOST} alone: it destroys the cluster, restores its backup, and reports the writes and seconds that were lost`,
    )
    .option(
      '--rounds <n>',
      `of each fault, in an order drawn by the seed (default: 5, of all and ${ALL_DISKS_LOST} 1)`,
      whole('--rounds', 1, 10_000),
    )
    .option(
      '--seed <n>',
      'draws the order and the victims (default: a random one, which is printed)',
      whole('--seed', 0, 2 ** 32 - 1),
    )
    .protocol()
    .option('--data <dir>', 'where the cluster lives; kept (default: a temporary directory, kept if the drill fails)')
    .option('--json', 'one JSON object a line, the report last: schemas/drill.schema.json')
    .examples('drill crash --rounds 3', 'drill hang,slow-disk,one-way', 'drill all --rounds 5 --seed 7', 'drill all-disks-lost')
    .runs(async (fault, options) => {
      if (fault === ALL_DISKS_LOST) return (await import('./drill/all-disks-lost.js')).runAllDisksLost(options);
      const parsed = parseSubject(fault);
      if (fault.split(',').includes(ALL_DISKS_LOST))
        throw invalidError(`${ALL_DISKS_LOST} cannot be joined with other faults`, 'run it alone');
      if ('unknown' in parsed) throw notOneOf('the fault', parsed.unknown, [...DRILL_WORDS, ALL_DISKS_LOST]);
      return (await import('./drill/run-drill.js')).runDrill(parsed.subject, options);
    });
}

function addSimulate(program: ReknitCommand): void {
  program
    .command('simulate')
    .summary('whole clusters in virtual time, under faults')
    .description(
      'Runs real members on simulated machines, networks and disks under faults drawn from a seed, and judges what clients saw. The same seed gives the same run, to the byte.',
    )
    .option('--protocol <name>', 'raft, paxos, zab, or all (default: raft)', oneOf('--protocol', [...PROTOCOLS, 'all']))
    .option('--seed <n>', 'the first seed (default: a random one)', whole('--seed', 0, 2 ** 32 - 1))
    .option('--seeds <n>', 'how many (default: 1)', whole('--seeds', 1, 1_000_000))
    .option('--workers <n>', 'runs at the same time (default: one a core, where there are many runs)', whole('--workers', 1, 256))
    .option(
      '--for <duration>',
      'virtual time under faults, each seed (default: 15s); clients of a longer run rest longer between operations',
      durationFrom('--for', 100, 30 * 86_400_000),
    )
    .option('--within <duration>', 'real time: no new seed after that', duration('--within', 7 * 86_400_000))
    .option('--faults <list>', 'exactly these kinds, separated by commas, or none (default: as the seed draws)')
    .option('--without <list>', 'numbers of fault events to leave out')
    .option(
      '--workloads <list>',
      'beside registers: watches, leases, locks, compactions, lists, transactions, or none (default: as the seed draws)',
    )
    .option('--members <n>', 'members of each cluster (default: 3)', whole('--members', 1, 9))
    .option('--shards <n>', 'use sharded keyspaces whose replicas move; the default is then 5 members', whole('--shards', 1, 16))
    .option('--clients <n>', 'that read and write registers (default: 16)', whole('--clients', 1, 1000))
    .option('--keys <n>', 'registers (default: 12)', whole('--keys', 1, 100_000))
    .option(
      '--think-time <ms>',
      'mean pause of a client between operations (default: the seed draws it)',
      whole('--think-time', 0, 3_600_000),
    )
    .option('--shrink', 'make the first failing run small: fewer faults and clients, less time')
    .option('--trace <file>', 'write every event of the runs there, a line each; with --shrink those of the small run')
    .option('--html <file>', 'write a page there that shows the first failing run, else the first one')
    .option('--json', 'one JSON object a run, one a line: schemas/simulate.schema.json')
    .addHelpText(
      'after',
      `
Examples:
  $ reknit simulate --seed 7
  $ reknit simulate --protocol all --seed 1 --seeds 100 --for 1m --within 10m
  $ reknit simulate --protocol zab --seed 3 --faults pause-leader,clock-drift --workloads leases,locks --html run.html
  $ reknit simulate --protocol paxos --seed 1 --seeds 1000 --shrink --trace small.txt

Exit codes: 0 no rule was broken; 1 a rule was broken; 2 the command line is wrong`,
    )
    .runs(async (options) => (await import('./commands/simulate.js')).simulate(options));
}
