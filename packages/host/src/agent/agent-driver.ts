// Combines the store's nodes and the declared components behind one driver, and adds how the agents of other machines see
// them.

import { join } from 'node:path';
import { messageOf } from '@reknit/base';
import { Detectors } from '@reknit/diagnosis';
import type { Inquiries } from '@reknit/diagnosis/causes';
import type { Engine } from '@reknit/engine';
import { asRunnable, combineDrivers, type ProcessComponent } from '@reknit/kinds';
import { createNodeDriver } from '@reknit/members';
import { type Driver, type FencingWatchdog, subjectOfRuns } from '@reknit/model';
import { type ComponentDriver, componentDriverOf, createProcessPlatform, ownerMark, ProcessDriver } from '@reknit/programs';
import { LOAN_FILE } from '@reknit/programs/containers';
import { OwnedDriver } from '@reknit/services';
import { lastResortOf } from '@reknit/store';
import type { AgentConfig } from './agent-config.js';
import { AgentError } from './agent-error.js';
import { componentsDirectory } from './agent-files.js';
import { secureNetwork } from './agent-tls.js';
import type { CommandTarget } from './commands/session.js';
import type { KnownNames } from './desired/instance-names.js';
import { leavingSubjects } from './desired/rollout.js';
import type { FencingWatchdogOptions } from './fencing-watchdog.js';
import { Gossip, type GossipOptions } from './gossip/gossip.js';
import type { Owned } from './gossip/gossip-message.js';
import type { AgentPlatform } from './platform.js';
import { AS_INQUIRY, inquiriesOver, testify } from './remote/inquiries.js';
import { addressesIn, type Peers, peerOver } from './remote/run-on-host.js';
import { type CommandServer, commandServer } from './remote/serve-commands.js';
import { RosterKeeper } from './roster/roster-keeper.js';
import { hidingRuns } from './schedules.js';

export interface AgentDriver extends Peers {
  readonly driver: Driver;
  /** The part of `driver` that runs components. */
  readonly processDriver: () => ComponentDriver;
  /** The part of that which runs units and containers. */
  readonly ownedDriver: () => OwnedDriver;
  /** This is undefined until there is a component. */
  readonly examiner: () => ComponentDriver['examiner'];
  /** The sharded keyspaces that this host's members know. */
  readonly keyspaces: () => readonly string[];
  /** This is undefined if the agent is the only one. */
  readonly gossip: Gossip | undefined;
  readonly inquiries: Inquiries | undefined;
  /** This is undefined without `fleet.remoteCommands`. */
  readonly roster: RosterKeeper | undefined;
  /** Reaches another agent for the few questions that need no `fleet.remoteCommands`. @throws AgentError */
  readonly inquirerOf: Peers['peerOf'];
  /** Takes up the hosts and the members that the configuration names now. */
  changeHosts(): void;
  /** Ends the singletons if this agent is unable to. */
  readonly fencingWatchdog: FencingWatchdog;
  /** Likewise for the run of one scheduled job. */
  readonly watchdogOf: (job: string) => FencingWatchdog;
  /** Calls `exit` once no other host waits for the outcome of its `down`. */
  readonly afterDown: CommandServer['afterDown'];
  /** Stops watching the components. They keep running. */
  /** Resolves once nothing is left to undo. */
  end(): Promise<void>;
}

interface ComponentDrivers {
  readonly programs: ProcessDriver;
  readonly owned: OwnedDriver;
  readonly both: ComponentDriver;
  readonly detectors: Detectors;
}

type DriverPlatform = Omit<AgentPlatform, 'openDatabases' | 'launchBackup' | 'channelOf'>;

/**
 * @param engine it is undefined until it has been created
 * @throws AgentError if the gossip address cannot be bound
 */
