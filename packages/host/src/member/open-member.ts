// The one way to start a member: check, claim the storage, recover or join, open, listen. `reknit node`, which is also what the agent
// of `reknit up` runs, and `startMember` differ only in their `MemberHost`.
import { attempt, deferred } from '@reknit/base';
import type { GrpcServer, HttpHandler } from '@reknit/grpc';
import type { BoundGrpcServer } from '@reknit/grpc/node';
import type { Disk, Logger, Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import {
  carryOutRecovery,
  finishSwap,
  forceNewCluster,
  forceUnlessMajorityAnswers,
  httpHandler,
  joinCluster,
  type MemberOptions,
  mustJoin,
  recordBootstrap,
  StartError,
  StoreMember,
  servicesOf,
} from '@reknit/store';
import { useNativeChecksum } from '../native-checksum.js';
import { type MemberTls, openMemberTls } from '../tls/member-tls.js';
import { announceHttps, dialBothWays, hasPlainPeerUrl } from '../tls/move-to-tls.js';
import { type ChosenBootstrap, chooseBootstrap } from './bootstrap.js';
import { checkPorts } from './check-ports.js';
import { createClientServer } from './client-listeners.js';
import { splitUrl } from './flags/flag-values.js';
import type { FlagWarning } from './flags/given-flags.js';
import type { MemberSettings } from './flags/settings.js';
import { withKeyspaceListeners } from './keyspace-listeners.js';
import { receiveBytesMax } from './limits.js';
import type { MemberBackup } from './member-backup.js';
import { memberOptions } from './member-options.js';
import { MemberMetrics } from './metrics/member-metrics.js';
import { resolveListeners } from './resolve-listeners.js';
import type { SelfHealing } from './self-healing.js';
import { stopMember } from './shutdown.js';

export interface MemberHost {
  readonly log: Logger;
  /** Reports what a person must learn, even if nothing is logged. */
  readonly warn: (text: string) => void;
  readonly disk: Disk;
  /** Makes this member the only user of its storage, and creates that if it is missing. Rejects with StartError. */
  readonly claim: () => Promise<void>;
  readonly insistsOnToken: boolean;
  readonly storeOptions: Partial<Pick<MemberOptions, 'supervised' | 'isPrivate' | 'segmentBytes' | 'pagesHome' | 'forgetPages'>>;
  /** A directory of this member alone, for the temporary files of the backup. */
  readonly scratchDirectory: string;
  /** The version of the program that contains the member. */
  readonly release?: string;
  /** It is given for a member that heals itself. */
  readonly healing?: SelfHealing | undefined;
  readonly onFatal?: (reason: string) => void;
  readonly wrap?: (runtime: Runtime, options: MemberOptions) => Wrapped;
}

interface Wrapped {
  readonly runtime: Runtime;
  readonly http: (handler: HttpHandler) => HttpHandler;
}

interface Prepared extends Wrapped {
  readonly options: MemberOptions;
  readonly bootstrap: ChosenBootstrap;
  readonly tls: MemberTls;
}

/** Resolves when the directory is open, and the member begins to listen. Rejects with FlagError or StartError. */
export async function openMember(given: MemberSettings, warnings: FlagWarning[], host: MemberHost): Promise<OpenMember> {
  const { dataDirectory, moveToTls } = given;
  const { log, disk, onFatal = () => undefined } = host;
  const claim = (): Promise<unknown> => host.claim().then(() => finishSwap(disk, dataDirectory));
  // A start with wrong settings leaves no new directory behind. The claim explains a directory that cannot be read.
  const hasDirectory = attempt(() => disk.exists(dataDirectory)) ?? true;
  if (hasDirectory) await claim();
  const bootstrap = chooseBootstrap(given, host, warnings);
  const settings = await resolveListeners(given, host.warn);
  let options: MemberOptions = { ...memberOptions(settings, bootstrap), ...host.storeOptions };
  if (settings.variables.length > 0) log.log('info', 'using settings from the environment', { variables: settings.variables });
  for (const { message, ...fields } of warnings) log.log('warn', message, fields);
  await checkPorts(settings);
  if (!hasDirectory) await claim();
  useNativeChecksum();
  const tls = await openMemberTls({ ...settings.tls, dataDirectory, log });

  let opened: OpenMember | undefined;
  const acceptsPlain = (): boolean => moveToTls && opened !== undefined && hasPlainPeerUrl(opened.member);
  const node = createNodeRuntime({ log, tls: tls.peer, acceptsPlain, onFatal });
  const plain = { ...node, disk, network: moveToTls ? dialBothWays(node.network) : node.network };
  const { runtime, http }: Wrapped = host.wrap?.(plain, options) ?? { runtime: plain, http: (handler) => handler };
  const { healing } = host;
  const isFirstAttempt = healing?.followsFailure !== true;
  const isForced = isFirstAttempt && settings.membership.forceNewCluster;
  if (isFirstAttempt) {
    if (isForced && healing === undefined) forceNewCluster(runtime, options);
    await completion((done) => carryOutRecovery(runtime, options, done));
  }
  if (healing !== undefined)
    options = await healing.prepare(runtime, { ...options, selfHeals: true, supervised: true }, settings, tls.client?.secure);
  else if (mustJoin(runtime, options)) await completion((done) => joinCluster(runtime, options, done));
  opened = new OpenMember(settings, host, { runtime, http, options, bootstrap, tls });
  if (isForced && healing !== undefined) {
    const { listening, member } = opened;
    listening.then(
      () => forceUnlessMajorityAnswers(member),
      () => undefined,
    );
  }
  return opened;
}

export class OpenMember {
  readonly member: StoreMember;
  readonly server: BoundGrpcServer;
  readonly metrics: MemberMetrics = new MemberMetrics();
  /** Rejects with the same error as `failed` gives. */
  readonly listening: Promise<void>;
  readonly ready: Promise<void>;
  /** Resolves when the member must not go on. The host must then stop it at once, or exit. */
  readonly failed: Promise<StartError>;
  /** It is set once the member is ready. */
  backup: MemberBackup | undefined;
  #isStopping = false;

  constructor(settings: MemberSettings, host: MemberHost, { runtime, http, options, bootstrap, tls }: Prepared) {
    const { metrics } = this;
    const [ready, failed] = [deferred(), deferred<StartError>()];
    const events = { ready: ready.resolve, failed: failed.resolve };
    const member = new StoreMember(runtime, { ...options, meters: metrics.meters }, events);
    // The settings define a new cluster. For one that exists, only a member that has become ready knows that they are right.
    const isNew = member.directory.genesis === undefined;
    const record = (): void => recordBootstrap(runtime, options, member.directory.identity.incarnation);
    if (isNew) record();
    const serving = {
      settings: settings.listeners,
      secure: tls.client?.secure,
      services: servicesOf(member),
      usersByCertificate: () => settings.auth.usersByCertificate && member.authEnabled,
      http: http(httpHandler(member, metrics.scrape, metrics.onHealthCheck, host.release, metrics.requests)),
      receiveBytesMax: receiveBytesMax(options),
    };
    this.member = member;
    this.server = withKeyspaceListeners(createClientServer(serving), serving, settings.listeners.keyspaceUrls);
    metrics.collectFrom(member, this.server);
    this.failed = failed.promise;
    this.ready = ready.promise.then(() => {
      if (!isNew && !bootstrap.recorded) record();
      if (settings.moveToTls) announceHttps(member);
      return this.#startBackup(settings, host);
    });
    this.listening = listen(member, this.server, settings, host);
    this.listening.catch(failed.resolve);
  }

  /** Resolves after `ready`, once the shards of a member that this one replaces are copied. A learner gets none, so it does not wait. */
  async shardsCopied(): Promise<void> {
    await this.ready;
    if (!this.member.isLearner) await new Promise<void>((done) => this.member.shards.replacement.whenComplete(done));
  }

  /** A `graceful` stop lets the backup store what it holds, and hands over the lead. `at-once` may cut it short. */
  async stop(how: 'graceful' | 'at-once'): Promise<void> {
    this.#isStopping = true;
    if (how === 'graceful') await this.backup?.end();
    if (how === 'graceful' && !this.member.closed) return await stopMember(this.member, this.server);
    if (!this.member.closed) this.member.close();
    await Promise.all([this.server.close(0), this.backup?.end()]);
  }

  async #startBackup(settings: MemberSettings, { scratchDirectory, warn }: MemberHost): Promise<void> {
    if (settings.backup === undefined) return;
    // Most members do without the code of the agent.
    const { startMemberBackup } = await import('./member-backup.js');
    if (this.#isStopping) return;
    const { member, server, metrics } = this;
    this.backup = startMemberBackup({ settings, member, server, registry: metrics.registry, scratchDirectory, warn });
  }
}

/** Reads the states, and listens for clients and then for peers. Rejects with StartError if another process has taken a port since it was checked. */
async function listen(
  member: StoreMember,
  server: GrpcServer,
  { listeners }: MemberSettings,
  { healing }: MemberHost,
): Promise<void> {
  const clients = listeners.clientUrls.map((url) => splitUrl(url).address);
  await new Promise<void>((read) => member.readStates(read));
  await healing?.closeProbes();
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
