// The command tree. Each command's code is loaded when it runs, so that `--help` and quick commands stay quick.

import { printable } from '@reknit/base';
import { closestWord } from '@reknit/config/closest-word';
import { ALL_DISKS_LOST, DATABASE_KINDS, DRILL_WORDS, DROPPED_TABLE, parseSubject, SHARD_LOST } from '@reknit/drill/subjects';
import { PROTOCOLS, parseEndpoints } from '@reknit/operations/cluster';
import { invalidError, warnings } from '@reknit/operations/common';
import { type Command, CommanderError, Option } from 'commander';
import { rethrow } from './cli-error.js';
import { ReknitCommand } from './command.js';
import { addAlarm } from './commands/declare-alarm.js';
import { addBackup } from './commands/declare-backup.js';
import { addCerts } from './commands/declare-certs.js';
import { addCompletion } from './commands/declare-completion.js';
import { addConfig, addRun } from './commands/declare-components.js';
import { addDashboard } from './commands/declare-dashboard.js';
import { addDesiredState } from './commands/declare-desired-state.js';
import { addHosts } from './commands/declare-hosts.js';
import { addInstances } from './commands/declare-instances.js';
import { addJob } from './commands/declare-job.js';
import { addKeyspace } from './commands/declare-keyspace.js';
import { addLab } from './commands/declare-lab.js';
import { addMachines } from './commands/declare-machines.js';
import { addMember, addProtocol } from './commands/declare-membership.js';
import { addMove } from './commands/declare-move.js';
import { addOperations } from './commands/declare-operations.js';
import { addPages } from './commands/declare-pages.js';
import { addRestore } from './commands/declare-restore.js';
import { addRing } from './commands/declare-ring.js';
import { addTrust } from './commands/declare-trust.js';
import { addUpgrade } from './commands/declare-upgrade.js';
import { addWatch } from './commands/declare-watch.js';
import { EXIT } from './exit-codes.js';
import { duration, durationFrom, ENDPOINTS, notOneOf, oneOf, whole } from './flag-values.js';
import { groupCommands } from './help-groups.js';
import { sanitize } from './output/sanitize.js';
import { spellingHint } from './spelling-hints.js';
import { ownVersion } from './version.js';

const EXIT_CODES = `
Exit codes:
  0  done, or healthy
  1  failed, or not healthy
  2  invalid arguments or configuration
  3  no member or agent answers`;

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

export function createProgram(onExit: (code: number) => void): ReknitCommand {
  const program = new ReknitCommand('reknit', onExit)
    .description('Reknit supervises and repairs programs, and runs a replicated store with the etcd v3 API.')
    .version(ownVersion(), '-V, --version', 'print the version')
    .usage('<command> [options]')
    .showSuggestionAfterError(true)
    .exitOverride()
    // This lets `run` pass the options after its command on to the program.
    .enablePositionalOptions()
    .addHelpText('after', EXIT_CODES);
  program
    .allowExcessArguments(true)
    // The options of a mistyped command must not take the blame.
    .passThroughOptions()
    .argument('[command]')
    .configureHelp({ visibleArguments: () => [], subcommandTerm: (command) => command.name() });
  program.action((command?: string) => {
    if (command === undefined) return program.help();
    return unknownCommand(program, command);
  });
  addUp(program);
  addRun(program);
  addWatch(program);
  addConfig(program);
  addProcesses(program);
  addDesiredState(program);
  addQueries(program);
  addInstances(program);
  addJob(program);
  addHosts(program);
  addRestart(program);
  addOperations(program);
  addMember(program);
  addProtocol(program);
  addKeyspace(program);
  addAlarm(program);
  addUpgrade(program);
  addMachines(program);
  addCerts(program);
  addTrust(program);
  addBackup(program);
  addRestore(program);
  addMove(program);
  addPause(program);
  addPages(program);
  addDashboard(program);
  addBundle(program);
  addDemo(program);
  addDrill(program);
  addSimulate(program);
  addRing(program);
  addLab(program);
  addCompletion(program);
  addHelp(program);
  groupCommands(program);
  configureErrors(program, 'reknit');
  return program;
}

