export { BackupDiffersError, type Comparison } from './compare.js';
export { placeMemoryIn } from './place-memory.js';
export { type Verification, type VerifyOptions, verifyBackup } from './verify-backup.js';
export { type KeyspaceVerification, verifyKeyspaces } from './verify-keyspaces.js';
