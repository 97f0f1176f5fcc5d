// Reads certificates, keys and revocation lists. No message quotes a file's content.
import { constants, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { CertificateSet } from '@reknit/base';
import { type IssuerAndSerial, revokedCertificates } from './revocation-list.js';
import { printablePath, protocolOptions, TlsError, type TlsSettings } from './settings.js';

export interface Credentials extends CertificateSet<X509Certificate> {
  readonly context: SecureContext;
}

/** Sessions are never resumed or renegotiated, so that every connection is checked against the files of its own time. */
const SECURE_OPTIONS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/** Throws TlsError. */
export function loadCredentials(settings: TlsSettings): Credentials {
  const { certFile, keyFile, trustedCaFile } = settings;
  const { chain = [], key } = certFile === undefined || keyFile === undefined ? {} : readPair(certFile, keyFile);
  const authorities = trustedCaFile === undefined ? undefined : readCertificates(trustedCaFile);
  try {
    const context = createSecureContext({
      ...(key === undefined ? {} : { cert: chain.join(''), key }),
      // As in etcd, an intermediate authority is trusted without its root, which would admit all that the root has signed.
      ...(authorities === undefined ? {} : { ca: authorities.map(String), allowPartialTrustChain: true }),
      ...protocolOptions(settings),
      secureOptions: SECURE_OPTIONS,
      sessionIdContext: 'reknit',
      honorCipherOrder: true,
    });
    return { context, chain, authorities };
  } catch (error) {
    throw new TlsError(
      `OpenSSL refuses ${certFile ?? 'the settings'}: ${opensslReason(error)}`,
      'use an EC key or an RSA key of at least 2048 bits, and at least one cipher suite with AES',
    );
  }
}

function readPair(
  certFile: string,
  keyFile: string,
): { readonly chain: readonly X509Certificate[]; readonly key: string | Buffer } {
  const chain = readCertificates(certFile);
  const key = readKey(keyFile);
  const own = chain[0]!;
  if (!own.checkPrivateKey(key))
    throw new TlsError(`the key ${keyFile} does not belong to the certificate ${certFile}`, 'give the two files of one pair');
  return { chain, key: key.export({ type: 'pkcs8', format: 'pem' }) };
}

/** Returns the certificates of a PEM file, of which there is at least one. Throws TlsError. */
export function readCertificates(file: string): readonly X509Certificate[] {
  const text = read(file).toString('latin1');
  try {
    const certificates = pemBlocks(text, 'CERTIFICATE').map((der) => new X509Certificate(der));
    if (certificates.length > 0) return certificates;
  } catch {
    throw new TlsError(`${file} holds an incomplete or damaged certificate`, 'copy the file again');
  }
  throw new TlsError(`${file} holds no certificate`, 'give a PEM file with a CERTIFICATE block');
}

function readKey(file: string): KeyObject {
  const bytes = read(file);
  try {
    // The empty passphrase keeps OpenSSL from asking for one on the terminal.
    return createPrivateKey({ key: bytes, passphrase: '' });
  } catch {
    throw new TlsError(`${file} holds no complete private key`, 'give a PEM file with a key that has no passphrase');
  }
}

/** Returns the revoked certificates. Throws TlsError. */
export function loadRevoked(file: string): ReadonlySet<IssuerAndSerial> {
  const bytes = read(file);
  try {
    const blocks = pemBlocks(bytes.toString('latin1'), 'X509 CRL');
    return new Set((blocks.length > 0 ? blocks : [bytes]).flatMap(revokedCertificates));
  } catch {
    throw new TlsError(`${file} holds no complete revocation list`, 'give an X.509 CRL in DER or PEM');
  }
}

/** Throws if a block begins and does not end, as in a file that is still being written. */
function pemBlocks(text: string, label: string): Buffer[] {
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----([\s\S]*?)-----END \1-----/g)];
  if (blocks.length !== text.split('-----BEGIN').length - 1) throw new Error('a PEM block is incomplete');
  return blocks.filter((block) => block[1] === label).map((block) => Buffer.from(block[2]!, 'base64'));
}

function read(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new TlsError(`cannot read ${printablePath(file)} (${code})`, 'check the path, and that this user may read the file');
  }
}

/** Returns the readable part of an OpenSSL error, without its codes and source lines. */
export function opensslReason(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if ('reason' in error && typeof error.reason === 'string') return error.reason;
  return /:SSL routines:[^:]*:([^:]+):/.exec(error.message)?.[1] ?? error.message;
}
