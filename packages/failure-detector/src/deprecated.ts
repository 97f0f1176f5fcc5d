// Earlier names of this package's exports. They stay so that existing programs keep compiling.
import type { SwimPeerStatus } from './swim/message.js';
import type { SwimPeerView } from './swim/swim.js';
import type { WitnessVote } from './witness-votes.js';

/** @deprecated Use `WitnessVote`. */
export type Ballot = WitnessVote;

/** @deprecated Use `SwimPeerView`. */
export type MemberView = SwimPeerView;

/** @deprecated Use `SwimPeerStatus`. */
export type Standing = SwimPeerStatus;
