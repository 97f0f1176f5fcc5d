// Reads TLS files again when they have changed. Files that cannot be used, such as a new certificate beside the old key or one
// that others would refuse, leave the working ones in force.
import { statSync } from 'node:fs';
import { type CertificateDefect, type CertificateNeeds, certificateDefects, type Millis, renewalDefect } from '@reknit/base';
import type { Logger } from '../../logger.js';
import { type Credentials, loadCredentials } from './credentials.js';
import { TlsError, type TlsSettings } from './settings.js';

/** A refusal can end without a change of the files: a certificate becomes valid, the working one expires, descriptors are freed. */
const RETRY_AFTER: Millis = 1000;

/** A value that is made from files. Each `current()` costs one `stat` for each file. */
export class Reloading<T> {
  readonly #files: readonly string[];
  readonly #load: (working?: T) => T;
  readonly #log: Logger;
  #version: string;
  #value: T;
  #refusal: { readonly at: Millis; readonly message: string } | undefined;

  /** Throws TlsError if the files cannot be used now. */
  constructor(files: readonly (string | undefined)[], load: (working?: T) => T, log: Logger) {
    this.#files = files.filter((file) => file !== undefined);
    this.#load = load;
    this.#log = log;
    this.#version = versionOfFiles(this.#files);
    this.#value = load();
  }

  current(): T {
    const version = versionOfFiles(this.#files);
    const isChanged = version !== this.#version;
    const isRetryDue = this.#refusal !== undefined && Math.abs(Date.now() - this.#refusal.at) >= RETRY_AFTER;
    if (!isChanged && !isRetryDue) return this.#value;
    this.#version = version;
    try {
      this.#value = this.#load(this.#value);
      this.#refusal = undefined;
      this.#log.log('info', 'reloaded TLS files', { files: this.#files });
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      if (isChanged || error.message !== this.#refusal?.message)
        this.#log.log('warn', 'changed TLS files cannot be used; the previous ones stay in force', { error: error.message });
      this.#refusal = { at: Date.now(), message: error.message };
    }
    return this.#value;
  }
}

/** Returns a text that changes whenever one of the files does. */
export const versionOfFiles = (files: readonly string[]): string => files.map(versionOf).join();

function versionOf(file: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(file);
    return `${ino}:${size}:${ctimeMs}`;
  } catch {
    return 'missing';
  }
}

/** At the start there is nothing better to use, so a defect is then only logged. Throws TlsError if the files cannot be loaded. */
export function followCredentials(settings: TlsSettings, needs: CertificateNeeds, log: Logger): Reloading<Credentials> {
  const { certFile, keyFile, trustedCaFile } = settings;
  const errorOf = ({ problem, cure }: CertificateDefect): TlsError =>
    new TlsError(`the certificate ${certFile} ${problem}`, cure);
  const load = (working?: Credentials): Credentials => {
    const renewed = loadCredentials(settings);
    const refusal = working && renewalDefect({ working, renewed }, needs, Date.now());
    if (refusal !== undefined) throw errorOf(refusal);
    // Some listening addresses may be unused, and a server need not share its clients' authority.
    const signers = needs.usages.includes('clientAuth') ? renewed : { ...renewed, authorities: undefined };
    for (const defect of certificateDefects(signers, { ...needs, hosts: [] }, Date.now()))
      log.log('warn', 'others will refuse this certificate', { error: errorOf(defect).message });
    return renewed;
  };
  return new Reloading([certFile, keyFile, trustedCaFile], load, log);
}
