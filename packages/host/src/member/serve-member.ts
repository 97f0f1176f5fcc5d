// The life of a member process, from its settings to its exit: check, open, listen, announce, stop.
import { existsSync } from 'node:fs';
import type { GrpcServer } from '@reknit/grpc';
import type { Logger, Runtime } from '@reknit/runtime';
import { createNodeDisk, createNodeRuntime } from '@reknit/runtime/node';
import {
  carryOutRecovery,
  finishSwap,
  forceNewCluster,
  httpHandler,
  joinCluster,
  type MemberOptions,
  mustJoin,
  recordBootstrap,
  StartError,
  StoreMember,
  servicesOf,
} from '@reknit/store';
import { loadNativeChecksum } from '../native-checksum.js';
import { takeSystemd } from '../systemd.js';
import { openMemberTls } from '../tls/member-tls.js';
import { announceHttps, dialBothWays, hasPlainPeerUrl } from '../tls/move-to-tls.js';
import { announceReady } from './announce-ready.js';
import { chooseBootstrap } from './bootstrap.js';
import { checkDirectory } from './check-directory.js';
import { checkPorts } from './check-ports.js';
import { claimDirectory } from './claim-directory.js';
import { createClientServer } from './client-listeners.js';
import { writeExitRecord } from './exit-journal.js';
import { exitDueAtStart, faultyRuntime, withFaultSwitches } from './faults/fault-switches.js';
import { splitUrl } from './flags/flag-values.js';
import type { FlagWarning } from './flags/given-flags.js';
import type { MemberSettings } from './flags/settings.js';
import { withKeyspaceListeners } from './keyspace-listeners.js';
import { receiveBytesMax } from './limits.js';
import { openLogger } from './logger.js';
import { memberOptions } from './member-options.js';
import { MemberMetrics } from './metrics/member-metrics.js';
import { stopMember, withStopSignal } from './shutdown.js';
import { tuneHeap } from './tune-heap.js';

