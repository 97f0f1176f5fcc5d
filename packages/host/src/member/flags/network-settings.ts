// Reads the flags that say where a member listens, what it advertises, and which cluster it belongs to.

import { readFileSync } from 'node:fs';
import type { RotatingSecret } from '@reknit/base';
import { isLoopback } from '@reknit/config';
import type { InitialMember, ProtocolName } from '@reknit/store';
import { exposedSecretWarning, followSecretFile, SECRET_BYTES_MIN } from '../../secret-file.js';
import { FlagError, normalizeUrl, splitUrl } from './flag-values.js';
import type { Flags, FlagWarning } from './given-flags.js';
import type { KeyspaceUrls, ListenerSettings, MemberSettings, MembershipSettings } from './settings.js';

export type NetworkSettings = Pick<MemberSettings, 'listeners' | 'advertiseClientUrls' | 'advertiseKeyspaceUrls' | 'membership'>;

/** Throws FlagError. */
export function readNetworkSettings(flags: Flags, warnings: FlagWarning[]): NetworkSettings {
  const listeners = readListeners(flags);
  const membership = readMembership(flags);
  const keyspaceUrls = Object.values(listeners.keyspaceUrls).flat();
  // Metrics URLs are exempt, because they give no access to the data.
  if (!flags.boolean('insecure'))
    refusePlainBeyondLoopback([...listeners.clientUrls, ...listeners.httpUrls, ...keyspaceUrls, ...membership.listenPeerUrls]);
  const advertiseClientUrls = unlessEmpty(flags.list('advertise-client-urls')) ?? listeners.clientUrls;
  warnings.push(...wildcardWarnings(advertiseClientUrls, '--advertise-client-urls'));
  const advertiseKeyspaceUrls = readAdvertisedKeyspaces(flags, listeners.keyspaceUrls);
  warnings.push(...wildcardWarnings(Object.values(advertiseKeyspaceUrls).flat(), '--advertise-keyspace'));
  const exposed = exposedSecretWarning(flags.text('secret-file'));
  if (exposed !== undefined) warnings.push({ message: 'the secret is not private', setting: '--secret-file', reason: exposed });
  return { listeners, advertiseClientUrls, advertiseKeyspaceUrls, membership };
}

/** Warns of advertised URLs such as `http://0.0.0.0:2379`, which lead every other host to itself. */
export const wildcardWarnings = (urls: readonly string[], setting: string): FlagWarning[] =>
  urls
    .filter((url) => /^https?:\/\/(0\.0\.0\.0|\[[:0]+\])?:/.test(url))
    .map((url) => ({
      message: 'advertising an address that other hosts cannot reach',
      setting,
      reason: `${url} means every address of this host; set ${setting} to its name or to one of its addresses`,
    }));

function readListeners(flags: Flags): ListenerSettings {
  const streamsMax = flags.number('max-concurrent-streams');
  const minTime = flags.number('grpc-keepalive-min-time');
  const allowed = (name: string): readonly string[] => unlessEmpty(flags.list(name)) ?? ['*'];
  return {
    clientUrls: requiredUrls(flags, 'listen-client-urls'),
    httpUrls: flags.list('listen-client-http-urls'),
    metricsUrls: flags.list('listen-metrics-urls'),
    keyspaceUrls: readKeyspaceUrls(flags, 'listen-keyspace'),
    cors: flags.list('cors'),
    hostWhitelist: allowed('host-whitelist'),
    gateway: flags.boolean('enable-grpc-gateway'),
    ...(streamsMax > 0 ? { streamsMax } : {}),
    keepAlive: {
      ...(minTime > 0 ? { minTime } : {}),
      interval: flags.number('grpc-keepalive-interval'),
      timeout: flags.number('grpc-keepalive-timeout'),
    },
    measureHandling: flags.text('metrics') === 'extensive',
  };
}

/** Parses items such as `orders=http://a:1`. A name occurs once for each of its URLs. */
function readKeyspaceUrls(flags: Flags, flag: string): KeyspaceUrls {
  const urls = new Map<string, string[]>();
  for (const item of flags.list(flag)) {
    const invalid = (cure: string): FlagError =>
      new FlagError(`invalid value ${JSON.stringify(item)} for ${flags.origin(flag)}: ${cure}`);
    const [, name, url] = /^([A-Za-z][\w-]{0,62})=(.*)$/.exec(item) ?? [];
    if (name === undefined || name === 'default') throw invalid('each item is NAME=URL, with the name of a sharded keyspace');
    urls.getOrInsert(name, []).push(normalizeUrl(url!, invalid));
  }
  return Object.fromEntries(urls);
}