/** Overrides what commands inherit: an error names the help of its own command, and surplus arguments are refused. */
function configureErrors(command: Command, words: string): void {
  command.configureOutput({ outputError: (text, write) => write(sanitize(oneLine(text, words, spellingHint(command, text)))) });
  for (const child of command.commands) {
    child.allowExcessArguments(child.name() === 'node');
    configureErrors(child, `${words} ${child.name()}`);
  }
}

/** Rewrites commander's `error: …` into the form that every error of this command has. */
function oneLine(text: string, words: string, hint: string | undefined): string {
  const line = text
    .trim()
    .replace(/^error: /, '')
    .replaceAll('\n', ' ')
    .replace(/\.$/, '');
  if (hint !== undefined) return `reknit: ${line.replace(/ \(Did you mean .*/, '')}; ${hint}\n`;
  return `reknit: ${line}${line.endsWith('?') || line.endsWith('?)') ? '' : `; see  ${words} --help`}\n`;
}

function addHelp(program: ReknitCommand): void {
  program
    .command('help')
    .summary('Show the help of a command')
    .argument('[command...]', 'for example "member add"')
    .action((words: readonly string[]) => {
      let command: Command = program;
      for (const word of words)
        command = command.commands.find((child) => child.name() === word) ?? unknownCommand(command, word);
      command.help();
    });
}

/** Other words that people type for a command, for example because Compose or pm2 has them. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = { status: ['ps', 'ls', 'list'], recreate: ['replace'] };

function unknownCommand(program: Command, name: string): never {
  const known = program
    .createHelp()
    .visibleCommands(program)
    .map((command) => command.name());
  if (known.length === 0) return program.error(`"${program.name()}" has no command "${name}"`);
  const meant = known.includes('up') ? known.find((each) => SYNONYMS[each]?.includes(name)) : undefined;
  const near = meant ?? closestWord(name, known) ?? known.find((other) => other.startsWith(name));
  const hint = near === undefined ? `there are ${known.join(', ')}` : `did you mean "${near}"?`;
  return program.error(`unknown command "${name}"; ${hint}`);
}

/** The scheme `etcd://` is accepted as a synonym of `http://`. */
const storeList = (text: string): string => parseEndpoints(text.replaceAll('etcd://', ''), '--store').join(',');

function addUp(program: ReknitCommand): void {
  program
    .command('up')
    .summary('Start and supervise a cluster, programs, or both')
    .description(
      'Starts a local cluster, the components of a reknit.yaml, or both, and repairs them when they fail. Node i serves clients on CLIENT-PORT + (i-1) × PORT-STEP, and peers on the next port. The settings are saved in the data directory, so later runs need no flags. Ctrl-C stops everything gracefully. At a terminal, a plain "reknit up" beside a reknit.yaml asks whether to run it.',
    )
    .option('-f, --file <file>', 'read nodes and components from this reknit.yaml; flags override it')
    .nodes()
    .option('--data <dir>', 'the data directory (default: REKNIT_DATA, else "data" of the file, else ".reknit")')
    .ports()
    .option(
      '--dashboard-port <port>',
      'port of the dashboard (default: the first free one from 7470)',
      whole('--dashboard-port', 1, 65_535),
    )
    .option(
      '--store <list>',
      'an etcd that keeps incidents and elects the controller, HOST:PORT,… (default: the cluster itself)',
      storeList,
    )
    .option('--host <name>', 'the name of this machine in the fleet (default: its host name)')
    .option('--moved', 'the data directory is a copy whose original will never run again, so it continues its backups and jobs')
    .option('-d, --detach', 'run in the background, and return once everything has started')
    .option('--verbose', 'with --detach, also print each event and the tables')
    .addOption(new Option('--in-background').hideHelp())
    .option('--json', 'print one JSON object per line')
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
    .summary("Run one member; takes etcd's flags")
    .description("Runs one member in the foreground. Takes etcd's flags: see  reknit node --help")
    .helpOption(false)
    .allowUnknownOption();
  program
    .command('agent')
    .summary('Run the agent that supervises this host')
    .description(
      'Runs the agent that supervises the nodes and components in its configuration. You rarely need this: "reknit up" starts the agent.',
    )
    .requiredOption('--config <file>', 'the agent\'s JSON configuration; "reknit up" writes DIR/agent/config.json')
    .option('--json', 'report readiness or the startup error as a JSON line')
    .examples('agent --config .reknit/agent/config.json')
    .action(() => program.error('agent takes --config FILE, --json and nothing else'));
}

