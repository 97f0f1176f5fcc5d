// The result of weighing one fault class against the facts.
import type { Source } from '../diagnose/faults/fault-class.js';
import type { FaultName } from './fault-names.js';

export interface Finding {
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
