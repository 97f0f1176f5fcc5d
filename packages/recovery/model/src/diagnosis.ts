// The result of weighing the fault classes against the facts, as an incident records it.

import type { Coded } from '@reknit/base/codes';
import type { Facts } from './facts.js';
import type { FaultName, Verdict } from './fault-names.js';

/** Only `withCodedFindings` adds the code. */
export interface Finding extends Coded {
  readonly id: string;
  readonly text: string;
  readonly weight: number | 'rules-out';
  /** This is absent in records of version 0.1. */
  readonly from?: Source;
}

export interface Hypothesis {
  readonly fault: FaultName;
  readonly ruledOut: boolean;
  /** The sum of the weights that hold, in log-odds. */
  readonly score: number;
  readonly for: readonly Finding[];
  readonly against: readonly Finding[];
}

/** The source of a piece of evidence. A diagnosis without a verdict names the sources that have reported nothing. */
export type Source =
  | 'kernel'
  | 'exit status'
  | 'exit journal'
  | 'log'
  | 'port'
  | 'health probe'
  | 'effort'
  | 'own word'
  | 'peers'
  | "the members' reports on their links"
  | 'detectors'
  | 'store alarms'
  | 'past ends'
  | 'past incidents'
  | 'neighbours'
  | 'changes'
  | 'marks'
  | 'claims'
  | 'quorum'
  | 'lag'
  | 'locks'
  | 'own clock';

export type Cause =
  | { readonly kind: 'incident'; readonly id: string }
  /** No earlier cause is known. */
  | { readonly kind: 'root'; readonly evidence: string };

export interface Missing {
  /** The class that this evidence would decide about. */
  readonly fault: FaultName;
  readonly from: Source;
  readonly text: string;
}

export interface Diagnosis {
  readonly verdict: Verdict;
  /** The verdict's share, from 0 to 1, against its rivals and "none of these". */
  readonly confidence: number;
  /** The cause of the fault. It is absent without a verdict. */
  readonly cause?: Cause;
  /** Other faults that hold as well, and come after this one. */
  readonly also?: readonly FaultName[];
  /** If there is no verdict, this lists the missing evidence that would decide. */
  readonly missing?: readonly Missing[];
  /** The hypotheses, likeliest first. */
  readonly hypotheses: readonly Hypothesis[];
  readonly facts: Facts;
}
