// Decides who may ask. Other users of the machine can reach the port, and any web page can make a browser send requests to it.
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';
import { parseJson } from '@reknit/base';
import type { DashboardSources, Grant } from '@reknit/host/agent';
import { Refused } from './refusal.js';

/** The largest action has a reason of 1000 characters. */
const BODY_BYTES_MAX = 16 * 1024;
const BODY_WITHIN_MS = 5000;
/** Their port is not checked, because an SSH tunnel may have another one. No foreign page has such a name. */
const LOOPBACK_NAMES: readonly string[] = ['127.0.0.1', 'localhost', '[::1]'];

export const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};

/** A foreign `Host` is a name that an attacker has pointed at this address. @throws Refused */
export function requireOwnOrigin({ headers: { host = '', origin }, socket }: IncomingMessage): void {
  const secured = socket instanceof TLSSocket ? socket : undefined;
  const name = /^([\w.-]+|\[[\da-f:]+\])(?::\d{1,5})?$/.exec(host.toLowerCase())?.[1];
  if (name === undefined || !(LOOPBACK_NAMES.includes(name) || (secured !== undefined && isCertifiedAs(secured, name))))
    throw new Refused('foreign', 'the Host header does not name this dashboard; use the address that  reknit dashboard  prints');
  if (origin !== undefined && origin !== `${secured === undefined ? 'http' : 'https'}://${host}`)
    throw new Refused('foreign', 'requests from other web pages are refused');
}

function isCertifiedAs(socket: TLSSocket, name: string): boolean {
  const certificate = socket.getX509Certificate();
  const address = name.replace(/^\[|\]$/g, '');
  return (isIP(address) === 0 ? certificate?.checkHost(name) : certificate?.checkIP(address)) !== undefined;
}

/** @throws Refused */
export function requireGrant({ headers }: IncomingMessage, tokens: DashboardSources['tokens']): Grant {
  const token = /^Bearer (\S+)$/i.exec(headers.authorization ?? '')?.[1];
  const grant = token === undefined ? undefined : tokens.grantOf(token);
  if (grant === undefined) throw new Refused('login', 'the token is missing or has expired; get a link with  reknit dashboard');
  return grant;
}

/** Resolves with undefined if the body is not JSON. @throws Refused */
export function readJsonBody(request: IncomingMessage): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    const timer = setTimeout(() => request.destroy(), BODY_WITHIN_MS);
    request.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size <= BODY_BYTES_MAX) return void chunks.push(chunk);
      request.pause();
      reject(new Refused('too-large', `a request may have at most ${BODY_BYTES_MAX} bytes`));
    });
    request.once('end', () => resolve(parseJson(Buffer.concat(chunks).toString())));
    request.once('close', () => {
      clearTimeout(timer);
      reject(new Refused('invalid', 'the request is incomplete'));
    });
  });
}
