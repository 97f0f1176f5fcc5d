export { BASE_FACT, ROOT_CAUSE } from '../../generated/causes.js';
export type { PasswordsOrder } from '../passwords/passwords.js';
export type { Differing, PasswordsReport } from '../passwords/reports.js';
export * from './fields.js';
export { INCIDENT, PHASE } from './incident-schema.js';
export { MOVE_STEP } from './move-commands.js';
export { PLAN } from './plan-commands.js';
export { CHANGE, CONDITION, PAUSE, RUN_OUTCOME, STEP } from './results.js';
export { COMMANDS, type Command, type CommandKind } from './table.js';
