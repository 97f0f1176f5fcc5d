// Proposes an entry that fills a shard. The member that the client has asked has checked it, and may have relayed it here.
import { EMPTY_BYTES } from '@reknit/base';
import type { Method } from '@reknit/grpc';
import { EtcdErrors } from '../../errors.js';
import { Operation } from '../../group/envelope.js';
import { boundGroup, MALFORMED } from '../context.js';

export const FILL_METHOD: Method = {
  kind: 'unary',
  undecided: EtcdErrors.timeout,
  handle: (entry, context, reply) =>
    boundGroup(context)!.write(Operation.fill, entry, {
      applied: ({ kind }) => (kind === 'fill' ? reply.ok(EMPTY_BYTES) : reply.fail(MALFORMED)),
      failed: (failure) => reply.fail(failure),
    }),
};
