// The entry point `reknit/concepts`: the algorithms that the chapters in docs/guide explain, to try them without a cluster.
export { MemoryGroup, paxos, raft, zab } from '@reknit/consensus';
export { diagnose, MetricJudge, parseThreshold } from '@reknit/diagnosis';
export { ErrorHistory, errorBlocksIn } from '@reknit/diagnosis/causes';
export { overrides, PhiAccrual, VoteBox } from '@reknit/failure-detector';
export { bareFacts, type Facts } from '@reknit/model';
export {
  afterFutile,
  afterSuccess,
  type BrakeQuestion,
  brakesOn,
  DEFAULT_POLICY,
  effectiveMode,
  firstMove,
  planFor,
} from '@reknit/repair';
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
