// Checks the files of `tls:` before anything is started. With a certificate that its own members refuse, `up` would wait for ever.

import { type AgentConfig, judgeCertificateFiles } from '@reknit/host/agent';
import { invalidError, type OperationError } from '../../common/operation-error.js';
import { readAgentConfig } from '../layout/agent-config.js';
import type { FleetHost } from '../layout/fleet-host.js';
import { isSecure, type Layout } from '../layout/layout.js';

/** @throws OperationError */
export function checkCertificate(tls: AgentConfig['tls'], host: FleetHost | undefined): void {
  if (tls === undefined) return;
  const [first] = judgeCertificateFiles(tls, [host?.seat.address ?? '127.0.0.1'], Date.now()).problems;
  if (first === undefined) return;
  const mistyped =
    first.kind === 'host' && host !== undefined
      ? '; if  reknit init  was given a wrong address, run it again with the right one'
      : '';
  throw invalidError(first.problem, `${first.cure}${mistyped}`);
}

export const stillPlain = (dataDir: string): OperationError =>
  invalidError(
    `the cluster in ${dataDir} still runs without TLS`,
    'stop this host with  reknit down , and run this command again',
  );

/** A cluster that has TLS keeps it, so a later `up` needs no file. */
export function rememberedTls(dataDir: string, layout: Layout): AgentConfig['tls'] {
  if (!isSecure(layout)) return undefined;
  const tls = readAgentConfig(dataDir)?.tls;
  if (tls !== undefined) return tls;
  throw invalidError(`the cluster in ${dataDir} uses TLS`, 'start it with  reknit up -f FILE  and  tls:  in that file');
}

/** Somebody who has removed `tls:` expects plain clients to be served. */
const KEEPS_TLS =
  'the file has no  tls: , but TLS stays on, because it cannot be removed from a cluster; clients still need https:// and a certificate';

export const notesOfKeptTls = (declared: AgentConfig['tls'], layout: Layout): readonly string[] =>
  declared === undefined && isSecure(layout) ? [KEEPS_TLS] : [];