function addQueries(program: ReknitCommand): void {
  program
    .command('status')
    .summary('Show the health of hosts, components and members')
    .description(
      'Shows the condition of every host, component and member, and of the store, the backup and the certificates. Any host reports on the whole fleet. Exit code 0: healthy; 1: not healthy; 3: no member or agent answers.',
    )
    .option('--local', 'check only this host and the store, for scripts that change one host at a time')
    .queries('status')
    .examples('status', 'status --local', 'status --endpoints 127.0.0.1:2379,127.0.0.1:2389 --json')
    .routes()
    .asksAnyHost()
    .runs(async (options) => (await import('./commands/status.js')).status(options));
  program
    .command('incidents')
    .summary('List failures and their repairs')
    .description(
      'Lists incidents, the newest last. They are read from the store or, without a quorum, from the agent or its journal.',
    )
    .option('--last <n>', 'show the last N incidents (default: 20)', whole('--last', 1, 100_000))
    .queries('incidents')
    .examples('incidents', 'incidents --last 3 --json')
    .routes()
    .asksAnyHost()
    .runs(async (options) => (await import('./commands/incidents.js')).incidents(options));
  program
    .command('incident')
    .summary('Show one incident and what to do next')
    .description('Shows what failed, when and why, what was done about it, and the next command to run.')
    .argument('<id>', 'its id, or the beginning of exactly one')
    .option('--evidence', 'also show the evidence for and against each cause, every step, and the verification')
    .queries('incident')
    .examples('incident n2-mfx1', 'incident n2-mfx1 --evidence')
    .routes()
    .asksAnyHost()
    .runs(async (id, options) => (await import('./commands/incidents.js')).incident(id, options));
  program
    .command('why')
    .summary('Explain what is wrong, and why it is or is not being repaired')
    .description(
      'Shows the root cause, its evidence, the next step, and what blocks a repair. A named program is examined anew. Exit code 3: no agent answers, and only its records are shown.',
    )
    .argument('[component]', 'an instance, a member, a component or a condition, such as web-1, n2, web, store or host/b')
    .option('--verbose', 'print the whole story to pass on: all facts, the repairs, the time line and the end of each log')
    .queries('why')
    .examples('why', 'why web --verbose', 'why n2 --json')
    .routes()
    .asksAnyHost()
    .runs(async (component, options) => (await import('./commands/why.js')).why(component, options));
}

function addRestart(program: ReknitCommand): void {
  program
    .command('restart')
    .summary('Restart a component, an instance or a member')
    .description(
      'Stops a member or an instance gracefully, starts it again and verifies it. It also starts one that the agent has stopped retrying. The instances of a component are restarted one at a time, as by "reknit apply", and --json then follows schemas/apply.schema.json. Refused if the cluster would lose its quorum, or if the program could not be started again. Exit code 0: verified; 1: failed or refused; 3: no agent answers.',
    )
    .argument('<target...>', 'for example n2, web-1 or web; several are restarted in turn')
    .option(
      '--force',
      'proceed even if the cluster loses its quorum, data in memory are lost, no other instance serves, or the start is expected to fail',
    )
    .confirmsLoss()
    .option('--no-wait', 'return as soon as the restart has started')
    .option('--verbose', 'print each step')
    .queries('restart')
    .examples('restart n2', 'restart web', 'restart web worker', 'restart n2 --no-wait --json')
    .routes({ byTarget: true, rollsOut: true })
    .runs(async ([target], options) => (await import('./commands/order.js')).order('restart', target, options));
}

/** No maintenance takes longer than this. A longer pause must be renewed. */
const PAUSE_MS_MAX = 7 * 24 * 3_600_000;

