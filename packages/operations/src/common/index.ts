export { callOnce } from './call-once.js';
export { orElse, textOf, writtenSize } from './files.js';
export { clockTime, dateTime, formatBytes, formatCount, formatElapsed, formatTimeLeft, plural } from './format.js';
export {
  hasCode,
  invalidError,
  OperationError,
  type OperationErrorCode,
  reasonOf,
  systemReason,
  unreachableError,
  withVariableNames,
} from './operation-error.js';
export { operatorName } from './operator-name.js';
export { passwordWarnings } from './password-warnings.js';
export { type OnStep, warnings } from './progress.js';
export { poll, sleep } from './sleep.js';
