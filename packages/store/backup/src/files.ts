// Storage, keys and errors, for the backups of databases. It loads nothing of the etcd API.

export {
  claimForDumps,
  type Dump,
  type DumpLabel,
  type DumpListing,
  expiredDumps,
  listDumps,
  readDump,
  writeDump,
} from './dumps.js';
export { BackupError, type BackupFault, isFileFault } from './errors.js';
export { ChunkReader } from './format/chunk-reader.js';
export { fingerprintOf, readKeyFile, readKeyFiles } from './format/encryption.js';
export type { Repository } from './format/framing.js';
export { keyInUse } from './format/key-of-file.js';
export { readingsOf } from './format/key-readings.js';
export { demandRoom, explainLocal } from './scratch-file.js';
export { bucketAccess, openStorage } from './storage/open-storage.js';
export type { Chunks } from './storage/storage.js';
