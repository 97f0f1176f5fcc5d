export type {
  BackedUpDriver,
  BackupDriver,
  BackupFailure,
  BackupReader,
  BackupSchedule,
  BackupSource,
  Restored,
  RestoreOrder,
  RestoreOutlook,
  StoredBackup,
  Survey,
  TimeRange,
} from './backup/driver.js';
export { describeHistory } from './backup/histories.js';
export { type BackupListing, InstanceBackup } from './backup/instance-backup.js';
export { type ProblemKind, problemKindOf } from './backup/problem-kinds.js';
export type { BackupMemory, InstanceBackupReport } from './backup/report.js';
export type { DatabaseRestore } from './backup/restore.js';
export { NO_LOSS } from './replication/claims.js';
export type {
  CopyChoice,
  Failover,
  HeardReport,
  RoleMemory,
  RoleReport,
  RoleRestraint,
  RoleView,
  SwitchoverOrder,
} from './replication/contract.js';
export { RoleExecutor, type RolePorts } from './replication/executor.js';
export { ANCESTORS_MAX, endsOf, isWithin, reaches } from './replication/extent.js';
export {
  generationOf,
  historyOf,
  isHistoryName,
  MAIN_HISTORY,
  newHistory,
  originOf,
  withGeneration,
} from './replication/generation.js';
export { FRESH_INSPECTION_MS } from './replication/inspection.js';
export { describeTail, runsInQuestion } from './replication/kept-copy.js';
export { whyUnsaved } from './replication/last-copy.js';
export { isClearedBy } from './replication/overwrite.js';
export { decodeRoleRecord, lagBehind, type RoleRecord, recordKey as roleRecordKey } from './replication/record.js';
export { whyNoResync } from './replication/replica.js';
export { isStoppedPrimary } from './replication/resume.js';
export { labelOf, mayBePrimary } from './replication/step.js';
export { addConfirm, describeLoss, isKeptInPlace, lostByChange, refusalOfLoss } from './replication/unreplicated.js';
export { type Writes, writesOf } from './replication/writes.js';
