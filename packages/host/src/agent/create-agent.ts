// The agent of one machine: drivers, gossip, engine, rollouts, backup, pages and the control socket. Its subjects outlive it: when it
// exits, by a signal or by force, they keep running and the next agent adopts them. Only `stop-all` stops them.

import { newestLevel, speaks } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { subjectsOf } from '@reknit/config';
import { createAgentCore, ENGINE_DEFAULTS, type Engine } from '@reknit/engine';
import type { DeclarationReport } from '@reknit/health';
import { createEtcdStoreClient, createExistingEtcdClient, createShardedStore, type ExistingEtcd } from '@reknit/members';
import { Journal, NO_STORE, RunBook, subjectOfRuns } from '@reknit/model';
import type { ComponentDriver } from '@reknit/programs';
import { componentsInEffect, type Restarts } from '@reknit/rollout';
import type { AgentConfig } from './agent-config.js';
import { createAgentDriver, otherUrlsOf } from './agent-driver.js';
import { AgentError } from './agent-error.js';
import { componentsDirectory, controlAddress, journalDirectory, runsDirectory, writeAgentFile } from './agent-files.js';
import { clientFiles } from './agent-tls.js';
import { BackupDuty } from './backup/duty.js';
import { AgentChannels } from './channels/agent-channels.js';
import { testPages } from './channels/test-pages.js';
import { quotingOnlyIfSafe } from './channels/unknown-secrets.js';
import { findPageProblems } from './channels/values.js';
import { createDispatch, deferredDispatch } from './commands/dispatch.js';
import type { Dispatch } from './commands/entry.js';
import type { AgentStatus } from './commands/results.js';
import { startControlServer } from './control-server.js';
import { comparisonRecords } from './desired/comparisons.js';
import { afterFallBack, FallBacks } from './desired/fall-backs.js';
import { FleetRollouts } from './desired/fleet-rollouts.js';
import { restartsFileOf } from './desired/history.js';
import { knownNames } from './desired/instance-names.js';
import { versionOfJob } from './desired/job-versions.js';
import { findObstacle, obstaclesOf } from './desired/obstacles.js';
import { COMPONENT_RULES, type Declaration } from './desired/rollout.js';
import { Specification } from './desired/specification.js';
import { EventLog } from './event-log.js';
import { withVotes } from './gossip/describe-votes.js';
import type { Gossip } from './gossip/gossip.js';
import { healthOptionsOf } from './health-evidence.js';
import { openMachineChecks } from './machine-checks.js';
import { moveOptionsOf } from './moves.js';
import { fieldsOf, levelOf } from './observe/event-line.js';
import { delayingOrderlyExits } from './orderly-exits.js';
import { OwnPasswords } from './passwords/own-passwords.js';
import { Passwords } from './passwords/passwords.js';
import type { AgentPlatform } from './platform.js';
import { openReplication } from './replication.js';
import { ownRemoval } from './roster/roster-keeper.js';
import { scheduledAmong, schedulesDirectory, whyNotScheduled } from './schedules.js';
import { stopHost } from './stop-host.js';
import { markStopping, pendingStop } from './stop-mark.js';
import { upstreamsOptionsOf } from './upstreams.js';
import { FoundComponents } from './watch/found-components.js';
import { describeWatch } from './watch/watch-status.js';

export interface RunningAgent {
  readonly engine: Engine;
  /** Ends the agent and leaves its nodes running. It may be called more than once. */
  stop(): void;
  /** Resolves once the agent has ended: by `stop`, or after a stop of all. */
  readonly ended: Promise<void>;
}

