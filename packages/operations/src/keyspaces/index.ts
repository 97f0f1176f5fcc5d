export { type AlarmOptions, disarmAlarms, listAlarms, type RaisedAlarm } from './alarms.js';
export { createDeclaredKeyspaces, missingKeyspaces } from './declared.js';
export { type DisarmOptions, disarmKeyspace } from './disarm.js';
export { type DrainOptions, describeMoves, describeProgress, drainMember } from './drain.js';
export {
  type CreateKeyspaceOptions,
  createKeyspace,
  type DeleteKeyspaceOptions,
  deleteKeyspace,
  describeKeyspace,
  listKeyspaces,
} from './keyspaces.js';
export { describeLeftOut, requireOnlyDefault } from './left-out.js';
export { noSurvivor, type RecoverOptions, recoverKeyspace } from './recover.js';
export type { RecoveryPlan } from './recovery-plan.js';
export { describeMissingDomains, describeMissingReplicas } from './warnings.js';
