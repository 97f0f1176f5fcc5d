export { historyIdIn } from '@reknit/store';
export { finishRestore, replaceDirectory } from '../restore/replace-directory.js';
export {
  copyLoadedMember,
  type KeyspaceFiles,
  loadMember,
  type Restored,
  type RestoreMemberOptions,
  type RestoreSource,
  restoreDataDirectory,
} from '../restore/restore-member.js';
export { type ExitRecord, writeExitRecord } from './exit-journal.js';
export type { Fault } from './faults/fault.js';
export { disarmExits } from './faults/fault-switches.js';
export { injectFault } from './faults/inject-fault.js';
export { parseCluster } from './flags/network-settings.js';
export { createLogger } from './logger.js';
export { runMember, whyStartIsRefused } from './run-member.js';
