// Checks the files of `tls:` before anything is started. With a certificate that its own members refuse, `up` would wait for ever.
import type { TlsFiles } from '@reknit/drivers';
import { judgeCertificateFiles } from '@reknit/host/agent';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';
import type { FleetHost } from './fleet-host.js';

/** @throws CliError */
export function checkCertificate({ ca, cert, key }: TlsFiles = {}, host: FleetHost | undefined): void {
  if (ca === undefined || cert === undefined || key === undefined) return;
  const [first] = judgeCertificateFiles({ ca, cert, key }, [host?.seat.address ?? '127.0.0.1'], Date.now()).problems;
  if (first !== undefined) throw new CliError(first.problem, first.cure, EXIT.usage);
}
