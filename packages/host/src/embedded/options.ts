// The options of `startMember`, and their checks. Those that reknit.yaml has too are checked by its schema, in settings.ts.
import { existsSync } from 'node:fs';
import { resolve, sep } from 'node:path';
import { checkOptions, isUint8Array, type Millis, type OptionRule, type OptionRules, optionRule, ownValue } from '@reknit/base';
import { isLoopback } from '@reknit/config';
import type { Logger } from '@reknit/runtime';
import { MEMBER_DEFAULTS, PROTOCOL_NAMES, type ProtocolName, StartError } from '@reknit/store';
import type { MemberStorage } from './storage.js';

export interface EmbeddedMemberOptions {
  /** One of the names in `cluster`. */
  readonly name: string;
  /** The `host:port` at which each member is reached by its peers, by name. After the first start only its own counts. */
  readonly cluster: Readonly<Record<string, string>>;
  /** The `host:port` at which clients reach it. */
  readonly clientAddress: string;
  /**
   * The `host:port` to bind instead of `clientAddress`, and of its own address in `cluster`, such as `0.0.0.0:2379` in a container.
   * A member that binds a DNS name waits up to two minutes for it to resolve to this machine.
   */
  readonly listen?: { readonly client?: string; readonly peer?: string };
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
  /**
   * With empty storage the member joins the running cluster, in the place of an unreachable member of its name. It has no effect on
   * storage that is in use, so it can stay on once the cluster has begun.
   */
  readonly join?: boolean;
  /**
   * The member finds out whether to found the cluster, resume, or rejoin in the place of its lost or damaged data. `cluster` must then
   * name all members at every start. It excludes `join`.
   */
  readonly selfHeal?: boolean;
  /** The history to keep, such as `1h` or `10000 revisions`. The default, `off`, keeps all. */
  readonly autoCompaction?: string;
  /** The size at which `default`, and each shard, refuses writes, such as `2GiB`. The default is `off`. */
  readonly quota?: string | number;
  /** A folder or `s3://bucket/prefix` for the continuous backup. Give all members the same; one of them runs it. */
  readonly backup?: string | BackupOptions;
  /** Flags of `reknit node` that have no option here, such as `--failure-domain=eu-1a`. */
  readonly flags?: readonly string[];
  /** By default nothing is logged. */
  readonly log?: Logger;
}

/** The fields of `backup` in reknit.yaml. Durations are texts such as `1h`. */
export interface BackupOptions {
  readonly to: string;
  readonly endpoint?: string;
  readonly region?: string;
  readonly envFile?: string;
  readonly keyFile?: string;
  readonly oldKeyFiles?: readonly string[];
  readonly every?: string;
  readonly keep?: string;
  readonly verifyEvery?: string;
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
  listen: optionRule.object,
  storage: { ...optionRule.withMethods('directoryStorage(path) or memoryStorage()', ['disk', 'pagesHome']), required: true },
  secret: {
    expected: 'a string or bytes that all members share',
    accepts: (value) => (typeof value === 'string' || isUint8Array(value)) && value.length > 0,
    required: true,
    secret: true,
  },
  token: optionRule.text,
  protocol: optionRule.oneOf(PROTOCOL_NAMES),
  electionTimeoutMs: optionRule.milliseconds,
  heartbeatIntervalMs: optionRule.milliseconds,
  tls: optionRule.object,
  insecure: optionRule.boolean,
  join: optionRule.boolean,
  selfHeal: optionRule.boolean,
  autoCompaction: { ...optionRule.text, expected: "the history to keep, such as '1h' or '10000 revisions'" },
  quota: { expected: "a size such as '2GiB'", accepts: (value) => optionRule.text.accepts(value) || Number.isFinite(value) },
  backup: {
    expected: 'a folder, s3://bucket/prefix, or an object with such a field  to',
    accepts: (value) => optionRule.text.accepts(value) || optionRule.object.accepts(value),
  },
  flags: { expected: 'an array of strings', accepts: (value) => Array.isArray(value) && value.every(optionRule.text.accepts) },
  log: optionRule.withMethods('an object with a method log(level, message, fields)', ['log']),
};

const ADDRESS: OptionRule = { expected: 'host:port', accepts: isAddress };
const LISTEN_RULES = { client: ADDRESS, peer: ADDRESS };
const PEM_FILE: OptionRule = { ...optionRule.text, expected: 'the path of a PEM file', required: true, secret: true };
const TLS_RULES = { ca: PEM_FILE, cert: PEM_FILE, key: PEM_FILE };

/** Throws TypeError or StartError. */
export function checkMemberOptions(options: EmbeddedMemberOptions): void {
  checkOptions('startMember', options, RULES);
  if (options.tls !== undefined) checkOptions('startMember: tls', options.tls, TLS_RULES);
  if (options.listen !== undefined) checkOptions('startMember: listen', options.listen, LISTEN_RULES);
  checkTiming(options);
  checkAddresses(options);
  checkStorage(options);
}

/** The standalone server of Next.js runs in `.next/standalone`, so a relative path leads there. Existing data still open. */
function checkStorage({ storage: { directory } }: EmbeddedMemberOptions): void {
  if (typeof directory !== 'string' || !resolve(directory).split(sep).includes('.next') || existsSync(directory)) return;
  throw new TypeError(
    `startMember: the next build of Next.js would delete the storage ${resolve(directory)}; give it an absolute path outside .next`,
  );
}

function checkTiming({
  electionTimeoutMs = MEMBER_DEFAULTS.electionTimeout,
  heartbeatIntervalMs = 0,
}: EmbeddedMemberOptions): void {
  if (Number.isFinite(electionTimeoutMs) && heartbeatIntervalMs < electionTimeoutMs) return;
  throw new TypeError(`startMember: electionTimeoutMs (${electionTimeoutMs}) must be finite and above heartbeatIntervalMs`);
}

function checkAddresses({ name, cluster, clientAddress, listen, tls, insecure = false }: EmbeddedMemberOptions): void {
  const own = ownValue(cluster, name);
  if (own === undefined) {
    throw new StartError(
      'name-not-in-cluster',
      `${name} is not in the cluster (${Object.keys(cluster).join(', ')})`,
      'use one of those names',
    );
  }
  const outside = [listen?.client ?? clientAddress, listen?.peer ?? own].find((address) => !isLoopback(address));
  if (outside === undefined || insecure || tls !== undefined) return;
  throw new StartError(
    'insecure-address',
    `${outside} listens beyond loopback without TLS: anyone there could read and write`,
    'give tls, use a loopback address, or accept it with insecure: true',
  );
}
