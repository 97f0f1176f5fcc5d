// Carries out the steps that are commands, as an operator would, and keeps reknit.yaml equal to what should run.
import { OperationError } from '@reknit/operations/common';
import {
  type Command,
  type CommandStep,
  type Component,
  type Edition,
  FIRST_EDITION,
  type Host,
  INSTANCES,
  type MadeStep,
  type Status,
  type World,
} from './world.js';

/** By then the first instance of the broken version runs. */
const CANCEL_AFTER_MS = 5000;
/** The operator stops watching a command after this time. */
const PATIENCE_MS = 150_000;
/** A restart goes on without its terminal, and a second one is refused until it has ended. */
const RESTART_ENDS_MS = 90_000;
const LOOK_EVERY_MS = 500;

/** What the operator knows without asking Reknit. */
export interface Knowledge {
  readonly hosts: readonly Host[];
  /** Whether a command can be typed there. */
  isReachable(host: Host): boolean;
  homeOf(instance: string): Host;
}

/** Types a command on a host, or on any if it is for the fleet. One that is away, or goes away meanwhile, counts as a success. */
type Terminal = (host: Host, command: Command) => Promise<boolean>;
type OpenIncident = NonNullable<Status['openIncidents']>[number] & { readonly host: Host };

export class Operator {
  readonly #world: World;
  readonly #knowledge: Knowledge;
  #edition: Edition = FIRST_EDITION;
  #orders = 0;
  /** The hosts of the commands that still run, although the operator has stopped watching them. */
  readonly #late: Map<Promise<unknown>, Host> = new Map();

  constructor(world: World, knowledge: Knowledge) {
    this.#world = world;
    this.#knowledge = knowledge;
  }

