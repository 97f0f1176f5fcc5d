import { type MemberOptions, systemRequestBytesMax } from '@reknit/store';

/** A gRPC message may be this much larger than the request in it, as with etcd's grpcOverheadBytes. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;

/** Returns the size of the largest message that the server reads. Each service applies its own, smaller limit. */
export const receiveBytesMax = (options: Pick<MemberOptions, 'requestBytesMax'>): number =>
  systemRequestBytesMax(options) + GRPC_OVERHEAD_BYTES;
