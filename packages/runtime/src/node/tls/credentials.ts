// Reads certificates, keys and revocation lists, and reads them again when their files have changed. Files that cannot be used,
// such as a new certificate beside the old key, leave the last good ones in force. No message quotes a file's content.
import { constants, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { Logger } from '../../logger.js';
import { revokedSerials } from './revocation-list.js';
import { printablePath, protocolOptions, TlsError, type TlsSettings } from './settings.js';

/** A value that is made from files. Each `current()` costs one `stat` for each file. */
export class Reloading<T> {
  readonly #files: readonly string[];
  readonly #load: () => T;
  readonly #log: Logger;
  #version: string;
  #value: T;

  /** Throws TlsError if the files cannot be used now. */
  constructor(files: readonly (string | undefined)[], load: () => T, log: Logger) {
    this.#files = files.filter((file) => file !== undefined);
    this.#load = load;
    this.#log = log;
    this.#version = this.#files.map(versionOf).join();
    this.#value = load();
  }

  current(): T {
    const version = this.#files.map(versionOf).join();
    if (version === this.#version) return this.#value;
    this.#version = version;
    try {
      this.#value = this.#load();
      this.#log.log('info', 'reloaded TLS files', { files: this.#files });
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      // A lack of descriptors passes without a change of the files, so the next handshake tries again.
      if (/EMFILE|ENFILE/.test(error.problem)) this.#version = '';
      this.#log.log('warn', 'changed TLS files cannot be used; the previous ones stay in force', { error: error.message });
    }
    return this.#value;
  }
}

function versionOf(file: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(file);
    return `${ino}:${size}:${ctimeMs}`;
  } catch {
    return 'missing';
  }
}

/** Sessions are never resumed or renegotiated, so that every connection is checked against the files of its own time. */
const SECURE_OPTIONS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/** Throws TlsError. */
export function loadContext(settings: TlsSettings, log: Logger): SecureContext {
  const { certFile, keyFile, trustedCaFile } = settings;
  const pair = certFile === undefined || keyFile === undefined ? {} : readPair(certFile, keyFile, log);
  const authorities = trustedCaFile === undefined ? {} : { ca: readCertificates(trustedCaFile).map(String) };
  try {
    const fixed = { secureOptions: SECURE_OPTIONS, sessionIdContext: 'reknit', honorCipherOrder: true };
    return createSecureContext({ ...pair, ...authorities, ...protocolOptions(settings), ...fixed });
  } catch (error) {
    throw new TlsError(
      `OpenSSL refuses ${certFile ?? 'the settings'}: ${opensslReason(error)}`,
      'use an EC key or an RSA key of at least 2048 bits, and at least one cipher suite with AES',
    );
  }
}

function readPair(certFile: string, keyFile: string, log: Logger): { readonly cert: string; readonly key: string | Buffer } {
  const chain = readCertificates(certFile);
  const key = readKey(keyFile);
  const own = chain[0]!;
  if (!own.checkPrivateKey(key))
    throw new TlsError(`the key ${keyFile} does not belong to the certificate ${certFile}`, 'give the two files of one pair');
  if (Date.parse(own.validTo) < Date.now())
    log.log('warn', 'the certificate has expired, and others will refuse it; renew it', { certFile, notAfter: own.validTo });
  return { cert: chain.join(''), key: key.export({ type: 'pkcs8', format: 'pem' }) };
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

/** Returns the revoked serial numbers. Throws TlsError. */
export function loadRevoked(file: string): ReadonlySet<bigint> {
  const bytes = read(file);
  try {
    const blocks = pemBlocks(bytes.toString('latin1'), 'X509 CRL');
    return new Set((blocks.length > 0 ? blocks : [bytes]).flatMap(revokedSerials));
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