/** Resolves to the exit code. Rejects with FlagError or StartError if the member cannot start or cannot go on. */
export async function serveMember(settings: MemberSettings, warnings: FlagWarning[], release: string): Promise<number> {
  const { dataDirectory } = settings;
  tuneHeap();
  // A member that an agent has launched is not the unit's main process.
  const systemd = process.env.REKNIT_LAUNCH === undefined ? takeSystemd(process.env) : undefined;
  systemd?.feedWatchdog();
  const log = openLogger(settings.log, { member: settings.name });
  const exitCode = settings.faultSwitches ? exitDueAtStart(dataDirectory) : undefined;
  if (exitCode !== undefined) {
    log.log('error', 'exiting: requested by a fault switch', { exitCode });
    return exitCode;
  }
  checkDirectory(dataDirectory);
  // A start with wrong flags leaves no new directory behind.
  const hasDirectory = existsSync(dataDirectory);
  if (hasDirectory) await takeDirectory(settings, log);
  const bootstrap = chooseBootstrap(settings, log, warnings);
  const options = memberOptions(settings, bootstrap);
  if (settings.variables.length > 0) log.log('info', 'using settings from the environment', { variables: settings.variables });
  for (const { message, ...fields } of warnings) log.log('warn', message, fields);
  await checkPorts(settings);
  if (!hasDirectory) await takeDirectory(settings, log);
  const cause = await loadNativeChecksum();
  if (cause !== undefined) log.log('info', 'computing checksums in JavaScript, which is slower for large values', { cause });
  const tls = await openMemberTls({ ...settings.tls, dataDirectory, log });

  let bootId = '';
  const recordExit = (reason: string): void => writeExitRecord(dataDirectory, { bootId, at: runtime.clock.wall(), reason });
  let acceptsPlain = (): boolean => false;
  const onFatal = (reason: string): void => recordExit(`fatal: ${reason}`);
  const node = createNodeRuntime({ log, tls: tls.peer, acceptsPlain: () => acceptsPlain(), onFatal });
  const plain = settings.moveToTls ? { ...node, network: dialBothWays(node.network) } : node;
  const faults = faultyRuntime(plain);
  const runtime = settings.faultSwitches ? faults.runtime : plain;

  return withStopSignal(log, async (signalled) => {
    if (settings.membership.forceNewCluster) forceNewCluster(runtime, options);
    const prepared = prepareDirectory(runtime, options);
    if ((await Promise.race([prepared, signalled])) !== undefined) return 0;

    let fail!: (error: StartError) => void;
    const failed = new Promise<StartError>((resolve) => {
      fail = (error) => {
        recordExit(`fatal: ${error.message}`);
        resolve(error);
      };
    });
    const ready = (): void => {
      if (!isNew && !bootstrap.recorded) record();
      announceReady(log, settings, member.self.id, systemd);
      if (settings.moveToTls) announceHttps(member);
    };
    const metrics = new MemberMetrics();
    const member = new StoreMember(runtime, { ...options, meters: metrics.meters }, { ready, failed: fail });
    bootId = member.bootId;
    if (settings.moveToTls) acceptsPlain = () => hasPlainPeerUrl(member);
    // The flags define a new cluster. For one that exists, only a member that has become ready knows that they are right.
    const isNew = member.directory.genesis === undefined;
    const record = (): void => recordBootstrap(runtime, options, member.directory.identity.incarnation);
    if (isNew) record();

    const switches = { enabled: settings.faultSwitches, clock: runtime.clock, secret: options.secret, dataDirectory };
    const serving = {
      settings: settings.listeners,
      secure: tls.client?.secure,
      services: servicesOf(member),
      usersByCertificate: () => settings.auth.usersByCertificate && member.authEnabled,
      http: withFaultSwitches(
        { ...switches, injectors: faults.injectors },
        httpHandler(member, metrics.scrape, metrics.onHealthCheck, release, metrics.requests),
      ),
      receiveBytesMax: receiveBytesMax(options),
    };
    const server = withKeyspaceListeners(createClientServer(serving), serving, settings.listeners.keyspaceUrls);
    metrics.collectFrom(member, server);
    listen(member, server, settings).catch(fail);

    const outcome = await Promise.race([failed, signalled]);
    if (outcome instanceof StartError) throw outcome;
    void systemd?.notify('STOPPING=1');
    await stopMember(member, server);
    recordExit(`signal ${outcome}`);
    log.log('info', 'closed etcd server');
    return 0;
  });
}

/** Carries out an unsafe recovery that was ordered, and joins the cluster if the member is new in it. Rejects with StartError. */
async function prepareDirectory(runtime: Runtime, options: MemberOptions): Promise<undefined> {
  await completion((done) => carryOutRecovery(runtime, options, done));
  if (mustJoin(runtime, options)) await completion((done) => joinCluster(runtime, options, done));
}

/** Reads the states, and listens for clients and then for peers. Rejects with StartError if another process has taken a port since it was checked. */
async function listen(member: StoreMember, server: GrpcServer, { listeners }: MemberSettings): Promise<void> {
  const clients = listeners.clientUrls.map((url) => splitUrl(url).address);
  await new Promise<void>((read) => member.readStates(read));
  if (member.closed) return;
  await server.listen().catch((cause: unknown) => {
    if (cause instanceof StartError) throw cause;
    throw new StartError(
      'address-in-use',
      `cannot listen for clients on ${clients.join(', ')}: ${cause instanceof Error ? cause.message : String(cause)}`,
      'stop the process that uses it, or choose another with --listen-client-urls',
      { cause },
    );
  });
  if (member.closed) return;
  await completion((done) => member.start(done));
  const members = member.cluster.members.map(({ name }) => name).join(', ');
  member.runtime.log.log('info', 'listening; it serves once it reaches a quorum', { members, clients });
}

const completion = (start: (done: (error: StartError | undefined) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => start((error) => (error === undefined ? resolve() : reject(error))));

/** The member keeps it until it exits. */
async function takeDirectory(settings: MemberSettings, log: Logger): Promise<void> {
  try {
    claimDirectory(settings.dataDirectory, (text) => log.log('warn', text));
  } catch (error) {
    // If the same command runs twice, the taken port leads to the first process.
    await checkPorts(settings);
    throw error;
  }
  finishSwap(createNodeDisk(), settings.dataDirectory);
}
