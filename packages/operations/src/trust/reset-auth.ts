// Sets root's password or turns users off, by the proof of the cluster's secret.

import { isDerivedSecret } from '@reknit/base';
import { type CallOutcome, Code, createNodeTransport } from '@reknit/client';
import { provingTransport } from '@reknit/client/proof';
import { createAuthUserChangePasswordRequest, encodeAuthUserChangePasswordRequest } from '@reknit/etcd-api';
import { readSecret } from '@reknit/host/agent';
import type { ClusterWithSecret } from '../cluster/deployment/cluster-secret.js';
import { openTls } from '../cluster/deployment/connections.js';
import { callOnce } from '../common/call-once.js';
import { OperationError, unreachableError } from '../common/operation-error.js';

/** This leaves time for an election and for hashing the password. */
const CALL_TIMEOUT_MS = 10_000;
/** Another member may succeed after these. */
const TRANSIENT_CODES: readonly number[] = [Code.unavailable, Code.deadlineExceeded];

export const disableAuth = (cluster: ClusterWithSecret): Promise<void> => callAuth(cluster, 'AuthDisable', new Uint8Array());

export function setRootPassword(cluster: ClusterWithSecret, password: string): Promise<void> {
  const request = createAuthUserChangePasswordRequest({ name: 'root', password });
  return callAuth(cluster, 'UserChangePassword', encodeAuthUserChangePasswordRequest(request));
}

/** Both changes can safely be repeated, so each member is tried in turn. */
async function callAuth(cluster: ClusterWithSecret, method: string, message: Uint8Array): Promise<void> {
  const secret = readSecret(cluster.secretFile);
  if (isDerivedSecret(secret))
    throw new OperationError(
      'a secret derived from the cluster token cannot reset authentication',
      'see  reknit secret rotate --help',
    );
  const transport = provingTransport(createNodeTransport(undefined, undefined, openTls(cluster)?.files), secret);
  const failures: string[] = [];
  try {
    for (const endpoint of cluster.endpoints) {
      const request = { endpoint, path: `/etcdserverpb.Auth/${method}`, message, metadata: {}, timeoutMs: CALL_TIMEOUT_MS };
      const answer = await callOnce(transport, request);
      const outcome: CallOutcome = answer === 'expired' ? { kind: 'lost', cause: 'no answer in time' } : answer;
      if (outcome.kind === 'response') return;
      if (outcome.kind === 'status' && !TRANSIENT_CODES.includes(outcome.code))
        throw new OperationError(`${endpoint} refuses: ${outcome.message}`, 'nothing was changed');
      failures.push(`${endpoint}: ${outcome.kind === 'status' ? outcome.message : outcome.cause}`);
    }
  } finally {
    transport.close();
  }
  throw unreachableError(`no member with a quorum answers (${failures.join(', ')})`, 'see  reknit status');
}
