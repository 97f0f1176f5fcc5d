export {
  compareVersions,
  describeVersion,
  type Goal,
  type Host,
  hostsToChange,
  isChanged,
  type ProgramVersion,
  successorOf,
} from './order.js';
export { type SavedData, saveData } from './save-data.js';
export { CALL_TIMEOUT_MS, requireEqualData, type Survey, survey, type UpgradeAccess } from './survey.js';
