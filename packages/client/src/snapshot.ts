// Maintenance.Snapshot as an async iterable. Until the first chunk has come, a failed attempt is repeated like a read.

import { createSnapshotRequest, decodeSnapshotResponse, encodeSnapshotRequest } from '@reknit/etcd-api';
import { onAbort } from './abort.js';
import { isStaleToken, TOKEN_RENEWALS_MAX } from './auth-token.js';
import type { Caller, CallOptions } from './caller.js';
import { abortedError, Code, closedError, EtcdError, errorOf, isTransient } from './errors.js';
import type { StreamEnd } from './transport.js';
import { CALL_OPTIONS, warnOfUnknown } from './unknown-options.js';

const PATH = '/etcdserverpb.Maintenance/Snapshot';
/** A member reads all of its data once before it sends the first chunk. */
const CHUNK_WITHIN_MS = 60_000;
const BUFFERED_BYTES_MAX = 4 * 1024 * 1024;

export async function* streamSnapshot(caller: Caller, options: CallOptions): AsyncGenerator<Uint8Array> {
  warnOfUnknown('snapshot', options, CALL_OPTIONS);
  const retriesEnd = caller.now() + caller.timeoutMs;
  for (let renewals = 0, begun = false; ;) {
    const endpoint = options.endpoint ?? (await nextEndpoint(caller, options.signal));
    const token = await caller.token?.obtain(caller.timeoutMs);
    try {
      for await (const chunk of attempt(caller, endpoint, token, options)) {
        begun = true;
        yield chunk;
      }
      return caller.succeeded(endpoint);
    } catch (error) {
      if (isTransient(error)) caller.failed(endpoint);
      if (begun) throw error;
      if (refusesToken(error, token) && renewals++ < TOKEN_RENEWALS_MAX) caller.token?.invalidate(token);
      else if (!isTransient(error) || options.endpoint !== undefined || caller.now() >= retriesEnd) throw error;
    }
  }
}

const refusesToken = (error: unknown, token: string | undefined): boolean =>
  token !== undefined && error instanceof EtcdError && isStaleToken(error.message);

async function nextEndpoint(caller: Caller, signal: AbortSignal | undefined): Promise<string> {
  const { endpoint, waitMs } = caller.nextEndpoint();
  if (waitMs > 0) await caller.sleep(waitMs, signal);
  return endpoint;
}

async function* attempt(
  caller: Caller,
  endpoint: string,
  token: string | undefined,
  { signal, timeoutMs = CHUNK_WITHIN_MS }: CallOptions,
): AsyncGenerator<Uint8Array> {
  const messages: Uint8Array[] = [];
  let buffered = 0;
  let end: StreamEnd | undefined;
  let wake = (): void => undefined;
  const throwIfStopped = (): void => {
    if (caller.closed) throw closedError();
    if (signal?.aborted === true) throw abortedError('refused');
  };
  throwIfStopped();
  const request = { endpoint, path: PATH, metadata: {}, onlyMessage: encodeSnapshotRequest(createSnapshotRequest()) };
  const stream = caller.stream(request, token, {
    onMessage: (message) => {
      messages.push(message);
      buffered += message.length;
      if (buffered > BUFFERED_BYTES_MAX) stream.pause();
      wake();
    },
    onEnd: (how) => {
      end = how;
      wake();
    },
  });
  const forget = [onAbort(signal, () => wake()), caller.onClose(() => wake())];
  const news = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const late = `${endpoint}: no part of the snapshot came in time`;
      const timer = caller.after(timeoutMs, () => reject(new EtcdError(Code.deadlineExceeded, late, 'refused', 'timeout')));
      wake = () => {
        timer.cancel();
        resolve();
      };
    });
  try {
    for (; messages.length > 0 || end === undefined; throwIfStopped()) {
      const message = messages.shift();
      if (message === undefined) {
        buffered = 0;
        stream.resume();
        await news();
      } else yield decodeSnapshotResponse(message).blob;
    }
    if (end.kind !== 'status' || end.code !== 0) throw errorOf(endpoint, end);
  } finally {
    for (const remove of forget) remove();
    if (end === undefined) stream.cancel();
  }
}
