// A member that exists only to show that a restored directory works. It opens no socket, because it holds the cluster's data and no
// certificate protects it. Its client calls the etcd services in this process, and proves a random secret in case users are on.
import { createHash, randomBytes } from 'node:crypto';
import { type Client, createClient, createNodeTransport, type Transport } from '@reknit/client';
import { type CallContext, type Services, Status } from '@reknit/grpc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { createNodeRuntime } from '@reknit/runtime/node';
import { MEMBER_DEFAULTS, StoreMember, servicesOf } from '@reknit/store';
import { PendingWrites, trackedDisk, trackedHome } from '../member/pending-writes.js';

/** Nothing listens at this address, and nothing dials it. */
const NOWHERE = 'http://127.0.0.1:0';
/** The member writes almost nothing. */
const SEGMENT_BYTES = 4 * 1024 * 1024;

export const SCRATCH_CLUSTER: Pick<StoreMember['options'], 'name' | 'initialCluster' | 'token'> = {
  name: 'scratch',
  initialCluster: [{ name: 'scratch', peerUrls: [NOWHERE] }],
  token: 'scratch',
};

/** Starts the member, and stops it when the work is done. Rejects with a StartError if it cannot serve. */
export async function withScratchMember<Result>(
  dataDirectory: string,
  signal: AbortSignal,
  work: (client: Client) => Promise<Result>,
): Promise<Result> {
  const writes = new PendingWrites();
  const node = createNodeRuntime({ log: { log: () => undefined } });
  const secret = randomBytes(32);
  const options: StoreMember['options'] = {
    ...MEMBER_DEFAULTS,
    ...SCRATCH_CLUSTER,
    dataDirectory,
    secret,
    listenPeers: [],
    advertiseClientUrls: [NOWHERE],
    segmentBytes: SEGMENT_BYTES,
    createSha256: () => createHash('sha256'),
    pagesHome: (_keyspace, directory) => trackedHome(lmdbPagesHome({ directory }), writes),
  };
  let member: StoreMember | undefined;
  let client: Client | undefined;
  try {
    signal.throwIfAborted();
    await new Promise<void>((ready, failed) => {
      signal.addEventListener('abort', () => failed(signal.reason), { once: true });
      member = new StoreMember({ ...node, disk: trackedDisk(node.disk, writes) }, options, { ready, failed });
      member.start((error) => error !== undefined && failed(error));
    });
    client = createClient({ endpoints: ['127.0.0.1:1'], secret, transport: directTransport(servicesOf(member!)) });
    return await work(client);
  } finally {
    client?.close();
    if (member?.closed === false) member.close();
    await writes.idle();
  }
}

/** It carries unary calls only, and ignores the endpoint. */
function directTransport(services: Services): Transport {
  const timers = createNodeTransport();
  return {
    now: () => timers.now(),
    after: (delayMs, callback) => timers.after(delayMs, callback),
    close: () => timers.close(),
    stream: ({ path }) => {
      throw new Error(`a scratch member serves no stream, such as ${path}`);
    },
    call: ({ path, message, metadata }, done) => {
      let onCancel: (() => void) | undefined;
      const context = {
        metadata: (name) => metadata[name],
        authority: 'scratch',
        timeout: undefined,
        peer: 'unix',
        open: true as boolean,
        onCancel: (callback) => {
          onCancel = callback;
        },
      } satisfies CallContext;
      const finish: typeof done = (outcome) => void setImmediate(() => context.open && done(outcome));
      const method = services.get(path);
      if (method?.kind !== 'unary') finish({ kind: 'status', code: Status.unimplemented, message: path });
      else
        method.handle(message, context, {
          ok: (response, more = []) => finish({ kind: 'response', message: Buffer.concat([response, ...more]) }),
          fail: (failure) => finish({ kind: 'status', ...failure }),
        });
      return {
        cancel: () => {
          context.open = false;
          onCancel?.();
          return 'sent';
        },
      };
    },
  };
}
