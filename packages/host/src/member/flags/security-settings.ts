// Reads the flags for TLS and for users. The files that they name are opened later, by the parts that use them.
import { parseDuration } from '@reknit/base';
import type { TlsVersion } from '@reknit/runtime/node';
import type { MemberTlsSettings } from '../../tls/member-tls.js';
import { FlagError, splitList } from './flag-values.js';
import { type Flags, type FlagWarning, ignoredSetting } from './given-flags.js';
import type { NetworkSettings } from './network-settings.js';
import type { AuthSettings } from './settings.js';

/** These defaults and bounds are etcd's. */
const TOKEN_TTL_MS = 300_000;
const BCRYPT_COST = { min: 4, max: 31, fallback: 10 };
const JWT_OPTIONS: readonly string[] = ['sign-method', 'priv-key', 'pub-key', 'ttl'];

export function readTlsSettings(
  flags: Flags,
  { listeners, membership, advertiseClientUrls, advertiseKeyspaceUrls }: NetworkSettings,
): MemberTlsSettings {
  /** Maps each field to the text of its flag, and leaves out the empty ones. */
  const texts = <Field extends string>(flagsByField: Record<Field, string>): Partial<Record<Field, string>> =>
    Object.fromEntries(
      Object.entries<string>(flagsByField)
        .map(([field, flag]) => [field, flags.text(flag)])
        .filter(([, text]) => text !== ''),
    );
  const versions = texts({ minVersion: 'tls-min-version', maxVersion: 'tls-max-version' });
  const shared = {
    ...(versions as Partial<Record<keyof typeof versions, TlsVersion>>),
    cipherSuites: flags.list('cipher-suites'),
  };
  return {
    client: {
      settings: {
        ...shared,
        ...texts({ certFile: 'cert-file', keyFile: 'key-file', trustedCaFile: 'trusted-ca-file', crlFile: 'client-crl-file' }),
        clientCertAuth: flags.boolean('client-cert-auth'),
        allowedCommonNames: [],
        allowedHostnames: flags.list('client-cert-allowed-hostname'),
        checkClientAddress: false,
      },
      auto: flags.boolean('auto-tls'),
      urls: [
        ...listeners.clientUrls,
        ...listeners.httpUrls,
        ...listeners.metricsUrls,
        ...Object.values(listeners.keyspaceUrls).flat(),
      ],
      advertisedUrls: [...advertiseClientUrls, ...Object.values(advertiseKeyspaceUrls).flat()],
    },
    peer: {
      settings: {
        ...shared,
        ...texts({
          certFile: 'peer-cert-file',
          keyFile: 'peer-key-file',
          clientCertFile: 'peer-client-cert-file',
          clientKeyFile: 'peer-client-key-file',
          trustedCaFile: 'peer-trusted-ca-file',
          crlFile: 'peer-crl-file',
        }),
        clientCertAuth: flags.boolean('peer-client-cert-auth'),
        allowedCommonNames: flags.list('peer-cert-allowed-cn'),
        allowedHostnames: flags.list('peer-cert-allowed-hostname'),
        checkClientAddress: !flags.boolean('peer-skip-client-san-verification'),
      },
      auto: flags.boolean('peer-auto-tls'),
      urls: membership.listenPeerUrls,
      advertisedUrls: membership.initial.advertisePeerUrls,
    },
    selfSignedValidityYears: flags.number('self-signed-cert-validity'),
  };
}

/** Throws FlagError. */
export function readMoveToTls(flags: Flags): boolean {
  if (!flags.boolean('move-to-tls')) return false;
  const urls = flags.list('listen-peer-urls');
  if (urls.length > 0 && urls.every((url) => url.startsWith('https:'))) return true;
  throw new FlagError(`${flags.origin('move-to-tls')} needs https:// in all --listen-peer-urls: change them, or leave it out`);
}

/** Throws FlagError. */
export function readAuthSettings(flags: Flags, warnings: FlagWarning[]): AuthSettings {
  const cost = flags.number('bcrypt-cost');
  const { min, max, fallback } = BCRYPT_COST;
  const inRange = cost >= min && cost <= max;
  if (!inRange)
    warnings.push(ignoredSetting(flags.origin('bcrypt-cost'), `it is not from ${min} to ${max}, so ${fallback} is used`));
  return {
    token: readToken(flags, warnings),
    bcryptCost: inRange ? cost : fallback,
    usersByCertificate: flags.boolean('client-cert-auth'),
  };
}

function readToken(flags: Flags, warnings: FlagWarning[]): AuthSettings['token'] {
  const origin = flags.origin('auth-token');
  const invalid = (cure: string): FlagError => new FlagError(`invalid value for ${origin}: ${cure}`);
  const [kind = 'simple', ...items] = splitList(flags.text('auth-token'));
  if (kind !== 'simple' && kind !== 'jwt') throw invalid('it begins with simple or jwt');
  const options = new Map<string, string>();
  for (const item of items) {
    const [, name, value] = /^([^=]+)=(.*)$/s.exec(item) ?? [];
    if (name === undefined || value === undefined) throw invalid('each option is NAME=VALUE');
    if (kind === 'jwt' && JWT_OPTIONS.includes(name)) options.set(name, value);
    else warnings.push(ignoredSetting(`${name} in ${origin}`, `${kind} tokens have no such option`));
  }
  if (kind === 'simple') return { kind, ttl: flags.number('auth-token-ttl') * 1000 || TOKEN_TTL_MS };
  if (flags.has('auth-token-ttl'))
    warnings.push(ignoredSetting(flags.origin('auth-token-ttl'), `jwt tokens use ttl= in ${origin}`));
  return readJwt(options, invalid);
}

function readJwt(options: ReadonlyMap<string, string>, invalid: (cure: string) => FlagError): AuthSettings['token'] {
  const signMethod = options.get('sign-method') ?? '';
  if (!/^([RPEH]S(256|384|512)|EdDSA)$/.test(signMethod))
    throw invalid('jwt needs sign-method=EdDSA, or RS, PS, ES or HS with 256, 384 or 512, as in sign-method=ES256');
  const [privateKeyFile, publicKeyFile] = [options.get('priv-key') || undefined, options.get('pub-key') || undefined];
  if (privateKeyFile === undefined && publicKeyFile === undefined) throw invalid('jwt needs priv-key=FILE or pub-key=FILE');
  const ttl = parseDuration(options.get('ttl') || '0');
  if (ttl === undefined) throw invalid('ttl is a duration, as in ttl=10m');
  return { kind: 'jwt', signMethod, privateKeyFile, publicKeyFile, ttl: ttl || TOKEN_TTL_MS };
}
