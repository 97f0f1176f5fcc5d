// The TLS settings of one endpoint. They have the meanings of etcd's flags of the same names.
import type { SecureContextOptions } from 'node:tls';
import { type Millis, ownValue } from '@reknit/base';

export type TlsVersion = 'TLS1.2' | 'TLS1.3';

export interface TlsSettings {
  /** A PEM file with the certificate, followed by any intermediate certificates. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** The certificate that is shown when dialling. The default is `certFile`. */
  readonly clientCertFile?: string | undefined;
  readonly clientKeyFile?: string | undefined;
  /** The authorities that sign the other side's certificates, instead of the usual public ones. It implies `clientCertAuth`. */
  readonly trustedCaFile?: string | undefined;
  /** Whether clients must show a certificate. */
  readonly clientCertAuth?: boolean | undefined;
  /** The other side's certificate must have one of these common names. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** The other side's certificate must be valid for one of these host names or IP addresses. */
  readonly allowedHostnames?: readonly string[] | undefined;
  /** A revocation list in DER, or any number of them in PEM. */
  readonly crlFile?: string | undefined;
  /** Whether a client's certificate that names hosts must name the address that the client connects from. */
  readonly checkClientAddress?: boolean | undefined;
  /** Whether any server certificate is accepted when dialling, as self-signed peers need. */
  readonly skipVerify?: boolean | undefined;
  /** The default is TLS 1.2. */
  readonly minVersion?: TlsVersion | undefined;
  readonly maxVersion?: TlsVersion | undefined;
  /** The suites for TLS 1.2, by their names in Go. The suites of TLS 1.3 cannot be chosen. */
  readonly cipherSuites?: readonly string[] | undefined;
  /** How long an accepted connection may take to complete its handshake. The default is 10 s. */
  readonly handshakeTimeoutMs?: Millis | undefined;
}

/** The settings, or the files that they name, cannot be used. */
export class TlsError extends Error {
  override readonly name: string = 'TlsError';
  readonly problem: string;
  readonly hint: string;

  constructor(problem: string, hint: string) {
    super(`${problem}; ${hint}`);
    this.problem = problem;
    this.hint = hint;
  }
}

const TLS13_SUITES = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

/** OpenSSL's name for each suite that Go knows. It skips those that it was built without, such as RC4 and 3DES. */
const OPENSSL_NAMES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(TLS13_SUITES.map((name) => [name, name])),
  ...suitesOf('TLS_RSA_WITH_', ''),
  ...suitesOf('TLS_ECDHE_RSA_WITH_', 'ECDHE-RSA-'),
  ...suitesOf('TLS_ECDHE_ECDSA_WITH_', 'ECDHE-ECDSA-'),
};

function suitesOf(goPrefix: string, opensslPrefix: string): Record<string, string> {
  const chacha = { CHACHA20_POLY1305: 'CHACHA20-POLY1305', CHACHA20_POLY1305_SHA256: 'CHACHA20-POLY1305' };
  const ciphers = {
    RC4_128_SHA: 'RC4-SHA',
    '3DES_EDE_CBC_SHA': 'DES-CBC3-SHA',
    AES_128_CBC_SHA: 'AES128-SHA',
    AES_256_CBC_SHA: 'AES256-SHA',
    AES_128_CBC_SHA256: 'AES128-SHA256',
    AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
    AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
    ...(opensslPrefix === '' ? {} : chacha),
  };
  return Object.fromEntries(Object.entries(ciphers).map(([go, openssl]) => [goPrefix + go, opensslPrefix + openssl]));
}

/** Throws TlsError if the settings contradict each other. It reads no file. */
export function checkTlsSettings(settings: TlsSettings): void {
  const { certFile, keyFile, clientCertFile, clientKeyFile, minVersion, maxVersion, cipherSuites = [] } = settings;
  checkPair(certFile, keyFile);
  checkPair(clientCertFile, clientKeyFile);
  if ((settings.allowedCommonNames ?? []).length > 0 && (settings.allowedHostnames ?? []).length > 0)
    throw new TlsError('allowed common names and allowed host names exclude each other', 'give only one of the two lists');
  if (minVersion === 'TLS1.3' && maxVersion === 'TLS1.2')
    throw new TlsError('the minimum version TLS1.3 is above the maximum version TLS1.2', 'change one of them');
  if (minVersion === 'TLS1.3' && cipherSuites.length > 0)
    throw new TlsError('cipher suites cannot be chosen when only TLS1.3 is allowed', 'leave them out, or allow TLS1.2');
  const unknown = cipherSuites.find((name) => ownValue(OPENSSL_NAMES, name) === undefined);
  if (unknown !== undefined)
    throw new TlsError(
      `the cipher suite ${JSON.stringify(unknown)} is not known`,
      'use the names that Go uses, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
    );
}

/** A key that was pasted in place of its path must not reach a log. */
export const printablePath = (file: string): string => (file.includes('-----BEGIN') ? '<a file whose path is PEM text>' : file);

function checkPair(certFile: string | undefined, keyFile: string | undefined): void {
  if ((certFile === undefined) === (keyFile === undefined)) return;
  const problem =
    certFile === undefined
      ? `the key ${printablePath(keyFile!)} has no certificate`
      : `the certificate ${printablePath(certFile)} has no key`;
  throw new TlsError(problem, 'give both files');
}

/** Translates the versions and cipher suites into Node's options. */
export function protocolOptions({ minVersion, maxVersion, cipherSuites = [] }: TlsSettings): SecureContextOptions {
  const ciphers = new Set([...cipherSuites.map((name) => OPENSSL_NAMES[name]), ...TLS13_SUITES]);
  return {
    minVersion: minVersion === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2',
    maxVersion: maxVersion === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3',
    ...(cipherSuites.length === 0 ? {} : { ciphers: [...ciphers].join(':') }),
  };
}
