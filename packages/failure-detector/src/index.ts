export { FadingMax } from './fading-max.js';
export { type Change, type DetectorOptions, FailureDetector } from './failure-detector.js';
export { OwnClock } from './own-clock.js';
export { PhiAccrual, type PhiOptions } from './phi-accrual.js';
export { RecentQuantile } from './recent-quantile.js';
export { HEALTH_MAX, LocalHealth } from './swim/local-health.js';
export { overrides, type Peer, type Rumor, type SwimBody, type SwimMessage, type SwimPeerStatus } from './swim/message.js';
export type { SwimOptions } from './swim/options.js';
export { Suspicion, type SuspicionTimes, suspicionTimeout } from './swim/suspicion.js';
export { Swim, type SwimChange, type SwimEffects, type SwimPeerView, type SwimSend } from './swim/swim.js';
export {
  type CountedVote,
  countVotes,
  VoteBox,
  type VoteCount,
  type Witness,
  type WitnessReport,
  type WitnessVote,
} from './witness-votes.js';