function addPause(program: ReknitCommand): void {
  program
    .command('pause')
    .summary('Pause automatic repairs for a time')
    .description(
      'Pauses repairs for the given time. The agent still detects and diagnoses failures, and reports what it would do. Exit code 3: no agent answers.',
    )
    .argument('[target]', 'for example n2, web-1 or web (default: everything)')
    .requiredOption('--for <duration>', 'duration of the pause, for example 90s, 10m or 1h30m', duration('--for', PAUSE_MS_MAX))
    .queries('pauses')
    .examples('pause --for 10m', 'pause n2 --for 1h30m')
    .routes({ fleet: true })
    .runs(async (target, options) => (await import('./commands/restraints.js')).pause(target, options));
  program
    .command('resume')
    .summary('Resume automatic repairs')
    .description(
      'Ends a pause or a maintenance early, for one target or for all. Naming an instance also allows it to move away from a lost host that was paused.',
    )
    .argument('[target]', 'for example n2, web-1 or web (default: every pause)')
    .option('--accept-loss', 'start the instance on another host without the files that it keeps on its lost one')
    .queries('pauses')
    .examples('resume', 'resume n2', 'resume db-1 --accept-loss')
    .routes({ fleet: true })
    .runs(async (target, options) => (await import('./commands/restraints.js')).resume(target, options));
}

function addBundle(program: ReknitCommand): void {
  program
    .command('bundle')
    .summary('Collect logs and status into a support bundle')
    .description(
      'Collects the logs, incidents, journals, versions, configuration, status and metrics of the members and the agent, and information about the machine, into one archive. It works without a quorum or an agent, and lists what it collected and what was unavailable. Stored data, keys, tokens and the values of environment variables are left out.',
    )
    .option('--output <file>', 'the archive to write (default: ./reknit-bundle-DATE-TIME.tar.gz)')
    .option('--data <dir>', 'the data directory (default: that of the last "reknit up")')
    .option('--endpoints <list>', ENDPOINTS)
    .locates()
    .option('--json', 'print the contents as JSON (see schemas/bundle.schema.json)')
    .examples('bundle', 'bundle --data /srv/five --output /tmp/five.tar.gz', 'bundle --host b')
    .routes()
    .runs(async (options) => (await import('./commands/bundle.js')).bundle(options));
}

function addDemo(program: ReknitCommand): void {
  program
    .command('demo')
    .summary('Watch Reknit repair a cluster and a chain of services')
    .description(
      'Act 1 starts three members under load and kills the leader with SIGKILL. It shows how the agent detects, diagnoses, repairs and verifies the failure, and then checks that no write was lost. In act 2 a chain of three services fails at its far end. The agent names the root cause, and its plan waits for your approval; after 10 s, or without a terminal, the demo approves it. Everything keeps running until Ctrl-C.',
    )
    .option('--shards', 'instead: five members with 16 shards; one is lost for good, two are added, one is drained; then it ends')
    .option('--once', 'exit after the summary, with 0 only if each failure was repaired, no write was lost and no read was stale')
    .option('--acts <n>', 'the number of acts; the second needs Linux (default: 2)', whole('--acts', 1, 2))
    .option('--seconds <n>', 'seconds of load before the kill (default: 5)', whole('--seconds', 1, 600))
    .protocol()
    .option('--data <dir>', 'the data directory; an earlier demo in it is deleted (default: ".reknit/demo")')
    .option('--verbose', "print the agent's events and every figure, instead of a line for each step")
    .option('--json', 'print one JSON object per line, the summary last')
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
    .summary('Inject real faults into a test cluster and measure the recovery')
    .description(
      'Starts a test cluster of three nodes under load, and injects faults without telling the agent. Reports each diagnosis, the time to recover and any lost data. With "all", at least a fifth of the rounds inject no fault, to check for false alarms. Exit code 0 only if every fault was diagnosed and handled correctly, no write was lost and no read was stale.',
    )
    .argument(
      '<fault>',
      `${DRILL_WORDS.join(', ')}; separate several with commas. Or ${ALL_DISKS_LOST} alone: it destroys the cluster, restores its backup, and reports the writes and seconds that were lost. Or ${SHARD_LOST} alone: it kills the majority of a shard among five nodes, and recovers it from the survivor. Or postgres or redis alone: it kills, freezes and switches over the primary of a test database, whose programs must be installed, and reports the pause and the lost writes; only a failover of Redis may lose some. Or ${DROPPED_TABLE} alone: it drops a table of a test PostgreSQL, and restores an earlier moment with pgBackRest`,
    )
    .option(
      '--rounds <n>',
      `rounds per fault, in random order (default: 5; 1 for all, ${ALL_DISKS_LOST}, ${SHARD_LOST}, ${DROPPED_TABLE}, postgres and redis)`,
      whole('--rounds', 1, 10_000),
    )
    .option(
      '--seed <n>',
      'random seed for the order and the targets (default: random, and printed)',
      whole('--seed', 0, 2 ** 32 - 1),
    )
    .option(
      '--shards <n>',
      'put the load on a keyspace with this many shards (default: on the keyspace default)',
      whole('--shards', 1, 64),
    )
    .protocol()
    .option('--data <dir>', 'the data directory, which is kept (default: a temporary one, kept only if the drill fails)')
    .option('--json', 'print one JSON object per line, the report last (see schemas/drill.schema.json)')
    .examples(
      'drill crash --rounds 3',
      'drill hang,slow-disk,one-way',
      'drill all --rounds 5 --seed 7',
      'drill all-disks-lost',
      'drill postgres',
    )
    .runs(async (fault, options) => {
      const separate = [ALL_DISKS_LOST, SHARD_LOST, DROPPED_TABLE, ...DATABASE_KINDS];
      if (options.shards !== undefined && separate.includes(fault))
        throw invalidError(`${fault} has a load of its own`, 'leave out --shards');
      if (fault === ALL_DISKS_LOST) return (await import('./drill/all-disks-lost.js')).runAllDisksLost(options);
      if (fault === SHARD_LOST) return (await import('./drill/shard-lost.js')).runShardLost(options);
      const database = ([...DATABASE_KINDS, DROPPED_TABLE] as const).find((kind) => kind === fault);
      if (database !== undefined) return (await import('./drill/database.js')).runDatabaseDrill(database, options);
      const parsed = parseSubject(fault);
      const joined = separate.find((word) => fault.split(',').includes(word));
      if (joined !== undefined) throw invalidError(`${joined} cannot be combined with other faults`, 'run it alone');
      if ('unknown' in parsed) throw notOneOf('the fault', parsed.unknown, [...DRILL_WORDS, ...separate]);
      return (await import('./drill/run-drill.js')).runDrill(parsed.subject, options);
    });
}

