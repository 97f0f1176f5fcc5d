export { BackupError, type BackupFault } from './errors.js';