export async function createAgentDriver(
  { config, components }: { readonly config: AgentConfig; readonly components: readonly ProcessComponent[] },
  {
    runtime,
    hostName,
    configFile,
    secret,
    tls,
    instruments,
    askAsWitness,
    nodes: platform,
    processes,
    inherit,
    createFencingWatchdog,
  }: DriverPlatform,
  engine: () => Engine | undefined,
  target: CommandTarget,
  names: (host: string) => KnownNames,
): Promise<AgentDriver> {
  const { nodes, dataDir } = config;
  const host = config.gossip?.host ?? hostName;
  const otherClocks = (): Gossip['clocks'] => gossip?.clocks ?? [];
  const lastResort = lastResortOf(secret);
  const nodeDrivers =
    nodes.length === 0
      ? []
      : [createNodeDriver({ runtime, nodes, secret, otherUrls: otherUrlsOf(config), lastResort, otherClocks, platform })];
  const directory = componentsDirectory(dataDir);
  const drivers: Driver[] = [...nodeDrivers];
  let opened: ComponentDrivers | undefined;
  const fenced: FencingWatchdogOptions = {
    runtime,
    directory,
    markOf: (subject) => ownerMark(subject, directory),
    leaderOf: (subject) => opened?.programs.leaderOf(subject),
    containersOf: (subject) => opened?.programs.containers?.fenced(subject) ?? [],
  };
  const fencingWatchdog = createFencingWatchdog(fenced);
  // The drivers are created with the first component, so that no timer runs without one.
  const open = (): ComponentDrivers => {
    if (opened !== undefined) return opened;
    const detectors = new Detectors({ runtime, instruments });
    const options = { runtime, components: components.map(asRunnable), surplus, directory, instruments, detectors };
    const programs = new ProcessDriver({ ...options, platform: processes ?? createProcessPlatform(runtime.processes, inherit) });
    const owned = new OwnedDriver(programs.instances);
    opened = { detectors, programs, owned, both: hidingRuns(componentDriverOf(programs, owned)) };
    drivers.push(opened.both);
    programs.containers?.listen({
      onChange: () => fencingWatchdog.refresh?.(),
      onNotice: (notice) => engine()?.notify(notice),
    });
    return opened;
  };
  const surplus = leavingSubjects(config.rollout);
  // The driver also gives back the restart policies that a killed agent has lent.
  if (components.length + surplus.length > 0 || runtime.disk.exists(join(directory, LOAN_FILE))) open();
  const own = combineDrivers(() => drivers);
  const commands = commandServer({
    ...target,
    runtime,
    secret,
    dataDir,
    // The agent is `reknit agent`, so its script is the command's.
    script: process.argv[1] ?? '',
    names: () => Promise.resolve(names(host)),
    testify: (question) =>
      Object(question).kind === 'declared-passwords'
        ? target.dispatch(question, 'peer')
        : testify(engine(), question, config.gossip?.remoteCommands === true ? 'full' : 'codes'),
    takesNoCommands: config.gossip?.remoteCommands !== true,
  });
  const roster =
    config.gossip?.remoteCommands === true && configFile !== undefined
      ? new RosterKeeper(config, configFile, runtime)
      : undefined;
  const network = tls === undefined ? runtime.network : secureNetwork(tls, runtime.log);
  const gossip = createGossip(config, {
    roster,
    onCommand: commands.accept,
    runtime: { ...runtime, network },
    instruments: { ...instruments, ask: askAsWitness ?? instruments.ask },
    secret,
    host,
    // Another agent speaks for a subject that runs elsewhere.
    owns: () => ownedBy(own, config).filter(({ subject }) => engine()?.runsHere(subject)),
    report: () => engine()?.hostReport(),
  });
  await startGossip(gossip, config);
  const addressOf = (name: string): string => {
    const address = addressesIn(config).get(name);
    if (address === undefined) throw new AgentError('not-running', 'it is not in the fleet');
    return address;
  };
  return {
    driver: gossip === undefined ? own : combineDrivers([own], gossip),
    processDriver: () => open().both,
    ownedDriver: () => open().owned,
    examiner: () => opened?.both.examiner,
    keyspaces: () => nodeDrivers[0]?.keyspaces() ?? [],
    gossip,
    roster,
    inquiries: gossip && inquiriesOver({ ...runtime, network, secret }, gossip),
    changeHosts: () => {
      gossip?.changeHosts(config.gossip!);
      nodeDrivers[0]?.changeMembers(config.nodes, otherUrlsOf(config));
    },
    peerOf: (name) => peerOver({ ...runtime, network, secret }, addressOf(name)),
    inquirerOf: (name) => peerOver({ ...runtime, network, secret, ...AS_INQUIRY }, addressOf(name)),
    afterDown: commands.afterDown,
    fencingWatchdog,
    watchdogOf: (job) => createFencingWatchdog({ ...fenced, name: `${subjectOfRuns(job)}.leash` }),
    end: async () => {
      gossip?.stop();
      opened?.both.end();
      opened?.detectors.end();
      await opened?.owned.whenEnded();
    },
  };
}

/** Returns the client URLs of the members that other agents supervise. */
export const otherUrlsOf = ({ nodes, clientEndpoints }: AgentConfig): readonly string[] =>
  clientEndpoints.filter((url) => !nodes.some(({ clientUrl }) => clientUrl === url));

type GossipContext = Pick<
  GossipOptions,
  'runtime' | 'instruments' | 'secret' | 'host' | 'owns' | 'report' | 'onCommand' | 'roster'
>;

function createGossip({ gossip, observer }: AgentConfig, context: GossipContext): Gossip | undefined {
  if (gossip === undefined) return undefined;
  const { listen, listenHost, seeds, names } = gossip;
  return new Gossip({ ...context, name: observer ?? `agent of ${context.host}`, address: listen, listenHost, seeds, names });
}

async function startGossip(gossip: Gossip | undefined, config: AgentConfig): Promise<void> {
  try {
    await gossip?.start();
  } catch (cause) {
    const reason = messageOf(cause);
    const why = reason.includes('EADDRNOTAVAIL')
      ? 'this machine does not have that address; correct it under  fleet.hosts  on every host'
      : reason;
    throw new AgentError('bad-config', `cannot listen for other agents on ${config.gossip?.listen}: ${why}`, { cause });
  }
}

/** Lists the subjects that can be probed over the network, each with its probe. */
function ownedBy(driver: Driver, { nodes }: AgentConfig): readonly Owned[] {
  const members = new Set(nodes.map(({ name }) => name));
  return driver.subjects.flatMap((subject): readonly Owned[] => {
    const endpoint = driver.endpoint(subject);
    if (members.has(subject)) return [{ subject, probe: { kind: 'http', url: `${endpoint}/reknit/vitals` } }];
    if (!endpoint.startsWith('http://')) return [];
    return [{ subject, probe: { kind: 'tcp', address: new URL(endpoint).host } }];
  });
}