function addSimulate(program: ReknitCommand): void {
  program
    .command('simulate')
    .summary('Test simulated clusters under faults, in virtual time')
    .description(
      'Runs real members on simulated machines, networks and disks, injects faults chosen by a seed, and checks what the clients saw. The same seed always gives the same run.',
    )
    .option('--protocol <name>', 'raft, paxos, zab, or all (default: raft)', oneOf('--protocol', [...PROTOCOLS, 'all']))
    .option('--seed <n>', 'the first seed (default: a random one)', whole('--seed', 0, 2 ** 32 - 1))
    .option('--seeds <n>', 'number of seeds to run (default: 1)', whole('--seeds', 1, 1_000_000))
    .option('--workers <n>', 'number of parallel runs (default: one per core if there are many runs)', whole('--workers', 1, 256))
    .option(
      '--for <duration>',
      'virtual time per seed (default: 15s); in longer runs, clients pause longer between operations',
      durationFrom('--for', 100, 30 * 86_400_000),
    )
    .option('--within <duration>', 'start no new seed after this much real time', duration('--within', 7 * 86_400_000))
    .option('--faults <list>', 'inject exactly these kinds of fault, separated by commas, or none (default: chosen by the seed)')
    .option('--without <list>', 'skip the fault events with these numbers')
    .option(
      '--workloads <list>',
      'workloads besides reads and writes: watches, leases, locks, compactions, lists, transactions, or none (default: chosen by the seed)',
    )
    .option('--members <n>', 'members of each cluster (default: 3)', whole('--members', 1, 9))
    .option('--shards <n>', 'use sharded keyspaces whose replicas move; the default is then 5 members', whole('--shards', 1, 16))
    .option('--clients <n>', 'number of clients that read and write (default: 16)', whole('--clients', 1, 1000))
    .option('--keys <n>', 'number of keys that they use (default: 12)', whole('--keys', 1, 100_000))
    .option(
      '--think-time <ms>',
      'mean pause of a client between operations (default: chosen by the seed)',
      whole('--think-time', 0, 3_600_000),
    )
    .option('--shrink', 'minimise the first failing run: fewer faults, fewer clients, less time')
    .option('--trace <file>', 'write every event to this file, one per line; with --shrink, those of the minimised run')
    .option('--html <file>', 'write an HTML view of the first failing run, else of the first run')
    .option('--json', 'print one JSON object per run (see schemas/simulate.schema.json)')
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
