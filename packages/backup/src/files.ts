// Storage, keys and errors, for the backups of databases. It loads nothing of the etcd API.
export { BackupError, type BackupFault } from './errors.js';
export { fingerprintOf, readKeyFile, readKeyFiles } from './format/encryption.js';
export { bucketAccess, openStorage } from './storage/open-storage.js';