  /** Several steps may be under way at once. */
  async carryOut(step: CommandStep): Promise<Pick<MadeStep, 'succeeded' | 'unfinished'>> {
    const unfinished: Host[] = [];
    // Typing takes time. Otherwise a rollout that this step replaces would seem to have ended before it.
    await this.#world.wait(1);
    const succeeded = await this.#type(step, async (host, command) => {
      if (command.fleet === true) return await this.#orderOnce(command, unfinished);
      const outcome = await this.unlessAway(host, () => this.#world.command(host, command));
      if (outcome === 'away') unfinished.push(host);
      return outcome === 'away' || outcome === true;
    });
    return { succeeded, unfinished };
  }

  /** Each order for the fleet is typed on another host than the last. If that host goes away, it is repeated on the next. */
  async #orderOnce(command: Command, unfinished: Host[]): Promise<boolean> {
    const { hosts, isReachable } = this.#knowledge;
    const first = this.#orders++ % hosts.length;
    let outcome: boolean | 'away' | 'late' = 'away';
    let next = command;
    for (const host of [...hosts.slice(first), ...hosts.slice(0, first)]) {
      if (outcome !== 'away' || !isReachable(host)) continue;
      outcome = await this.unlessAway(host, () => this.#world.command(host, next));
      if (outcome === 'away' && next.name === 'restart') await this.#world.wait(RESTART_ENDS_MS);
      // A second rollback would undo the first.
      if (next.name === 'rollback') next = { name: 'apply', fleet: true };
    }
    unfinished.push(...hosts.filter((host) => !isReachable(host)));
    return outcome === true;
  }

  /** A process on a host that is lost never ends. */
  async unlessAway<Result>(host: Host, work: () => Promise<Result>): Promise<Result | 'away' | 'late'> {
    const { isReachable } = this.#knowledge;
    if (!isReachable(host)) return 'away';
    const ending = work().then(
      (result) => ({ result }),
      (error: unknown) => (isLoss(error) && !isReachable(host) ? undefined : Promise.reject(error)),
    );
    for (const deadline = this.#world.now() + PATIENCE_MS; this.#world.now() < deadline;) {
      const ended = await Promise.race([ending, this.#world.wait(LOOK_EVERY_MS)]);
      if (!isReachable(host)) return 'away';
      if (ended) return ended.result;
    }
    this.#late.set(ending, host);
    const forget = (): boolean => this.#late.delete(ending);
    void ending.then(forget, forget);
    return 'late';
  }

  /** Such a command may be the reason why the next one is refused. */
  get hasLateCommand(): boolean {
    return [...this.#late.values()].some((host) => this.#knowledge.isReachable(host));
  }

  /** The open incidents of a component and its instances, with the host that has each. */
  async incidentsOf(component: Component): Promise<OpenIncident[]> {
    const ofHosts = this.#knowledge.hosts.map(async (host) => {
      const status = await this.unlessAway(host, () => this.#world.status(host));
      return typeof status === 'string' ? [] : (status.openIncidents ?? []).map((incident) => ({ ...incident, host }));
    });
    return (await Promise.all(ofHosts)).flat().filter(({ subject }) => subject.split('-')[0] === component);
  }

  #type(step: CommandStep, terminal: Terminal): Promise<boolean> {
    const { hosts, homeOf, isReachable } = this.#knowledge;
    const everywhere = (command: Command): Promise<boolean> => inTurn(hosts, (host) => terminal(host, command));
    const once = (command: Command): Promise<boolean> => terminal('a', { ...command, fleet: hosts.length > 1 });
    const rollOut = 'way' in step ? everywhere : once;
    switch (step.kind) {
      case 'drain':
      case 'undrain':
        return once({ name: step.kind, host: step.host });
      case 'rebalance':
        return once({ name: step.kind });
      case 'stop':
      case 'start':
        return everywhere({ name: step.kind, component: step.component });
      case 'restart':
        return rollOut({ name: step.kind, component: step.component });
      case 'scale-to-zero':
        return rollOut({ name: 'scale', component: step.component, instances: 0 });
      case 'scale-back':
        return rollOut({ name: 'scale', component: step.component, instances: INSTANCES[step.component] });
      case 'mode':
        return everywhere({ name: 'mode', component: step.component, mode: step.mode });
      case 'apply':
      case 'rollback':
        this.#edit({ [step.component]: step.version });
        return rollOut({ name: step.kind });
      case 'change-store':
        this.#edit({ hasStoreAlias: !this.#edition.hasStoreAlias });
        return everywhere({ name: 'apply' });
      case 'apply-broken':
      case 'cancel':
        return this.#applyBroken(step, once);
      case 'restart-instance':
      case 'reload':
      case 'recreate':
        return terminal(homeOf(step.instance), { name: 'order', order: ORDERS[step.kind], subject: step.instance });
      case 'restart-member':
      case 'repair-member':
        return terminal(step.host, { name: 'order', order: ORDERS[step.kind], subject: hosts.length > 1 ? step.host : 'n1' });
      case 'switchover':
        return terminal(hosts.findLast(isReachable) ?? 'a', { name: 'switchover', component: step.component });
      case 'approve':
      case 'reject':
      case 'acknowledge':
        return this.#decide(step.kind, step.component, terminal);
    }
  }

  #edit(change: Partial<Edition>): void {
    this.#edition = { ...this.#edition, ...change };
    this.#world.writeFile(this.#edition);
  }

  /** One decision may make the other plans void, so only that of the component itself or else the first is decided. */
  async #decide(name: 'approve' | 'reject' | 'acknowledge', component: Component, terminal: Terminal): Promise<boolean> {
    const waiting = (await this.incidentsOf(component)).filter(({ phase }) => phase === 'awaiting-approval');
    const incident = waiting.find(({ subject }) => subject === component) ?? waiting[0];
    return incident !== undefined && (await terminal(incident.host, { name, incident: incident.id }));
  }

  /** The version is accepted if no instance runs, and the operator then rolls it back. */
  async #applyBroken(
    { kind, component, how }: Extract<CommandStep, { how: string }>,
    type: (command: Command) => Promise<boolean>,
  ): Promise<boolean> {
    this.#world.writeFile({ ...this.#edition, [component]: how });
    const applying = type({ name: 'apply' });
    if (kind === 'cancel' && (await Promise.race([applying, this.#world.wait(CANCEL_AFTER_MS)])) === undefined)
      await type({ name: 'cancel' });
    const isAccepted = await applying;
    this.#world.writeFile(this.#edition);
    if (isAccepted) await type({ name: 'rollback' });
    return isAccepted;
  }
}

/** Any other error is a fault of the command, also if its host is lost at that moment. */
const isLoss = (error: unknown): boolean => error instanceof OperationError && error.code === 'unreachable';

const ORDERS = {
  'restart-instance': 'restart',
  'restart-member': 'restart',
  'repair-member': 'repair',
  reload: 'reload',
  recreate: 'replace',
} as const;

async function inTurn(hosts: readonly Host[], type: (host: Host) => Promise<boolean>): Promise<boolean> {
  let hasSucceeded = true;
  for (const host of hosts) hasSucceeded = (await type(host)) && hasSucceeded;
  return hasSucceeded;
}
