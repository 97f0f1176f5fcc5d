// `reknit auth reset`: sets root's password or turns users off, by the proof of the cluster's secret.

import { readFileSync } from 'node:fs';
import { isDerivedSecret } from '@reknit/base';
import { type CallOutcome, Code, createNodeTransport } from '@reknit/client';
import { provingTransport } from '@reknit/client/proof';
import { createAuthUserChangePasswordRequest, encodeAuthUserChangePasswordRequest } from '@reknit/etcd-api';
import { readSecret } from '@reknit/host/agent';
import { type ClusterWithSecret, findClusterWithSecret, openTls, type SecretOptions } from '@reknit/operations/cluster';
import { OperationError, systemReason } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal } from '../output/terminal.js';

export interface ResetOptions extends SecretOptions, QueryOptions {
  readonly disable?: boolean;
  readonly rootPasswordFile?: string;
}

/** This leaves time for an election and for hashing the password. */
const CALL_TIMEOUT_MS = 10_000;
/** Another member may succeed after these. */
const TRANSIENT_CODES: readonly number[] = [Code.unavailable, Code.deadlineExceeded];

export async function resetAuth(options: ResetOptions): Promise<number> {
  const { disable = false, rootPasswordFile } = options;
  if (!disable && rootPasswordFile === undefined)
    throw new OperationError('it is not said what to reset', 'give --root-password-file FILE or --disable', 'invalid');
  const cluster = findClusterWithSecret(options);
  if (rootPasswordFile === undefined) await callAuth(cluster, 'AuthDisable', new Uint8Array());
  else {
    const request = createAuthUserChangePasswordRequest({ name: 'root', password: passwordIn(rootPasswordFile) });
    await callAuth(cluster, 'UserChangePassword', encodeAuthUserChangePasswordRequest(request));
  }
  if (options.json === true) jsonDocument({ format: 1, done: disable ? 'disabled' : 'root-password' });
  else {
    const terminal = createTerminal();
    const done = disable
      ? 'users are off: every client may read and write until  etcdctl auth enable'
      : 'root has the new password';
    terminal.line(`  ${terminal.paint.green('✔')} ${done}`);
  }
  return EXIT.ok;
}

function passwordIn(file: string): string {
  let text: string;
  try {
    text = readFileSync(file === '-' ? 0 : file, 'utf8');
  } catch (error) {
    throw new OperationError(`cannot read ${file}: ${systemReason(error)}`, 'check --root-password-file', 'invalid', {
      cause: error,
    });
  }
  const [password = ''] = text.split(/\r?\n/);
  if (password !== '') return password;
  throw new OperationError('the new password is empty', 'write it on the first line of --root-password-file', 'invalid');
}

/** Both changes can safely be repeated, so each member is tried in turn. */
async function callAuth(cluster: ClusterWithSecret, method: string, message: Uint8Array): Promise<void> {
  const secret = readSecret(cluster.secretFile);
  if (isDerivedSecret(secret))
    throw new OperationError(
      'a secret that was derived from the cluster token resets nothing',
      'see  reknit secret rotate --help',
    );
  const transport = provingTransport(createNodeTransport(undefined, undefined, openTls(cluster)?.files), secret);
  const failures: string[] = [];
  try {
    for (const endpoint of cluster.endpoints) {
      const request = { endpoint, path: `/etcdserverpb.Auth/${method}`, message, metadata: {}, timeoutMs: CALL_TIMEOUT_MS };
      const outcome = await new Promise<CallOutcome>((resolve) => {
        const timer = transport.after(CALL_TIMEOUT_MS, () => {
          pending.cancel('expired');
          resolve({ kind: 'lost', cause: 'no answer in time' });
        });
        const pending = transport.call(request, (answer) => {
          timer.cancel();
          resolve(answer);
        });
      });
      if (outcome.kind === 'response') return;
      if (outcome.kind === 'status' && !TRANSIENT_CODES.includes(outcome.code))
        throw new OperationError(`${endpoint} refuses: ${outcome.message}`, 'nothing was changed');
      failures.push(`${endpoint}: ${outcome.kind === 'status' ? outcome.message : outcome.cause}`);
    }
  } finally {
    transport.close();
  }
  throw new OperationError(`no member with a quorum answers (${failures.join(', ')})`, 'see  reknit status', 'unreachable');
}
