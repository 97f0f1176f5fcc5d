// A fault that a drill injects, and the expected response of the recovery engine. The engine is not told about the drill.

import type { SupervisedCluster } from '@reknit/operations/cluster';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Expectation } from '@reknit/simulator';
import type { FaultKind } from '../subjects.js';

export interface Victim {
  readonly name: string;
  readonly process: ProcessIdentity;
  readonly role: 'leader' | 'follower' | 'component';
}

export interface DrillFault extends Expectation {
  readonly kind: FaultKind;
  /** A description of the fault for the report. */
  readonly description: string;
  /** The fixed victim. Without it, a node is drawn. */
  readonly subject?: string;
  /** Resolves as soon as the fault is in effect. All times are counted from then. */
  inject(cluster: SupervisedCluster, victim: Victim): Promise<void>;
  /** Removes the cause, whether or not the engine has dealt with it. A fault that leaves no cause behind has none. */
  revert?(cluster: SupervisedCluster, victim: Victim): Promise<void>;
}
