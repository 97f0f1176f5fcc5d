import { type BoundGrpcServer, NodeGrpcServer } from './grpc-server.js';
import type { FramedServerOptions } from './options.js';

export type { BoundGrpcServer } from './grpc-server.js';
export type { FramedServerOptions, KeepAlive, Listener, SecureSocket } from './options.js';

/** Creates a server for gRPC and HTTP. Nothing listens before `listen` is called. */
export const createFramedServer = (options: FramedServerOptions): BoundGrpcServer => new NodeGrpcServer(options);
