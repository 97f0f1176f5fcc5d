export { againstMedian, type ClockReading, WallStep } from './detect/clock-offset.js';
export { Detectors } from './detect/detectors.js';
export { DiskSpaceJudge } from './detect/disk-space.js';
export { Divergence } from './detect/divergence.js';
export { Hysteresis } from './detect/hysteresis.js';
export type {
  Instruments,
  LogMatches,
  LogQuestion,
  LogReader,
  LogTail,
  Page,
  ProbeAnswer,
  ProbeRecord,
  TailChunk,
  TailPosition,
} from './detect/instruments.js';
export { LogPattern } from './detect/log-pattern.js';
export { PeerViews } from './detect/peer-views.js';
export { extreme, parseSample, samplesNamed } from './detect/prometheus-text.js';
export { sampleNeighbours } from './detect/sample-neighbours.js';
export type { DetectSpec, DriverTarget, Login, ProbeSpec, ProbeTiming, Threshold, TlsSpec, VerifySpec } from './detect/spec.js';
export { SKEW_MIN_MS, steadyStamp, wallSkew } from './detect/stamp.js';
export { MetricJudge, parseThreshold } from './detect/threshold.js';
export { nameOfError } from './diagnose/causes/catalogue/deployment.js';
export { explanationOf } from './diagnose/causes/cause-entry.js';
export {
  type Baseline,
  baselineOf,
  COMPARED_FOR_MS,
  type Comparison as ChangeComparison,
  type Finding,
  isOver,
  isSuspected,
  type WeighedExit,
  withSample,
  worstOf,
} from './diagnose/causes/comparison.js';
export { isStockPage } from './diagnose/causes/log/bodies.js';
export { SERVER_ERROR, templateOf } from './diagnose/causes/log/lines.js';
export { bareMessageIn, messageIn, withoutTimestamp } from './diagnose/causes/log/prefixes.js';
export { rankOfDifference } from './diagnose/causes/picture/differences.js';
export { asUnfinished, isUnchecked, withoutExclusions } from './diagnose/causes/unfinished.js';
export { firstOfEach, joinFacts, withEarlier } from './diagnose/chain/gather-facts.js';
export type { ChainEnd } from './diagnose/chain/last-program.js';
export { explainsLess, isSpecific, restartedCalleeIn } from './diagnose/chain/links.js';
export { listenersFor, placesAt } from './diagnose/chain/testimony.js';
export type { TraceResult } from './diagnose/chain/trace.js';
export { withoutText } from './diagnose/chain/withhold.js';
export { withCodedFindings } from './diagnose/coded-findings.js';
export { diagnose } from './diagnose/diagnose.js';
export { explain } from './diagnose/explain.js';
export { CATALOGUE, checksOf, classOf, ladderOf, waitsFor } from './diagnose/faults/catalogue.js';
export { justChanged } from './diagnose/faults/correlated.js';
export type { FaultClass } from './diagnose/faults/fault-class.js';
export { breached, current, exitOnFullDisk } from './diagnose/faults/shared/current-signals.js';
export { isAnotherGroupFull } from './diagnose/faults/shared/full-groups.js';
export { isAlive } from './diagnose/faults/shared/process.js';
export { badLinkOf } from './diagnose/faults/shared/reach-matrix.js';
export { repeatedExitCount } from './diagnose/faults/shared/repeated-exits.js';
export { computes } from './diagnose/faults/shared/silence.js';
export { investigate } from './diagnose/investigate.js';
export { circumstantial, onsetOf, saySickness } from './diagnose/symptoms.js';
