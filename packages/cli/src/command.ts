// The commands of the tree: commander's, with the parts that they share.

import {
  checkingDefaultChoice,
  componentsCalled,
  databasesMeant,
  directoryOfFile,
  LAYOUT_DEFAULTS,
  NoDeployment,
  PROTOCOLS,
  UnknownComponent,
  warnOfLacks,
} from '@reknit/operations/cluster';
import { findFleetFolder, findFolderToQuery } from '@reknit/operations/fleet-folder';
import { Command, Option, type ParseOptionsResult } from 'commander';
import { ENDPOINTS, oneOf, whole } from './flag-values.js';
import type { OutputName } from './schemas/outputs.js';

interface Routing {
  /** Its first argument names something, and it goes to the hosts that have that. */
  readonly byTarget?: boolean;
  /** It takes `--fleet`. */
  readonly fleet?: boolean;
  /** The controller carries it out on all its hosts together, unless its target is less than a component. */
  readonly rollsOut?: boolean;
}

const CHANGE_EXIT_CODES = `
Exit codes:
  0  applied and verified, nothing to do, a dry run, or --cancel has succeeded
  1  an instance has failed, a host was left out, or the change was refused, cancelled or replaced
  2  the command line or the file is wrong, or the change cannot be made in place
  3  no agent answers`;

/** Every other command counts as one that changes or saves something. */
const READING: ReadonlySet<string> = new Set([
  ...['status', 'logs', 'why', 'incidents', 'incident', 'history'],
  ...['check', 'ports', 'dashboard', 'list', 'describe', 'runs'],
]);

export class ReknitCommand extends Command {
  readonly #onExit: (code: number) => void;
  /** The options that `locates` has added. */
  readonly #locators: Set<'data' | 'file'> = new Set();
  #routing: Routing | undefined;
  /** The flags that only a database takes, and those that it does not take. */
  #databaseFlags: Readonly<Record<'own' | 'others', readonly string[]>> | undefined;
  #asksAnyHost = false;
  #ownArguments: number | undefined;

  constructor(name: string | undefined, onExit: (code: number) => void) {
    super(name);
    this.#onExit = onExit;
  }

