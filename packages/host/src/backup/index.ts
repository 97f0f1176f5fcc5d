export { BackupDiffersError, type Comparison } from './compare.js';
export { type Verification, type VerifyOptions, verifyBackup } from './verify-backup.js';
