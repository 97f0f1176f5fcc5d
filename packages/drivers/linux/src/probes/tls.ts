// The TLS options of a probe, and what a failed handshake means.

import type { RequestOptions } from 'node:https';
import type { SecureContext } from 'node:tls';
import { messageOf } from '@reknit/base';
import type { TlsSpec } from '@reknit/diagnosis';
import { readBytes } from '../files/guarded-fs.js';

export type TlsOptions = Pick<RequestOptions, 'rejectUnauthorized' | 'ca' | 'allowPartialTrustChain' | 'servername'> & {
  readonly secureContext?: SecureContext;
};

const LOOPBACK = /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/;

/** The last content of each CA file, by declared path. A file that is being replaced must not make a healthy program look ill. */
const lastRead = new Map<string, string>();

/** @throws when the file of `ca` has never been readable */
export function tlsOptions(url: string, { insecure, ca, serverName }: TlsSpec = {}): TlsOptions {
  const { protocol, hostname } = new URL(url);
  if (protocol !== 'https:') return {};
  const acceptsAny = insecure ?? (ca === undefined && serverName === undefined && LOOPBACK.test(hostname));
  return {
    ...(acceptsAny ? { rejectUnauthorized: false } : {}),
    ...(ca === undefined ? {} : { ca: readAuthorities(ca), allowPartialTrustChain: true }),
    ...(serverName === undefined ? {} : { servername: serverName }),
  };
}

/** The file is read for each probe, so that a renewed one counts at once. */
function readAuthorities(path: string): string {
  try {
    const text = readBytes(path).toString();
    if (!/-----END [A-Z0-9 ]{0,8}CERTIFICATE-----/.test(text)) throw new Error('it holds no certificate in PEM format');
    lastRead.set(path, text);
    return text;
  } catch (cause) {
    const known = lastRead.get(path);
    if (known !== undefined) return known;
    throw new Error(`tls.ca ${path} cannot be used: ${messageOf(cause)}`, { cause });
  }
}

const NOT_ACCEPTED = /^(?!ERR_SSL).*CERT|^UNABLE_TO_VERIFY/;

/** Either side may have refused the other's. The code and the message are OpenSSL's. */
export const isAboutCertificate = ({ code = '', message }: NodeJS.ErrnoException): boolean =>
  NOT_ACCEPTED.test(code) || message.includes('certificate');

/** Returns cause and cure in one line, or undefined if the error is not about TLS. */
export function tlsFailure(error: Error): string | undefined {
  const code = 'code' in error ? String(error.code) : '';
  const refused = `its certificate is not accepted (${error.message.trim()})`;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `${refused}: set tls.serverName to a name that it carries`;
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') return `${refused}: renew it, or check the clock`;
  if (NOT_ACCEPTED.test(code)) return `${refused}: set tls.ca to the file of its issuer, or tls.insecure`;
  if (/wrong version number|packet length too long/.test(error.message)) return 'it does not speak TLS: use http:// in the URL';
  return undefined;
}
