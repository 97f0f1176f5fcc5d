export { clockTime, dateTime, formatBytes, formatCount, formatElapsed, plural } from './format.js';
export { OperationError, type OperationErrorCode, reasonOf, systemReason } from './operation-error.js';
export { type OnStep, warnings } from './progress.js';
export { sleep } from './sleep.js';
