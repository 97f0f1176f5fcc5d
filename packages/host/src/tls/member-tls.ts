// Turns the TLS flags of `reknit node` into its two endpoints. As in etcd, the scheme of a URL decides whether it uses TLS, and
// certificates that are given win over `--auto-tls`.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from '@reknit/runtime';
import { checkTlsSettings, createTls, type Tls, TlsError, type TlsSettings } from '@reknit/runtime/node';
import { StartError } from '@reknit/store';
import { describeCertificates, writePem } from './certificate-files.js';
import { DAY, issueCertificate } from './issue.js';

export interface EndpointTlsSettings {
  readonly settings: TlsSettings;
  /** Whether a self-signed certificate is made when none is given. */
  readonly auto: boolean;
  /** The URLs that the endpoint listens on. */
  readonly urls: readonly string[];
  /** The URLs at which others reach it, if they differ. */
  readonly advertisedUrls?: readonly string[] | undefined;
}

export interface MemberTlsSettings {
  readonly client: EndpointTlsSettings;
  readonly peer: EndpointTlsSettings;
  readonly selfSignedValidityYears: number;
}

export interface MemberTlsOptions extends MemberTlsSettings {
  readonly dataDirectory: string;
  readonly log: Logger;
}

export interface MemberTls {
  readonly client: Tls | undefined;
  /** It exists even while the member listens without TLS, so that it can dial peers that have changed to TLS already. */
  readonly peer: Tls | undefined;
}

type Side = 'client' | 'peer';

/** Rejects with StartError. */
export async function openMemberTls(options: MemberTlsOptions): Promise<MemberTls> {
  try {
    return { client: await openSide('client', options), peer: await openSide('peer', options) };
  } catch (error) {
    if (error instanceof TlsError) throw new StartError('tls', error.problem, error.hint);
    throw error;
  }
}

async function openSide(side: Side, options: MemberTlsOptions): Promise<Tls | undefined> {
  const { settings, auto, urls, advertisedUrls = [] } = options[side];
  const { log } = options;
  checkTlsSettings(settings);
  const flag = side === 'peer' ? '--peer-' : '--';
  const secure = urls.find(isSecure);
  const hasCertificate = settings.certFile !== undefined || settings.keyFile !== undefined;
  if (secure !== undefined && !hasCertificate && !auto)
    throw new TlsError(
      `${secure} needs a certificate`,
      `give ${flag}cert-file and ${flag}key-file (reknit certs init makes them), or ${flag}auto-tls`,
    );
  const isConfigured = hasCertificate || auto || settings.trustedCaFile !== undefined || settings.clientCertAuth === true;
  if (!isConfigured) return undefined;
  if (secure === undefined)
    log.log('warn', 'TLS flags are given, but no URL begins with https://, so it listens without TLS', { urls });
  const effective = auto && !hasCertificate ? await withSelfSigned(side, options) : settings;
  return createTls(effective, { log, endpoint: side, hosts: hostsIn([...urls, ...advertisedUrls].filter(isSecure)) });
}

const isSecure = (url: string): boolean => /^(https|unixs):/.test(url);

async function withSelfSigned(side: Side, options: MemberTlsOptions): Promise<TlsSettings> {
  const { settings, urls } = options[side];
  const directory = join(options.dataDirectory, 'fixtures', side);
  const pair = { certFile: join(directory, 'cert.pem'), keyFile: join(directory, 'key.pem') };
  if (!isReusable(pair.certFile, pair.keyFile)) {
    const notAfter = Date.now() + options.selfSignedValidityYears * 365 * DAY;
    const { cert, key } = await issueCertificate({
      commonName: `reknit-${side}`,
      purpose: 'server',
      hosts: hostsIn(urls),
      notAfter,
    });
    try {
      writePem(pair.keyFile, key, 'key');
      writePem(pair.certFile, cert, 'certificate');
    } catch (error) {
      throw new TlsError(`cannot write a certificate to ${directory}: ${(error as Error).message}`, 'check --data-dir');
    }
    options.log.log('info', 'created a self-signed certificate', { certFile: pair.certFile });
  }
  if (side === 'client') return { ...settings, ...pair };
  // No authority signs such peers, so their certificates cannot be checked. They still prove the cluster's secret.
  const { minVersion, maxVersion, cipherSuites, handshakeTimeoutMs, trustedCaFile, clientCertAuth } = settings;
  const { crlFile, allowedCommonNames = [], allowedHostnames = [] } = settings;
  const limitsNames = allowedCommonNames.length + allowedHostnames.length > 0;
  if (trustedCaFile !== undefined || clientCertAuth === true || crlFile !== undefined || limitsNames)
    options.log.log('warn', "with --peer-auto-tls the peers' certificates are not checked; give --peer-cert-file to check them");
  return { ...pair, minVersion, maxVersion, cipherSuites, handshakeTimeoutMs, skipVerify: true };
}

function isReusable(certFile: string, keyFile: string): boolean {
  return existsSync(certFile) && existsSync(keyFile) && describeCertificates(certFile)[0]!.notAfter > Date.now();
}

/** A listener on all addresses is reached at least through loopback. */
function hostsIn(urls: readonly string[]): readonly string[] {
  const hosts = urls.filter((url) => url.startsWith('http')).map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ''));
  return [...new Set(hosts.flatMap((host) => (host === '0.0.0.0' || host === '::' ? ['localhost', '127.0.0.1', '::1'] : host)))];
}
