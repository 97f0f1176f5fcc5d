// Checks the files of `tls:` before anything is started. With a certificate that its own members refuse, `up` would wait for ever.
import { isIP } from 'node:net';
import type { TlsFiles } from '@reknit/drivers';
import { hostsOf, readCertificates } from '@reknit/runtime/node';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';
import { openTls } from './connections.js';
import type { FleetHost } from './fleet-host.js';

const SERVER_AND_CLIENT = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];

/** @throws CliError */
export function checkCertificate(tls: TlsFiles | undefined, host: FleetHost | undefined): void {
  if (tls?.cert === undefined || tls.ca === undefined) return;
  openTls({ tls });
  const chain = readCertificates(tls.cert);
  const own = chain[0]!;
  const refusal = (problem: string, cure: string): CliError =>
    new CliError(`the certificate ${tls.cert} ${problem}`, cure, EXIT.usage);
  if (Date.parse(own.validTo) < Date.now()) throw refusal(`expired on ${own.validTo}`, 'renew it with  reknit certs renew');
  if (!readCertificates(tls.ca).some(({ publicKey }) => chain.some((link) => link.verify(publicKey))))
    throw refusal(`is not signed by an authority in ${tls.ca}`, 'name the authority that signed it');
  // Node calls the extended key usages `keyUsage`, and leaves it undefined if the certificate has none.
  if (own.keyUsage !== undefined && !SERVER_AND_CLIENT.every((usage) => own.keyUsage.includes(usage)))
    throw refusal('is not meant for both servers and clients', 'use the folder "member" that  reknit certs init  makes');
  const address = host?.seat.address.replace(/^\[|\]$/g, '') ?? '127.0.0.1';
  if ((isIP(address) === 0 ? own.checkHost(address, { subject: 'never' }) : own.checkIP(address)) !== undefined) return;
  const hosts = [...hostsOf(own.subjectAltName), address].join(',');
  throw refusal(`is not valid for ${address}`, `add it with  reknit certs renew --hosts ${hosts}`);
}
