// Sends a write as etcd's own client does, which repeats it after answers that say, by its rules, that nothing was done
// (`retry_interceptor.go` and `retry.go` of go.etcd.io/etcd/client/v3 3.6). What those rules get wrong is applied twice.

import { type CallOutcome, createNodeTransport, type Transport } from '@reknit/client';
import { callOnce } from '@reknit/operations/common';
import { etcdRepeatsWrite } from '@reknit/simulator';

export interface WriteRequest {
  /** The method's path, for example `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly message: Uint8Array;
  /** The caller's time limit for all attempts together. */
  readonly timeoutMs: number;
}

const BACKOFF_MS = 25;

/** This transport sends to a stalled member, as etcd's client does. Ours would hold the calls back and leave the member untested. */
export const createEtcdLikeTransport = (): Transport => createNodeTransport(undefined, 'keep-sending');

/**
 * @param endpoints are tried in turn
 * @returns whether the write was acknowledged
 */
export async function writeAsEtcdsClient(
  transport: Transport,
  endpoints: readonly string[],
  { path, message, timeoutMs }: WriteRequest,
): Promise<boolean> {
  const deadline = transport.now() + timeoutMs;
  for (let attempt = 0; ; attempt++) {
    const left = deadline - transport.now();
    if (left <= 0) return false;
    const endpoint = endpoints[attempt % endpoints.length]!;
    const outcome = await callOnce(transport, { endpoint, path, message, metadata: {}, timeoutMs: left });
    if (outcome === 'expired' || !isRepeated(outcome, endpoints)) return outcome !== 'expired' && outcome.kind === 'response';
    await new Promise<void>((resolve) => transport.after(BACKOFF_MS, resolve));
  }
}

function isRepeated(outcome: CallOutcome, endpoints: readonly string[]): boolean {
  // grpc-go itself repeats what a server has refused or never seen.
  if (outcome.kind === 'unsent') return true;
  return outcome.kind === 'status' && etcdRepeatsWrite(outcome, endpoints.length);
}