  override createCommand(name?: string): ReknitCommand {
    return new ReknitCommand(name, this.#onExit);
  }

  /** The word after so many arguments begins another program's command line, as if `--` stood before it. */
  endsOptionsAfter(ownArguments: number): this {
    this.#ownArguments = ownArguments;
    return this;
  }

  override parseOptions(words: string[]): ParseOptionsResult {
    if (this.#ownArguments === undefined) return super.parseOptions(words);
    const places = [...words.keys()].filter((at) => !words[at]!.startsWith('-') && !this.#takesValue(words[at - 1]));
    const at = places[this.#ownArguments];
    return super.parseOptions(at === undefined || words.slice(0, at).includes('--') ? words : words.toSpliced(at, 0, '--'));
  }

  #takesValue(flag: string | undefined): boolean {
    return flag !== undefined && this.options.some(({ required, short, long }) => required && [short, long].includes(flag));
  }

  /** Sets an action that returns the exit code. */
  runs(action: (...words: Parameters<Parameters<Command['action']>[0]>) => Promise<number>): this {
    return this.action(async () => {
      const takesNames = this.#routing?.byTarget === true && this.registeredArguments[0]?.variadic === true;
      const runFor = async (names: readonly string[]): Promise<number> => {
        const withFlags = (flags: object) => action(...(takesNames ? [names] : this.processedArgs), flags, this);
        // Several names come together only if this host has them all.
        const routed = takesNames && names.length > 1 ? undefined : await this.#runOnHosts(withFlags, names[0]);
        return routed ?? (await withFlags(this.opts()));
      };
      const runHere = async (): Promise<number> => {
        await this.#translateNames();
        if (this.parent?.parent === null && ['status', 'why', 'logs'].includes(this.name()))
          await warnOfLacks(this.opts().endpoints);
        const names = [...new Set(this.args)];
        if (!takesNames || names.length < 2) return await runFor(names);
        return await (await import('./commands/several-names.js')).runForEach(this, names, runFor);
      };
      const run = async (): Promise<number> => {
        await this.#chooseDatabase();
        return (await this.#runOverSsh()) ?? this.#inNamedDirectory(runHere);
      };
      const reads = READING.has(this.name()) || this.opts().dryRun === true || (this.name() === 'mode' && this.args.length === 0);
      const change = this.name() === 'down' ? 'stops-all' : 'changes';
      try {
        this.#onExit(await checkingDefaultChoice(reads ? 'reads' : change, run));
      } catch (error) {
        if (error instanceof NoDeployment) throw (await import('./fleet-advice.js')).withFleetAdvice(error, this);
        throw error instanceof UnknownComponent ? await (await import('@reknit/operations/fleet')).withItsHosts(error) : error;
      }
    });
  }

  /** Adds `--data` and `--file`, unless the command has its own. Both act as REKNIT_DATA does. Call it after the command's own options. */
  locates(): this {
    const has = (flag: string): boolean => this.options.some(({ short, long }) => short === flag || long === flag);
    const options = {
      data: new Option(
        '--data <dir>',
        'the data directory (default: REKNIT_DATA, else that of this folder or of the last "reknit up")',
      ),
      file: new Option(`${has('-f') ? '' : '-f, '}--file <file>`, 'use the data directory that this reknit.yaml names'),
    };
    for (const name of ['data', 'file'] as const) {
      if (has(`--${name}`)) continue;
      this.#locators.add(name);
      this.addOption(options[name].conflicts('endpoints'));
    }
    return this;
  }

  /** Lets the command run on other hosts of a fleet. Its action then gets the flag `remote`. */
  routes(routing: Routing = {}, fleetHelp = 'run on every host in turn, and stop at the first failure'): this {
    this.#routing = routing;
    const usual = routing.byTarget === true ? 'the hosts that run the target' : 'this host';
    this.addOption(
      new Option('--host <name>', `run the command on this host of the fleet (default: ${usual})`).conflicts('endpoints'),
    );
    return routing.fleet === true ? this.option('--fleet', fleetHelp) : this;
  }

  /** Adds the options of a command that makes a revision. With `--fleet` that is one for all hosts. */
  rollsOut(dataHelp: string, examples: readonly string[]): this {
    this.option('--dry-run', 'show the difference, and change nothing').option('--data <dir>', dataHelp).locates().json('apply');
    this.examples(...examples).addHelpText('after', CHANGE_EXIT_CODES);
    return this.routes({ fleet: true, rollsOut: true }, 'change all hosts in one rollout; a failure rolls all of them back');
  }

  /** Adds `--confirm`, for a command that may change the primary of a database. */
  confirmsLoss(help = 'let these databases lose what does not replicate, such as unlogged tables'): this {
    return this.option('--confirm <names>', `${help}; separate them with commas`, (text) => text.split(','));
  }

  /** Lets the command run from the operator's machine, over ssh. */
  asksAnyHost(): this {
    this.#asksAnyHost = true;
    const help = 'where you ran "reknit init": use that fleet, over ssh (the default if nothing was started on this machine)';
    return this.addOption(new Option('--fleet', help).conflicts('endpoints'));
  }

  /**
   * Adds `--component`, with which the command is about a database, and goes to one of its hosts. Call it after the other options.
   * @param flags those of the command that need `--component`, and those that work either way
   */
  takesDatabase(schema: OutputName, { own, shared }: Readonly<Record<'own' | 'shared', readonly string[]>>): this {
    const allowed = [...own, ...shared, 'data', 'file', 'json'];
    const others = this.options.map((option) => option.attributeName()).filter((name) => !allowed.includes(name));
    const help = `a database of the running fleet instead of the store (default: the only one with a backup, if the store has none; JSON: schemas/${schema}.schema.json)`;
    this.#databaseFlags = { own, others };
    return this.addOption(new Option('--component <name>', help).conflicts(others));
  }

  /** Sets `--component` if the command cannot mean the store, and only one database fits. */
  async #chooseDatabase(): Promise<void> {
    if (this.#databaseFlags === undefined || this.#database !== undefined) return;
    const { file, data, from, ...flags } = this.opts();
    const { own, others } = this.#databaseFlags;
    const stray = own.find((name) => flags[name] !== undefined);
    const namesStore =
      this.args.length > 0 || others.some((name) => flags[name] !== undefined) || (from !== undefined && stray === undefined);
    const meant = namesStore ? [] : await databasesMeant({ file, data, isForDatabase: stray !== undefined });
    if (meant.length === 1) return void this.setOptionValue('component', meant[0]);
    const cure = meant.length === 0 ? '--component' : meant.map((name) => `--component ${name}`).join(' or ');
    if (stray !== undefined)
      this.error(`${this.options.find((each) => each.attributeName() === stray)?.long} is for a database: add ${cure}`);
    if (meant.length > 1) this.error(`several databases have a backup: add ${cure}`);
  }

  async #translateNames(): Promise<void> {
    const named = this.registeredArguments.findIndex((each) => ['component', 'target'].includes(each.name()));
    const at = named < 0 && this.#routing?.byTarget === true ? 0 : named;
    if (this.args[at] === undefined || !this.#locators.has('data')) return;
    const { variadic } = this.registeredArguments[at]!;
    const names = await componentsCalled(this.opts().endpoints, this.args.slice(at, variadic ? undefined : at + 1));
    if (names.every((name, index) => name === this.args[at + index])) return;
    this.args = this.args.toSpliced(at, names.length, ...names);
    this.processedArgs[at] = variadic ? names : names[0];
  }

  get #database(): string | undefined {
    return this.#databaseFlags && this.getOptionValue('component');
  }

  async #runOverSsh(): Promise<number | undefined> {
    const flags = this.opts();
    if (flags.fleet !== true && !this.#asksAnyHost) return undefined;
    const dir = await (this.#asksAnyHost ? findFolderToQuery(flags) : findFleetFolder(this.name(), flags));
    if (dir === undefined) return undefined;
    return await (await import('./commands/over-ssh.js')).runOverSsh(dir, this, this.#asksAnyHost ? 'query' : 'change');
  }

  async #runOnHosts(action: (flags: object) => Promise<number>, name: string | undefined): Promise<number | undefined> {
    const [flags, database] = [this.opts(), this.#database];
    const routing = database === undefined ? this.#routing : {};
    const target = routing?.byTarget === true && flags.endpoints === undefined ? name : undefined;
    // A command that has declared `--fleet` by itself also carries it out.
    const fleet = routing?.fleet === true || (this.name() === 'logs' && target === undefined) ? flags.fleet : undefined;
    if (routing === undefined || (flags.host ?? fleet ?? target ?? database) === undefined) return undefined;
    const isNearest = database === undefined && !this.#locators.has('data');
    const { runOnHosts } = await import('./commands/on-hosts.js');
    const command = (this.parent!.parent === null ? this : this.parent!).name();
    return await runOnHosts({
      command,
      action,
      target,
      database,
      isNearest,
      rollsOut: routing.rollsOut,
      flags: { ...flags, fleet },
    });
  }

  async #inNamedDirectory(action: () => Promise<number>): Promise<number> {
    const given = (name: 'data' | 'file'): string | undefined =>
      this.#locators.has(name) || this.#database !== undefined ? this.getOptionValue(name) : undefined;
    const file = given('file');
    const named = given('data') ?? (file === undefined ? undefined : await directoryOfFile(file));
    if (named === undefined) return await action();
    const before = process.env.REKNIT_DATA;
    process.env.REKNIT_DATA = named;
    try {
      return await action();
    } finally {
      if (before === undefined) delete process.env.REKNIT_DATA;
      else process.env.REKNIT_DATA = before;
    }
  }

  json(schema: OutputName): this {
    return this.option('--json', `print JSON (see schemas/${schema}.schema.json)`);
  }

  /** Adds the options of a command that queries a cluster. */
  queries(schema: OutputName): this {
    return this.option('--endpoints <list>', ENDPOINTS).locates().json(schema);
  }

  /** @param lines are typed after `reknit` */
  examples(...lines: readonly string[]): this {
    const typed = lines.map((line) => `\n  $ reknit ${line}`).join('');
    return this.addHelpText('after', `\n${lines.length === 1 ? 'Example' : 'Examples'}:${typed}`);
  }

  /** Adds the options for the ports of a local cluster. */
  ports(): this {
    const { clientPort, portStep } = LAYOUT_DEFAULTS;
    this.option(
      '--client-port <port>',
      `client port of the first node (default: ${clientPort})`,
      whole('--client-port', 1, 65_534),
    );
    return this.option(
      '--port-step <n>',
      `distance between the ports of two nodes (default: ${portStep})`,
      whole('--port-step', 2, 10_000),
    );
  }

  nodes(): this {
    return this.option('--nodes <n>', `number of nodes (default: ${LAYOUT_DEFAULTS.nodes})`, whole('--nodes', 1, 15)).protocol();
  }

  protocol(): this {
    const help = `the consensus protocol (default: "${LAYOUT_DEFAULTS.protocol}")`;
    return this.option('--protocol <name>', help, oneOf('--protocol', PROTOCOLS));
  }
}
