export {
  datasetOfCopy,
  HISTORIES_FOLDER,
  HOME_FILE,
  hasHomeFile,
  historiesIn,
  homeOf,
  isCopied,
  isCopiedAlone,
  isHomeNoted,
  laterHistoriesAmong,
  placeOfHistory,
  settingsToRead,
} from './backup-histories.js';
export { checkDisks } from './check-disks.js';
export { ClientUnavailable, loadClient, unloadedClients } from './client-libraries.js';
export { DataVolume } from './data-volume.js';
export {
  type Account,
  type ComparedPassword,
  type ComparedPasswords,
  type DeclaredPassword,
  declaredPasswords,
  describeDiffering,
  type PasswordState,
  type ServerPasswords,
} from './declared-passwords.js';
export { bypassesTunnel, endpointsOf, notesOn, pathTo, peerBehind, type Reaching } from './peers/peer-paths.js';
export { REPLICATION_USER } from './peers/wires.js';
export {
  type ClientCommand,
  type ClientTarget,
  type DatabaseDriver,
  isReplicatedKind,
  type ReplicatedInstance,
  type ReplicatedKind,
} from './replicated-kind.js';
export { describeSavedTail, expireTail, hasRoomForTail, hasRoomToKeep, KEPT_FOR_MS } from './saved-tail.js';
export {
  chooseRoute,
  copyInto,
  createScratch,
  type Disks,
  describeRoute,
  entriesOf,
  entriesWith,
  hasOtherDisk,
  moveAsidesOut,
  moveOut,
  OUTGOING,
  type Route,
  reserveOf,
  scratchOf,
  shortage,
  USE_SCRATCH,
} from './scratch-disk.js';
export { type LinkedData, requireOwnLinks } from './shared-links.js';
export { untilFirstLiteral } from './statements.js';