function readAdvertisedKeyspaces(flags: Flags, listened: KeyspaceUrls): KeyspaceUrls {
  const advertised = readKeyspaceUrls(flags, 'advertise-keyspace');
  const unserved = Object.keys(advertised).find((name) => !Object.hasOwn(listened, name));
  if (unserved === undefined) return { ...listened, ...advertised };
  throw new FlagError(
    `${flags.origin('advertise-keyspace')} names ${unserved}, which has no listener: add it to --listen-keyspace`,
  );
}

function readMembership(flags: Flags): MembershipSettings {
  const listenPeerUrls = requiredUrls(flags, 'listen-peer-urls');
  const advertisePeerUrls = unlessEmpty(flags.list('initial-advertise-peer-urls'));
  const socket = [...listenPeerUrls, ...(advertisePeerUrls ?? [])].find((url) => splitUrl(url).transport === 'unix');
  if (socket !== undefined)
    throw new FlagError(`peers cannot use the Unix socket ${socket}: use http://HOST:PORT or https://HOST:PORT`);
  const token = flags.text('initial-cluster-token');
  const protocol = flags.text('protocol') as ProtocolName;
  const learnersMax = flags.number('max-learners');
  return {
    listenPeerUrls,
    initial: {
      cluster: unlessEmpty(parseCluster(flags.list('initial-cluster'), flags.origin('initial-cluster'))),
      advertisePeerUrls,
      state: flags.text('initial-cluster-state') === 'existing' || flags.boolean('join') ? 'existing' : 'new',
      joinsByName: flags.boolean('join'),
      token: flags.has('initial-cluster-token') ? token : undefined,
    },
    protocol: flags.has('protocol') ? protocol : undefined,
    secret: readSecret(flags.text('secret-file')),
    secretFile: flags.text('secret-file') || undefined,
    strictReconfigCheck: flags.boolean('strict-reconfig-check'),
    learnersMax: flags.has('max-learners') ? learnersMax : undefined,
    forceNewCluster: flags.boolean('force-new-cluster'),
    ...(readSelfHeal(flags) && { selfHeals: true }),
  };
}

function readSelfHeal(flags: Flags): boolean {
  if (!flags.boolean('self-heal')) return false;
  const other = ['join', 'move-to-tls'].find((flag) => flags.boolean(flag));
  if (other === undefined) return true;
  throw new FlagError(`${flags.origin('self-heal')} cannot be combined with ${flags.origin(other)}: leave one of them out`);
}

/** Parses items such as `n1=http://a:1`. A name occurs once for each of its URLs. */
export function parseCluster(items: readonly string[], origin: string): InitialMember[] {
  const members = new Map<string, string[]>();
  const seen = new Set<string>();
  for (const item of items) {
    const invalid = (): FlagError =>
      new FlagError(`invalid value ${JSON.stringify(item)} for ${origin}: each member is NAME=http://HOST:PORT`);
    const match = /^([^=]+)=(https?:.*)$/.exec(item);
    if (match === null) throw invalid();
    const [name, url] = [match[1]!, normalizeUrl(match[2]!, invalid)];
    if (seen.has(url)) throw new FlagError(`--initial-cluster names the peer URL ${url} twice: give each member its own`);
    seen.add(url);
    if (!members.has(name)) members.set(name, []);
    members.get(name)!.push(url);
  }
  return [...members].map(([name, peerUrls]) => ({ name, peerUrls: peerUrls.sort() }));
}

function refusePlainBeyondLoopback(urls: readonly string[]): void {
  const exposed = urls
    .map(splitUrl)
    .find(({ secure, transport, address }) => !secure && transport === 'tcp' && !isLoopback(address));
  if (exposed === undefined) return;
  throw new FlagError(
    `${exposed.url} listens beyond loopback without TLS: anyone there could read and write; use https:// or a loopback address, or accept it with --insecure (ETCD_INSECURE=true)`,
  );
}

function readSecret(file: string): RotatingSecret | undefined {
  if (file === '') return undefined;
  let secret: Uint8Array;
  try {
    secret = readFileSync(file);
  } catch (error) {
    throw new FlagError(`cannot read --secret-file ${file}: ${error instanceof Error ? error.message : String(error)}`);
  }
  if (secret.length >= SECRET_BYTES_MIN) return followSecretFile(file, secret);
  throw new FlagError(
    `the secret in ${file} is shorter than ${SECRET_BYTES_MIN} bytes: make one with  head -c 32 /dev/urandom > ${file}`,
  );
}

function requiredUrls(flags: Flags, name: string): readonly string[] {
  const urls = flags.list(name);
  if (urls.length === 0) throw new FlagError(`${flags.origin(name)} is empty: give a URL such as http://HOST:PORT`);
  return urls;
}

const unlessEmpty = <T>(items: readonly T[]): readonly T[] | undefined => (items.length === 0 ? undefined : items);
