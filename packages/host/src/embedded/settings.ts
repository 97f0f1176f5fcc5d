// Translates between the options of `startMember` and the flags of `reknit node`: the options into settings, and the advice in errors back.
import { ownValue, utf8Encode } from '@reknit/base';
import { storageFlagsOf } from '@reknit/config';
import { MEMBER_DEFAULTS, StartError } from '@reknit/store';
import { FlagError } from '../member/flags/flag-values.js';
import { Flags, type FlagWarning, flagsFromWords, type GivenFlag } from '../member/flags/given-flags.js';
import { readSettings } from '../member/flags/read-settings.js';
import type { MemberSettings } from '../member/flags/settings.js';
import type { EmbeddedMemberOptions } from './options.js';

const OPTION_OF_FLAG: Readonly<Record<string, keyof EmbeddedMemberOptions>> = {
  name: 'name',
  'data-dir': 'storage',
  'initial-cluster': 'cluster',
  'initial-advertise-peer-urls': 'cluster',
  'listen-peer-urls': 'cluster',
  'listen-client-urls': 'clientAddress',
  'initial-cluster-token': 'token',
  'initial-cluster-state': 'join',
  join: 'join',
  'self-heal': 'selfHeal',
  'secret-file': 'secret',
  protocol: 'protocol',
  insecure: 'insecure',
  'election-timeout': 'electionTimeoutMs',
  'heartbeat-interval': 'heartbeatIntervalMs',
  'continuous-backup': 'backup',
  'log-level': 'log',
  'log-format': 'log',
  'log-outputs': 'log',
};
const PROCESS_FLAGS: readonly string[] = ['config-file', 'directory-record', 'fault-switches', 'json', 'version', 'help', 'h'];

/** Rejects with FlagError. The `ETCD_*` variables are not read, because they are the application's. */
export async function settingsOf(options: EmbeddedMemberOptions, warnings: FlagWarning[]): Promise<MemberSettings> {
  const { name, secret, electionTimeoutMs: electionTimeout = MEMBER_DEFAULTS.electionTimeout } = options;
  const sources = [flagsOf(options), flagsFromWords(await storageFlags(options)), furtherFlags(options)];
  const { limits, membership, ...settings } = await readSettings(new Flags(sources, warnings), warnings);
  const cluster = Object.entries(options.cluster).map(([each, address]) => ({ name: each, peerUrls: [urlOf(options, address)] }));
  // These options allow more than their flags do.
  return {
    ...settings,
    name,
    limits: { ...limits, electionTimeout, heartbeatInterval: options.heartbeatIntervalMs ?? electionTimeout / 10 },
    membership: {
      ...membership,
      initial: { ...membership.initial, cluster },
      secret: typeof secret === 'string' ? utf8Encode(secret) : secret,
    },
  };
}

export const urlOf = ({ tls }: EmbeddedMemberOptions, address: string): string =>
  `${tls === undefined ? 'http' : 'https'}://${address}`;

function flagsOf(options: EmbeddedMemberOptions): readonly GivenFlag[] {
  const { tls, backup, listen } = options;
  const values = {
    'data-dir': options.storage.directory,
    'listen-client-urls': urlOf(options, listen?.client ?? options.clientAddress),
    'advertise-client-urls': listen?.client && urlOf(options, options.clientAddress),
    'listen-peer-urls': urlOf(options, listen?.peer ?? options.cluster[options.name]!),
    'initial-advertise-peer-urls': listen?.peer && urlOf(options, options.cluster[options.name]!),
    'initial-cluster-token': options.token ?? MEMBER_DEFAULTS.token,
    protocol: options.protocol,
    insecure: options.insecure,
    join: options.join,
    'self-heal': options.selfHeal,
    'continuous-backup': backup && JSON.stringify(typeof backup === 'string' ? { to: backup } : backup),
    ...(tls && {
      ...{ 'trusted-ca-file': tls.ca, 'cert-file': tls.cert, 'key-file': tls.key, 'client-cert-auth': true },
      ...{ 'peer-trusted-ca-file': tls.ca, 'peer-cert-file': tls.cert, 'peer-key-file': tls.key },
      // Peers also prove the secret, so a host with several addresses may dial from any.
      'peer-skip-client-san-verification': true,
    }),
  };
  return Object.entries(values).flatMap(([spelling, value]) =>
    value === undefined ? [] : [{ spelling, text: String(value), origin: OPTION_OF_FLAG[spelling] ?? 'tls' }],
  );
}

async function storageFlags({ autoCompaction, quota }: EmbeddedMemberOptions): Promise<readonly string[]> {
  if (autoCompaction === undefined && quota === undefined) return [];
  const { parseSection } = await import('@reknit/config/read');
  const parsed = parseSection('cluster', JSON.stringify({ autoCompaction, quota }), process.cwd());
  if (parsed.ok) return storageFlagsOf(parsed.value);
  throw new FlagError(parsed.problem);
}

/** `--listen-peer-urls` is allowed beside its option, because it takes several addresses. */
function furtherFlags({ flags = [] }: EmbeddedMemberOptions): readonly GivenFlag[] {
  const given = flagsFromWords(flags);
  for (const { spelling } of given) {
    const option = spelling === 'listen-peer-urls' ? undefined : ownValue(OPTION_OF_FLAG, spelling);
    if (option !== undefined) throw new FlagError(`flags has --${spelling}; use the option ${option}`);
    if (PROCESS_FLAGS.includes(spelling)) throw new FlagError(`flags has --${spelling}, which only  reknit node  takes`);
  }
  return given;
}

/** Returns the error with the options of `startMember` in the place of the flags that it names. */
export function withOptionNames(error: StartError, { listen }: EmbeddedMemberOptions): StartError {
  const reword = (text: string): string =>
    text.replace(/(?<=^| )--([a-z-]+)/g, (flag, name: string) => {
      const side = (['client', 'peer'] as const).find((each) => name === `listen-${each}-urls` && listen?.[each] !== undefined);
      const option = side === undefined ? ownValue(OPTION_OF_FLAG, name) : `listen.${side}`;
      return option === undefined ? flag : `\`${option === 'join' ? 'join: true' : option}\``;
    });
  const { code, message, hint, cause } = error;
  return new StartError(code, reword(message.slice(0, -`; ${hint}`.length)), reword(hint), cause === undefined ? {} : { cause });
}
