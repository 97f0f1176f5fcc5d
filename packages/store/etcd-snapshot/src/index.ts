export { KEY_BYTES_MAX as NAME_BYTES_MAX } from './bbolt/layout.js';
export { SnapshotFileError, type SnapshotFileErrorCode } from './errors.js';
export { readSnapshot } from './read-snapshot.js';
export { HASH_BYTES, STORAGE_VERSION } from './records.js';
export type * from './types.js';
export { NO_AUTH } from './types.js';
export { checkHash, summaryOf, type VerifyOptions, verifySnapshot } from './verify.js';
export { writeSnapshot } from './write-snapshot.js';