/** Resolves once the agent takes commands. No other agent may run in its directory. */
export async function createAgent(config: AgentConfig, platform: AgentPlatform): Promise<RunningAgent> {
  const { runtime, secret, hostName, killSwitch, afterGroupStop = false } = platform;
  const { clock, log } = runtime;
  const observer = config.observer ?? `agent of ${hostName}`;
  const journal = Journal.open(runtime, journalDirectory(config.dataDir));
  const runs = new RunBook(runtime.disk, runsDirectory(config.dataDir));
  const events = new EventLog();
  // Gossip starts before the engine, and the engine before the backup.
  const running: { engine?: Engine; backup?: BackupDuty; dispatch?: Dispatch } = {};
  const dispatch = deferredDispatch(() => running.dispatch);
  const { store, existing, ...clients } = openStores(config, platform);
  const specification = new Specification(config, platform.configFile, clock);
  let components = componentsInEffect(COMPONENT_RULES, specification.record);
  const watched: FoundComponents = new FoundComponents(components, {
    ...{ log, specification, dataDir: config.dataDir, host: config.gossip?.host },
    driver: () => processDriver(),
    refreshSubjects: () => engine.refreshSubjects(),
  });
  const rolloutDriver = (): ComponentDriver => watched.rolloutDriver();
  const { driver, processDriver, gossip, fencingWatchdog, peerOf, ...drivers } = await createAgentDriver(
    { config, components: watched.all },
    platform,
    () => running.engine,
    { dispatch, events },
    (host) => knownNames(config.dataDir, host, specification.declaration.components),
  );
  platform.guards?.declare(components);
  const channels = new AgentChannels(runtime, config.pages ?? [], {
    ...platform,
    channelOf: (spec) => quotingOnlyIfSafe(platform.channelOf(spec), () => watched.all, drivers.ownedDriver),
  });
  const replication = openReplication(platform, componentsDirectory(config.dataDir), processDriver);
  const ownPasswords = new OwnPasswords({ components: () => components, passwordsOf: replication.passwordsOf });
  const fallBacks = new FallBacks({ clock, specification, driver: processDriver });
  const machine = openMachineChecks(config, platform, {
    examiner: drivers.examiner,
    watch: () => specification.declaration.watch,
  });
  // A restart of this host alone needs no store, so it does not wait to learn the level.
  let level = newestLevel();
  const takesOrders = (): boolean => speaks(level, 'restart-orders');
  const onLevel = (stored: number): void => {
    level = stored;
    replication.noteLevel?.(stored);
  };
  const followsFleet = config.gossip?.remoteCommands === true;
  const { engine, rollouts, ...core } = createAgentCore({
    runtime,
    driver: afterFallBack(delayingOrderlyExits(driver, clock), () => void fallBacks.record()),
    store,
    journal,
    observer,
    otherEndpoints: otherUrlsOf(config),
    ...(config.gossip && { host: config.gossip.host ?? hostName, fencingWatchdog }),
    ...(config.gossip && { onLevel }),
    ...(killSwitch && { killSwitch }),
    settings: settingsOf(config),
    hostName,
    pages: channels.list,
    upstreams: upstreamsOptionsOf(config, platform, () => components),
    schedules: {
      ...{ directory: schedulesDirectory(config.dataDir), book: runs, driver: processDriver, watchdogOf: drivers.watchdogOf },
      clocks: () => gossip?.clocks ?? [],
      onRemoved: (job) => processDriver().forget([subjectOfRuns(job)]),
    },
    moves: moveOptionsOf(config, specification, processDriver, (): boolean => restarts.isChanging),
    replication: { ...replication, isSingleMachine: config.gossip === undefined },
    health: {
      ...healthOptionsOf(config, { clock, fleet: gossip, etcd: existing?.external, backup: () => running.backup?.report() }),
      agent: platform.guards?.report,
      machine,
      inquiries: drivers.inquiries,
      firstLook: watched.firstLook,
      declaration: (): DeclarationReport | undefined => fleetRollouts?.report(),
      fallBacks: () => fallBacks.report(),
      comparisons:
        platform.configFile === undefined ? undefined : comparisonRecords(platform.configFile, config.gossip?.host ?? hostName),
      shards: { store: clients.shards, names: drivers.keyspaces },
    },
    rollouts: {
      journal: specification,
      orders: { ...restartsFileOf(config.dataDir), runs, followsFleet },
      rules: COMPONENT_RULES,
      driver: rolloutDriver,
      isInFleet: config.gossip !== undefined,
      reconfigure: replication.reload,
      async findObstacle(next: Declaration, preview): Promise<string | undefined> {
        const present = specification.declaration;
        await dashboard?.giveWayTo([...present.components, ...next.components]);
        const machine = { driver: processDriver(), processes: platform.processes, subjects: engine.status().subjects };
        const obstacle = await findObstacle(next, preview, { present, ...machine });
        const ofLevel = gossip && (await whyNotScheduled(engine, next.components));
        return obstacle ?? ofLevel ?? (await ownPasswords.findObstacle(next.components, preview));
      },
      servesOn: (host, subject): Promise<boolean> | undefined => fleetRollouts?.servesOn(host, subject),
      onDeclared: (declaration: Declaration) => {
        components = declaration.components;
        platform.guards?.declare(components);
        channels.declare(declaration.pages);
        routes?.declare(components);
        engine.schedules?.declare(scheduledAmong(components));
      },
    },
    versionOfJob: (name) => versionOfJob(name, components, specification.record),
    releaseOf: (subject, start) =>
      components.some((each) => subjectsOf(each).includes(subject))
        ? specification.releaseOf(processDriver().componentOf(subject, start))
        : undefined,
    onDefect: (subject, error) =>
      log.log('error', 'internal error', { subject, stack: error instanceof Error ? (error.stack ?? '') : String(error) }),
    onEvent: (event) => {
      log.log(levelOf(event), event.text, fieldsOf(event));
      events.add(event);
    },
  });
  const restarts: Restarts = core.restarts!;
  const fleetRollouts: FleetRollouts | undefined =
    gossip &&
    new FleetRollouts(config, platform, {
      engine,
      rollouts,
      restarts,
      takesOrders,
      specification,
      store,
      gossip,
      processDriver: rolloutDriver,
      peerOf,
    });
  running.engine = engine;
  const routes = platform.openRoutes?.(engine);
  const stopRequest = pendingStop(config.dataDir, runtime.processes);
  const stoppingFor = stopRequest?.by ?? ownRemoval(config)?.by;
  await core.start({ afterGroupStop, stoppingFor });
  engine.schedules?.declare(scheduledAmong(components));
  if (stoppingFor !== undefined) void engine.schedules?.shutDown(stoppingFor);
  fallBacks.start(rollouts);
  machine?.start();
  routes?.declare(components);

  const backup = new BackupDuty(
    { clock, log, store, engine, launch: platform.launchBackup, agentId: observer, hasOtherAgents: gossip !== undefined },
    specification.declaration.backup,
  );
  running.backup = backup;
  let stopped = false;
  const followBackupSettings = async (): Promise<void> => {
    for (let { sequence } = specification.report; !stopped; { sequence } = await specification.reportAfter(sequence))
      backup.declare(specification.declaration.backup);
  };
  void followBackupSettings();

  const services = await platform.startServices?.({
    engine,
    driver,
    store,
    events,
    dispatch,
    specification,
    restarts,
    found: watched,
    backup: () => backup.report(),
    owners: () => drivers.ownedDriver().owners,
  });
  const { metricsUrl, dashboard } = services ?? {};
  const found = metricsUrl === undefined ? {} : { metricsUrl };
  const elsewhere = () => (config.store === undefined ? {} : { store: existing?.external.endpoints() ?? config.store.endpoints });
  const useStore = (next: ExistingEtcd): void => {
    if (existing === undefined || next.prefix !== config.store?.prefix)
      throw new AgentError('refused', say('command.other-store'));
    specification.writeStore(next);
    existing.change(next);
  };
  const address = controlAddress(config.dataDir);
  running.dispatch = createDispatch({
    config,
    peerOf,
    engine,
    runtime,
    rollouts,
    restarts,
    takesOrders,
    specification,
    runs,
    found: () => watched.components,
    fleetRollouts,
    roster: drivers.roster,
    obstacles: () => obstaclesOf(specification.declaration, processDriver),
    useStore,
    dashboard,
    passwords: new Passwords({
      own: ownPasswords,
      gossip: config.gossip,
      runtime,
      engine,
      components: () => components,
      ask: (host, question) => drivers.inquirerOf(host).call('declared-passwords', question),
      order: (host, order) => peerOf(host).call('set-passwords', order),
    }),
    pages: { findProblems: (specs) => findPageProblems(specs, process.env), test: testPages },
    describe: () => ({
      ...found,
      ...elsewhere(),
      ...othersOf(gossip),
      backup: backup.report(),
      dashboardUrl: dashboard?.url,
      watch: describeWatch(specification.declaration, watched),
      restarts: restarts.reports(),
      releases: specification.releases(fallBacks.inForce),
    }),
    withVotes: (why) => (gossip === undefined ? why : withVotes(why, gossip, driver.subjects)),
    stop: () => drivers.afterDown(agent.stop),
    hasStopped: () => stopped,
  });
  const server = await startControlServer({ network: runtime.network, clock, address, secret, events, dispatch });
  try {
    writeAgentFile(config.dataDir, {
      process: runtime.processes.self,
      address,
      secretFile: config.secretFile,
      followsSecret: true,
      dashboardUrl: dashboard?.url,
      ...found,
    });
  } catch (error) {
    runtime.log.log('error', `commands may not find this agent (${String(error)}); free some space and restart it`);
  }
  channels.start();
  fleetRollouts?.start();

  let end: () => void = () => undefined;
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  const agent: RunningAgent = {
    engine,
    ended,
    stop: () => {
      if (stopped) return;
      stopped = true;
      routes?.close();
      fleetRollouts?.end();
      fallBacks.end();
      machine?.end();
      const deregistered = core.stop();
      const driversEnded = drivers.end();
      platform.guards?.fencing.end();
      replication.close();
      channels.stop();
      server.close();
      void Promise.all([deregistered, driversEnded, services?.stop(), backup.end()]).then(() => {
        clients.close();
        end();
      });
    },
  };
  // The command that waits will ask for the stop. If it ends first, the stop is finished without it.
  if (stopRequest !== undefined)
    runtime.processes.watch(stopRequest.process, () => {
      if (!stopped) void stopHost(engine, stopRequest).finally(agent.stop);
    });
  drivers.roster?.follow(() => {
    const removal = ownRemoval(config);
    if (removal !== undefined) {
      log.log('warn', `this host was removed from the fleet by ${removal.by}: stopping everything`);
      markStopping(config.dataDir);
      rollouts.interrupt();
      return void engine.stopAll(`${removal.by}, who has removed this host from the fleet`).finally(agent.stop);
    }
    drivers.changeHosts();
    clients.useEndpoints(config.clientEndpoints);
    engine.changeMembers(otherUrlsOf(config));
  });
  return agent;
}

