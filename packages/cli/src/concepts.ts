// The entry point `reknit/concepts`: the algorithms that the chapters in docs/guide explain, to try them without a cluster.
export { MemoryGroup, paxos, raft, zab } from '@reknit/consensus';
export { overrides, PhiAccrual, VoteBox } from '@reknit/failure-detector';
export {
  afterFutile,
  afterSuccess,
  type BrakeQuestion,
  bareFacts,
  brakesOn,
  DEFAULT_POLICY,
  diagnose,
  effectiveMode,
  type Facts,
  firstMove,
  MetricJudge,
  parseThreshold,
  planFor,
} from '@reknit/recovery';
export { ErrorHistory, errorBlocksIn } from '@reknit/recovery/causes';
export { createWorld } from '@reknit/runtime/simulated';
export {
  availabilityOf,
  checkLinearizability,
  FailoverSite,
  faultTolerance,
  History,
  majorityAvailability,
  type OperationRequest,
  quorumSize,
  SimulatedMembers,
  SimulatedService,
} from '@reknit/simulator';
export { type GroupId, openWal } from '@reknit/wal';
