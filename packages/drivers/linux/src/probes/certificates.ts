// The certificates that servers show: to a handshake that is made for this alone, and to the https probes, which shake hands anyway.
import type { X509Certificate } from 'node:crypto';
import { connect, type TLSSocket } from 'node:tls';
import { attempt, type Millis } from '@reknit/base';
import { within } from '../files/lanes.js';

export interface Certificate {
  /** Its common name, and then its other names. They are the server's text. */
  readonly names: readonly string[];
  readonly startsAt: number;
  readonly endsAt: number;
}

const HANDSHAKE_MS: Millis = 2000;
const NAMES_MAX = 100;
/** A probe may run every second, and reading a certificate costs about as much as the rest of it. */
const READ_EVERY_MS: Millis = 4000;
/** Only probes of past declarations reach this, and the oldest then gives way. */
const PROBES_MAX = 4096;

export function certificateIn({ subject = '', subjectAltName = '', validFromDate, validToDate }: X509Certificate): Certificate {
  const found = [...subject.matchAll(/^CN=(.+)$/gm), ...subjectAltName.matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g)];
  const names = found.map(([, name]) => name!.replace(/\p{C}/gu, '?').slice(0, 253));
  return { names: [...new Set(names)].slice(0, NAMES_MAX), startsAt: validFromDate.getTime(), endsAt: validToDate.getTime() };
}

function readable(shown: X509Certificate | undefined): Certificate | undefined {
  const certificate = shown && certificateIn(shown);
  return Number.isFinite(certificate?.startsAt) && Number.isFinite(certificate?.endsAt) ? certificate : undefined;
}

/** What a handshake shows beside the certificate. */
export interface ShownCertificate extends Certificate {
  readonly issuer: string;
  /** It is valid for the name or address that was asked for. */
  readonly fitsName: boolean;
  /** `alone`: the server has not sent the certificate of its issuer, and this process does not have that either. */
  readonly distrust: 'self-signed' | 'alone' | 'unknown-root' | undefined;
}

const DISTRUST: Readonly<Record<string, ShownCertificate['distrust']>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: 'self-signed',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'alone',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'unknown-root',
  SELF_SIGNED_CERT_IN_CHAIN: 'unknown-root',
};

function withTrust(socket: TLSSocket, { host, serverName }: TlsAddress): ShownCertificate | undefined {
  const shown = socket.getPeerX509Certificate();
  const certificate = readable(shown);
  if (shown === undefined || certificate === undefined) return undefined;
  const issuer = (/^CN=(.+)$/m.exec(shown.issuer ?? '')?.[1] ?? '?').replace(/\p{C}/gu, '?').slice(0, 100);
  const fitsName = attempt(() => (serverName === undefined ? shown.checkIP(host) : shown.checkHost(serverName))) !== undefined;
  return { ...certificate, issuer, fitsName, distrust: DISTRUST[String(socket.authorizationError)] };
}

export interface TlsAddress {
  /** An IP address. */
  readonly host: string;
  readonly port: number;
  readonly serverName?: string | undefined;
}

/** Returns undefined if the handshake fails or is late. Nothing is sent after it, so the certificate need not be trusted. */
export async function askCertificate(address: TlsAddress): Promise<ShownCertificate | 'refused' | undefined> {
  const { host, port, serverName } = address;
  const socket = connect({ host, port, rejectUnauthorized: false, ...(serverName !== undefined && { servername: serverName }) });
  const { promise, resolve } = Promise.withResolvers<ShownCertificate | 'refused' | undefined>();
  socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED' ? 'refused' : undefined));
  socket.once('close', () => resolve(undefined)).once('secureConnect', () => resolve(withTrust(socket, address)));
  const answer = await within(HANDSHAKE_MS, promise);
  // A server logs a connection that is reset, and may log one that ends without TLS's own farewell.
  if (typeof answer === 'object') socket.unref().resume().end();
  setTimeout(() => socket.destroy(), typeof answer === 'object' ? HANDSHAKE_MS : 0).unref();
  return answer;
}

const shownToProbes: Map<string, { readonly at: Millis; readonly certificate: Certificate | undefined }> = new Map();

const keyOf = (url: string, serverName: string = ''): string => `${url} ${serverName}`;

export function noteProbedCertificate(url: string, serverName: string | undefined, socket: TLSSocket): void {
  const [key, at] = [keyOf(url, serverName), performance.now()];
  if (at - (shownToProbes.get(key)?.at ?? Number.NEGATIVE_INFINITY) < READ_EVERY_MS) return;
  shownToProbes.set(key, { at, certificate: readable(socket.getPeerX509Certificate()) });
  if (shownToProbes.size > PROBES_MAX) shownToProbes.delete(shownToProbes.keys().next().value!);
}

/** Returns the last one that this probe was shown and has accepted. */
export const probedCertificate = (url: string, serverName: string | undefined): Certificate | undefined =>
  shownToProbes.get(keyOf(url, serverName))?.certificate;
