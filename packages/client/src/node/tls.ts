// The certificates of a client, and the reasons why a handshake fails. Files are read again for each new connection, so a renewed
// certificate is used without a restart. One that a server would refuse leaves the working one in use.

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls';
import { type CertificateSet, renewalDefect } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';

/** Each of `ca`, `cert` and `key` is PEM as text or bytes, or the path of a file. */
export interface TlsOptions {
  /** The authorities to trust. The default is those that Node.js trusts. */
  readonly ca?: string | Uint8Array | undefined;
  /** The client's own certificate, for a server that asks for one. It needs `key`. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined;
  /** The name that the server's certificate must have. The default is the endpoint's host. */
  readonly servername?: string | undefined;
  /** Accepts any server. The traffic is encrypted, but whoever can intercept it can pose as the server. */
  readonly insecureSkipVerify?: boolean | undefined;
}

type Pems = { readonly [Name in 'ca' | 'cert' | 'key']: string | undefined };

const UNKNOWN_AUTHORITY = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_SIGNATURE/;

const settingsByOptions = new WeakMap<TlsOptions, TlsSettings>();

/** Clients that are given the same object share its working certificate, so one that is created after a bad renewal still connects. */
export function tlsSettingsOf(options: TlsOptions): TlsSettings {
  const settings = settingsByOptions.get(options) ?? new TlsSettings(options);
  settingsByOptions.set(options, settings);
  return settings;
}

export class TlsSettings {
  readonly #options: TlsOptions;
  #pems: Pems;
  #context: SecureContext;
  /** Files whose only known defect is that `ca` has not signed `cert`. */
  #unsigned: { readonly pems: Pems; readonly context: SecureContext } | undefined;

  /** Throws a TypeError that names the option which cannot be used. */
  constructor(options: TlsOptions) {
    if ((options.cert === undefined) !== (options.key === undefined)) {
      throw new TypeError('tls: cert and key belong together; give both or neither');
    }
    this.#options = options;
    this.#pems = readPems(options);
    this.#context = contextOf(this.#pems);
  }

  connectionOptions(): ConnectionOptions {
    this.#reload();
    const { servername, insecureSkipVerify } = this.#options;
    return {
      secureContext: this.#context,
      ALPNProtocols: ['h2'],
      ...(servername === undefined ? {} : { servername }),
      ...(insecureSkipVerify === true ? { rejectUnauthorized: false } : {}),
    };
  }

  /** A server that the working authorities do not know has changed its authority, and may still accept our certificate. */
  noteFailure({ code = '' }: NodeJS.ErrnoException): void {
    if (this.#unsigned === undefined || !UNKNOWN_AUTHORITY.test(code)) return;
    ({ pems: this.#pems, context: this.#context } = this.#unsigned);
  }

  #reload(): void {
    this.#unsigned = undefined;
    try {
      const pems = readPems(this.#options);
      if (pems.ca === this.#pems.ca && pems.cert === this.#pems.cert && pems.key === this.#pems.key) return;
      const context = contextOf(pems);
      const sets = { working: certificatesOf(this.#pems), renewed: certificatesOf(pems) };
      const defect = renewalDefect(sets, { usages: ['clientAuth'] }, Date.now());
      if (defect?.kind === 'untrusted') this.#unsigned = { pems, context };
      if (defect !== undefined) return;
      this.#context = context;
      this.#pems = pems;
    } catch (error) {
      // While files are being replaced, one may be missing or not match the other. The last good set stays in use.
      if (!(error instanceof TypeError)) throw error;
    }
  }
}

const readPems = ({ ca, cert, key }: TlsOptions): Pems => ({
  ca: readPem('ca', ca),
  cert: readPem('cert', cert),
  key: readPem('key', key),
});

const certificatesOf = ({ ca, cert = '' }: Pems): CertificateSet<X509Certificate> => ({
  chain: certificatesIn(cert),
  authorities: ca === undefined ? undefined : certificatesIn(ca),
});

/** A block that has begun and not ended is an error, as in a file that is still being written. */
const certificatesIn = (pem: string): readonly X509Certificate[] =>
  pem
    .split(/(?=-----BEGIN )/)
    .filter((block) => /^-----BEGIN (TRUSTED )?CERTIFICATE/.test(block))
    .map((block) => naming('a certificate is incomplete', () => new X509Certificate(block)));

/** A longer string is more likely a key in another encoding than a path, and must not appear in a message. */
const SHOWN_PATH_LENGTH_MAX = 160;

function readPem(name: string, source: string | Uint8Array | undefined): string | undefined {
  if (source === undefined) return undefined;
  if (typeof source !== 'string') return Buffer.from(source).toString();
  if (source.includes('-----BEGIN')) return source;
  try {
    return readFileSync(source, 'utf8');
  } catch (error) {
    const shown = source.length > SHOWN_PATH_LENGTH_MAX ? 'it' : source;
    throw new TypeError(`tls.${name}: ${shown} is neither PEM nor a readable file (${(error as NodeJS.ErrnoException).code})`);
  }
}

function contextOf(pems: Pems): SecureContext {
  // Node.js would take an empty or damaged `ca` in silence.
  for (const name of ['ca', 'cert'] as const) {
    const pem = pems[name];
    if (pem !== undefined) naming(`tls.${name} holds no certificate in PEM`, () => new X509Certificate(pem));
  }
  if (pems.key === '') throw new TypeError('tls.key is empty');
  // As in etcd's client, an intermediate authority is trusted without its root.
  const options = { ...pems, allowPartialTrustChain: pems.ca !== undefined };
  return naming('tls.key is not the unencrypted private key of tls.cert', () => createSecureContext(options));
}

function naming<T>(problem: string, make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw new TypeError(`${problem} (${reasonOf(error as Error)})`, { cause: error });
  }
}

/** OpenSSL's messages include addresses and source files, so its short `reason` is preferred. */
const reasonOf = (error: Error & { readonly reason?: string }): string => error.reason ?? error.message.trim();

const CURES: readonly (readonly [code: RegExp, cure: string, detailCode?: MessageCode])[] = [
  [/ALTNAME/, 'connect by a name in the certificate, or set tls.servername', 'error.tls-name'],
  [UNKNOWN_AUTHORITY, "set tls.ca to the authority of the server's certificate", 'error.tls-authority'],
  [/^CERT_(HAS_EXPIRED|NOT_YET_VALID)/, "renew the server's certificate, or correct this machine's clock", 'error.tls-expired'],
  [
    /ALERT.*(CERTIFICATE|UNKNOWN_CA|DECRYPT)/,
    'set tls.cert and tls.key to a valid certificate that the server trusts',
    'error.tls-client-certificate',
  ],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|ECONNRESET/, 'if the server does not use TLS, connect with http://'],
];

/** Describes an error that came after the socket had connected and before the server's first HTTP/2 frame. */
export function describeHandshakeFailure(error: NodeJS.ErrnoException): { message: string; detailCode: MessageCode | undefined } {
  const [, cure, detailCode] = CURES.find(([code]) => code.test(error.code ?? '')) ?? [];
  return { message: `TLS handshake failed: ${reasonOf(error)}${cure === undefined ? '' : `; ${cure}`}`, detailCode };
}
