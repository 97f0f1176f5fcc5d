// The certificates that servers show: to a handshake that is made for this alone, and to the https probes, which shake hands anyway.
import type { X509Certificate } from 'node:crypto';
import { connect, type TLSSocket } from 'node:tls';
import type { Millis } from '@reknit/base';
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

function shownOn(socket: TLSSocket): Certificate | undefined {
  const shown = socket.getPeerX509Certificate();
  const certificate = shown && certificateIn(shown);
  return Number.isFinite(certificate?.startsAt) && Number.isFinite(certificate?.endsAt) ? certificate : undefined;
}

export interface TlsAddress {
  /** An IP address. */
  readonly host: string;
  readonly port: number;
  readonly serverName?: string | undefined;
}

/** Returns undefined if the handshake fails or is late. Nothing is sent after it, so the certificate need not be trusted. */
export async function askCertificate({ host, port, serverName }: TlsAddress): Promise<Certificate | 'refused' | undefined> {
  const socket = connect({ host, port, rejectUnauthorized: false, ...(serverName !== undefined && { servername: serverName }) });
  const { promise, resolve } = Promise.withResolvers<Certificate | 'refused' | undefined>();
  socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED' ? 'refused' : undefined));
  socket.once('close', () => resolve(undefined)).once('secureConnect', () => resolve(shownOn(socket)));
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
  shownToProbes.set(key, { at, certificate: shownOn(socket) });
  if (shownToProbes.size > PROBES_MAX) shownToProbes.delete(shownToProbes.keys().next().value!);
}

/** Returns the last one that this probe was shown and has accepted. */
export const probedCertificate = (url: string, serverName: string | undefined): Certificate | undefined =>
  shownToProbes.get(keyOf(url, serverName))?.certificate;
