// The earlier names of renamed exports. Reknit's own code uses the new names.

import { say } from '@reknit/base/codes';
import type { ProbeTiming } from './detect/spec.js';
import {
  ControllerElection,
  type ControllerElectionCallbacks,
  type ControllerElectionOptions,
} from './fleet/controller/election.js';
import type { Detects, Driver, Inspects, Repairs, Verifies } from './model/driver.js';
import { type ContextFacts, NO_CONTEXT_FACTS } from './model/facts.js';
import type { FencingWatchdog } from './model/fencing-watchdog.js';
import { describePlan } from './recover/plan.js';

/** @deprecated The cause of such an incident has the code `incident.fenced`. */
export const fenceEvidence = (subject: string, how: string): string => say('incident.fenced', { subject, how }).text;

/** @deprecated Use `ControllerElection`. */
export const Candidacy: typeof ControllerElection = ControllerElection;
/** @deprecated Use `ControllerElection`. */
export type Candidacy = ControllerElection;
/** @deprecated Use `ControllerElectionCallbacks`. */
export type CandidacyCallbacks = ControllerElectionCallbacks;
/** @deprecated Use `ControllerElectionOptions`. */
export type CandidacyOptions = ControllerElectionOptions;
/** @deprecated Use `ProbeTiming`. */
export type Cadence = ProbeTiming;
/** @deprecated Use `FencingWatchdog`. */
export type Leash = FencingWatchdog;
/** @deprecated Use `ContextFacts`. */
export type Surroundings = ContextFacts;
/** @deprecated Use `NO_CONTEXT_FACTS`. */
export const NO_SURROUNDINGS: ContextFacts = NO_CONTEXT_FACTS;
/** @deprecated Use `describePlan`. */
export const spokenPlan: typeof describePlan = describePlan;
/** @deprecated Use `DriverCore` and the abilities beside it. */
export type ProcessControl = Omit<Driver, keyof Observation | keyof Actions>;
/** @deprecated Use `DriverCore`, `Inspects`, `Detects` and `Verifies`. */
export type Observation = Pick<
  Driver,
  'endpoint' | 'identify' | 'identifyAt' | 'probe' | 'lackWithout' | keyof (Inspects & Detects & Verifies)
>;
/** @deprecated Use `Repairs`. */
export type Actions = Pick<Driver, keyof Repairs | 'settle' | 'hook'>;
