export { type BackupRestoreOptions, restoreFromBackup } from './from-backup.js';
export { type RestoreOptions, type RestoreReport, restoreFromFile } from './from-file.js';