function othersOf(gossip: Gossip | undefined): Partial<Pick<AgentStatus, 'otherAgents'>> {
  if (gossip === undefined) return {};
  return { otherAgents: gossip.members.map(({ name, host, standing }) => ({ name, host, standing })) };
}

/** Opens the clients of the store that holds the engine's records, and of the sharded keyspaces. */
function openStores({ store, clientEndpoints: endpoints, tls }: AgentConfig, { store: given, secret, nodes }: AgentPlatform) {
  const over = { tls: tls && clientFiles(tls), secret, ...(nodes.transport && { transport: nodes.transport }) };
  const existing = given === undefined ? store && createExistingEtcdClient(store, endpoints, over) : undefined;
  const opened = existing ?? (given === undefined && endpoints.length > 0 ? createEtcdStoreClient(endpoints, over) : undefined);
  const shards = createShardedStore({ endpoints, ...over });
  const close = (): void => {
    opened?.close();
    shards[Symbol.dispose]();
  };
  const useEndpoints = (next: readonly string[]): void => {
    opened?.useEndpoints(next);
    shards.useEndpoints(next);
  };
  return { store: given ?? opened ?? NO_STORE, existing, shards, useEndpoints, close };
}

function settingsOf({ soakMs, verifyTimeoutMs, probeEveryMs }: AgentConfig): Partial<typeof ENGINE_DEFAULTS> {
  const { verification } = ENGINE_DEFAULTS;
  return {
    verification: {
      ...verification,
      soakMs: soakMs ?? verification.soakMs,
      timeoutMs: verifyTimeoutMs ?? verification.timeoutMs,
    },
    probeEveryMs: probeEveryMs ?? ENGINE_DEFAULTS.probeEveryMs,
  };
}
