// Runs a member inside this process, for tests and for applications that need no server. It is the same store on the same wire as
// `reknit node`. What ends a member process for good (a failed sync, a broken invariant) ends this process too, because nothing in
// memory can be trusted then.
import { createHash } from 'node:crypto';
import {
  checkOptions,
  deferred,
  type Millis,
  type OptionRule,
  type OptionRules,
  optionRule,
  ownValue,
  utf8Encode,
} from '@reknit/base';
import { isLoopback } from '@reknit/config';
import { createFramedServer } from '@reknit/grpc/node';
import { addressOfUrl, type Logger, type Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import {
  carryOutRecovery,
  finishSwap,
  httpHandler,
  type InitialMember,
  MEMBER_DEFAULTS,
  PROTOCOL_NAMES,
  type ProtocolName,
  StartError,
  StoreMember,
  servicesOf,
} from '@reknit/store';
import { BcryptHasher } from '../auth/bcrypt-hasher.js';
import { receiveBytesMax } from '../member/limits.js';
import { loadNativeChecksum } from '../native-checksum.js';
import { type MemberTls, openMemberTls } from '../tls/member-tls.js';
import { PendingWrites, trackedDisk, trackedHome } from './pending-writes.js';
import { claimStorage, type MemberStorage } from './storage.js';

/** Segments are smaller than the 64 MiB of a member process, because an embedded member shares its memory and disk with an application. */
const SEGMENT_BYTES = 16 * 1024 * 1024;
/** How long calls that are under way may take to end at a regular stop. */
const GRACE_MS = 1000;

export interface EmbeddedMemberOptions {
  /** One of the names in `cluster`. */
  readonly name: string;
  /** The `host:port` on which each initial member listens for its peers, by name. */
  readonly cluster: Readonly<Record<string, string>>;
  /** The `host:port` on which it serves clients. */
  readonly clientAddress: string;
  readonly storage: MemberStorage;
  /** All members of the cluster share it. Use at least 16 random bytes. */
  readonly secret: Uint8Array | string;
  /** The cluster token. The default is `etcd-cluster`. */
  readonly token?: string;
  /** The protocol with which a new cluster begins, the same for all its members. The default is `raft`. */
  readonly protocol?: ProtocolName;
  /** The time after which a silent leader is replaced. The default is 1000. */
  readonly electionTimeoutMs?: Millis;
  /** The default is a tenth of the election time-out. */
  readonly heartbeatIntervalMs?: Millis;
  /**
   * The paths of PEM files, as `reknit certs init` makes them. Clients and peers then use TLS and must show a certificate of this
   * authority. Renewed files are used without a restart. All members of the cluster have it from their first start, or none.
   */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Allows addresses beyond loopback, although the member does not use TLS. */
  readonly insecure?: boolean;
  /** By default nothing is logged. */
  readonly log?: Logger;
}

export interface EmbeddedMember extends AsyncDisposable {
  readonly name: string;
  /** The address at which clients reach it. With TLS it begins with `https://`. */
  readonly endpoint: string;
  /** Settles once this member serves clients: it knows a leader. Rejects with StartError where it cannot go on. */
  readonly ready: Promise<void>;
  /** Whether it leads the keyspace `default` as far as it knows. */
  readonly leads: boolean;
  /** A `graceful` stop lets open calls end, and `at-once` breaks connections like a crash. Resolves when it may be started again. */
  stop(how?: 'graceful' | 'at-once'): Promise<void>;
}

const isAddress = (value: unknown): boolean => {
  const port = typeof value === 'string' ? /^(?:[^:/\s]+|\[[0-9a-f:.]+\]):(\d+)$/i.exec(value)?.[1] : undefined;
  return port !== undefined && Number(port) <= 65_535;
};

const RULES: OptionRules<EmbeddedMemberOptions> = {
  name: { ...optionRule.text, required: true },
  cluster: {
    expected: "an object that maps each member's name to host:port",
    accepts: (value) => optionRule.object.accepts(value) && Object.values(value as object).every(isAddress),
    required: true,
  },
  clientAddress: { expected: 'host:port', accepts: isAddress, required: true },
  storage: { ...optionRule.withMethods('directoryStorage(path) or memoryStorage()', ['disk', 'pagesHome']), required: true },
  secret: {
    expected: 'a string or bytes that all members share',
    accepts: (value) => (typeof value === 'string' || value instanceof Uint8Array) && value.length > 0,
    required: true,
    secret: true,
  },
  token: optionRule.text,
  protocol: optionRule.oneOf(PROTOCOL_NAMES),
  electionTimeoutMs: optionRule.milliseconds,
  heartbeatIntervalMs: optionRule.milliseconds,
  tls: optionRule.object,
  insecure: optionRule.boolean,
  log: optionRule.withMethods('an object with a method log(level, message, fields)', ['log']),
};

const PEM_FILE: OptionRule = { ...optionRule.text, expected: 'the path of a PEM file', required: true, secret: true };
const TLS_RULES = { ca: PEM_FILE, cert: PEM_FILE, key: PEM_FILE };

/** Resolves when the member listens. Rejects with a TypeError for a wrong option, and otherwise with a StartError. */
export async function startEmbeddedMember(options: EmbeddedMemberOptions): Promise<EmbeddedMember> {
  checkOptions('startMember', options, RULES);
  if (options.tls !== undefined) checkOptions('startMember: tls', options.tls, TLS_RULES);
  checkTiming(options);
  checkAddresses(options);
  await loadNativeChecksum();
  const writes = new PendingWrites();
  const tls = await openTls(options);
  const node = createNodeRuntime({ log: options.log ?? SILENT, tls: tls?.peer });
  const warn = (text: string): void => (options.log === undefined ? process.emitWarning(text) : options.log.log('warn', text));
  const { disk, release } = claimStorage(options.storage, node, warn);
  let released: Promise<void> | undefined;
  const releaseStorage = (): Promise<void> => {
    released ??= writes.idle().then(release);
    return released;
  };
  try {
    return await serve(options, { runtime: { ...node, disk: trackedDisk(disk, writes) }, tls, writes, releaseStorage });
  } catch (error) {
    await releaseStorage();
    throw error;
  }
}

interface Resources {
  readonly runtime: Runtime;
  readonly tls: MemberTls | undefined;
  readonly writes: PendingWrites;
  /** It waits for the pending writes first. */
  releaseStorage(): Promise<void>;
}

async function serve(
  options: EmbeddedMemberOptions,
  { runtime, tls, writes, releaseStorage }: Resources,
): Promise<EmbeddedMember> {
  const { promise: ready, resolve, reject } = deferred();
  const failed = (error: StartError): void => {
    runtime.log.log('error', 'the member cannot go on', { code: error.code, cause: error.message });
    reject(error);
    void stop('at-once');
  };
  const settings = memberOptions(options, writes);
  finishSwap(runtime.disk, settings.dataDirectory);
  await new Promise<void>((carriedOut, impossible) => {
    carryOutRecovery(runtime, settings, (error) => (error === undefined ? carriedOut() : impossible(error)));
  });
  const member = new StoreMember(runtime, settings, { ready: resolve, failed });
  const server = createFramedServer({
    addresses: [],
    listeners: [{ address: options.clientAddress, secure: tls?.client?.secure }],
    services: servicesOf(member),
    http: httpHandler(member, async () => NO_METRICS),
    receiveBytesMax: receiveBytesMax(member.options),
  });
  const stop = async (how: 'graceful' | 'at-once' = 'graceful'): Promise<void> => {
    if (!member.closed) member.close();
    reject(new Error('the member was stopped'));
    await server.close(how === 'graceful' ? GRACE_MS : 0);
    await releaseStorage();
  };
  try {
    await new Promise<void>((read) => member.readStates(read));
    await server.listen();
    await new Promise<void>((listening, failed) => {
      member.start((error) => (error === undefined ? listening() : failed(error)));
    });
  } catch (error) {
    await stop('at-once');
    throw error instanceof StartError ? error : addressInUse(options, error);
  }
  return {
    name: options.name,
    endpoint: `${tls === undefined ? '' : 'https://'}${server.boundAddresses[0]}`,
    ready,
    get leads() {
      return !member.closed && member.group('default')?.status.role === 'leader';
    },
    stop,
    [Symbol.asyncDispose]: () => stop(),
  };
}

const SILENT: Logger = { log: () => undefined };
/** The application owns the process, so an embedded member exports no metrics. */
const NO_METRICS = { contentType: 'text/plain; version=0.0.4; charset=utf-8', text: '' };

/** Rejects with StartError. Peers also prove the secret, so a host with several addresses may dial from any. */
async function openTls({ tls, clientAddress, storage, log = SILENT }: EmbeddedMemberOptions): Promise<MemberTls | undefined> {
  if (tls === undefined) return undefined;
  const settings = { trustedCaFile: tls.ca, certFile: tls.cert, keyFile: tls.key };
  const side = { settings, auto: false, urls: [`https://${clientAddress}`] };
  return await openMemberTls({ client: side, peer: side, selfSignedValidityYears: 0, dataDirectory: storage.directory, log });
}

function memberOptions(options: EmbeddedMemberOptions, writes: PendingWrites): StoreMember['options'] {
  const electionTimeout = options.electionTimeoutMs ?? MEMBER_DEFAULTS.electionTimeout;
  const scheme = options.tls === undefined ? 'http' : 'https';
  const initialCluster: InitialMember[] = Object.entries(options.cluster).map(([name, address]) => ({
    name,
    peerUrls: [`${scheme}://${address}`],
  }));
  return {
    ...MEMBER_DEFAULTS,
    name: options.name,
    dataDirectory: options.storage.directory,
    initialCluster,
    token: options.token ?? MEMBER_DEFAULTS.token,
    secret: typeof options.secret === 'string' ? utf8Encode(options.secret) : options.secret,
    ...(options.protocol === undefined ? {} : { protocol: options.protocol }),
    listenPeers: [addressOfUrl(`${scheme}://${ownValue(options.cluster, options.name)}`)],
    advertiseClientUrls: [`${scheme}://${options.clientAddress}`],
    usersByCertificate: options.tls !== undefined,
    electionTimeout,
    heartbeatInterval: options.heartbeatIntervalMs ?? electionTimeout / 10,
    segmentBytes: SEGMENT_BYTES,
    passwords: new BcryptHasher(),
    createSha256: () => createHash('sha256'),
    pagesHome: (name, directory, salt) => trackedHome(options.storage.pagesHome(name, directory, salt), writes),
    forgetPages: (replica) => options.storage.forgetPages?.(replica),
  };
}

function checkTiming({
  electionTimeoutMs = MEMBER_DEFAULTS.electionTimeout,
  heartbeatIntervalMs = 0,
}: EmbeddedMemberOptions): void {
  if (Number.isFinite(electionTimeoutMs) && heartbeatIntervalMs < electionTimeoutMs) return;
  throw new TypeError(`startMember: electionTimeoutMs (${electionTimeoutMs}) must be finite and above heartbeatIntervalMs`);
}

function checkAddresses({ name, cluster, clientAddress, tls, insecure = false }: EmbeddedMemberOptions): void {
  const own = ownValue(cluster, name);
  if (own === undefined) {
    throw new StartError(
      'name-not-in-cluster',
      `${name} is not in the cluster (${Object.keys(cluster).join(', ')})`,
      'use one of those names',
    );
  }
  const outside = [clientAddress, own].find((address) => !isLoopback(address));
  if (outside === undefined || insecure || tls !== undefined) return;
  throw new StartError(
    'insecure-address',
    `${outside} listens beyond loopback without TLS: anyone there could read and write`,
    'give tls, use a loopback address, or accept it with insecure: true',
  );
}

const addressInUse = ({ clientAddress }: EmbeddedMemberOptions, cause: unknown): StartError =>
  new StartError(
    'address-in-use',
    `cannot listen for clients on ${clientAddress}: ${cause instanceof Error ? cause.message : String(cause)}`,
    'stop the process that uses it, or choose another address',
    { cause },
  );
