export {
  type Branch,
  type Catalogue,
  type LogEntry,
  reachOf,
  readCatalogue,
  type SnapshotEntry,
  type VerifiedMark,
} from './catalogue.js';
export { BackupError, type BackupFault } from './errors.js';
export { type BackupKey, fingerprintOf, readKeyFile, readKeyFiles } from './format/encryption.js';
export type { Keys, Repository } from './format/framing.js';
export { type KeyOfFile, keyInUse, readKeyOfFile } from './format/key-of-file.js';
export { isSameHistory, newestRestorable, rivalsOf } from './history.js';
export { derivedMemory } from './keyspaces/derived-memory.js';
export { pruneWithKeyspaces } from './keyspaces/expired.js';
export {
  findKeyspaces,
  findKeyspacesNamed,
  type StoredKeyspace,
  type StoredKeyspaces,
  type StoredShard,
} from './keyspaces/find-keyspaces.js';
export { backupShardsNow, type ClusterBackupStatus, listKeyspaces, runClusterBackup } from './keyspaces/run-keyspaces.js';
export { prefixOf, withFixedListing } from './keyspaces/shard-storage.js';
export type { SwitchRequest } from './move/following.js';
export { moveCluster } from './move/move.js';
export type { MoveError } from './move/move-error.js';
export type { MoveEvent, MoveResult } from './move/types.js';
export { inKnownPlace, type PlaceMemory, type PlaceRecord } from './place.js';
export { type Pruned, type PruneOptions, prune, removeBranch } from './prune.js';
export { mapInBatches } from './read-files.js';
export { readEarlierFiles } from './restore/earlier-files.js';
export {
  findNewest,
  isMarkCompared,
  type Materialized,
  type MaterializeOptions,
  markVerified,
  materialize,
  openBackup,
  refuseDoubtfulHistory,
} from './restore/materialize.js';
export { demandRoom, explainLocal } from './scratch-file.js';
export { openStorage, type StorageSettings } from './storage/open-storage.js';
export type { Storage, StoredFile } from './storage/storage.js';
export type { BackupClock } from './time.js';
export { type RunBackupOptions, runBackup } from './write/run-backup.js';
export type { BackupProblem, BackupStatus } from './write/status.js';
export { type BackupNowOptions, backupNow, explainCluster, tryPlace } from './write/take-snapshot.js';
