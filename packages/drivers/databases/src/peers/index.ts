// What a host's tunnel needs of the databases. It loads no driver, because the tunnel is a process of its own.
export { type Endpoint, isSameEndpoint, textOfEndpoint } from '@reknit/linux';
export type { Database, Hosted, PeerEncryption, PeerPaths } from './peer-paths.js';
export { NO_TUNNEL, WIRES, type Wire } from './wires.js';
