// A fault class is data: the evidence that separates it from its neighbours, the experiments to run when in doubt, the
// repair, and its verification. One matcher (diagnose.ts) reads them all, so adding a class adds one file and no branch.
//
// Evidence counts for the class (positive weight) or against it (negative). 'rules-out' is a proof: it excludes the class
// whatever else points to it. A rule with a positive weight always rests on a known fact, never on a missing one.
import type { Millis } from '@reknit/base';
import type { Said } from '@reknit/base/codes';
import type { Check, Facts, FaultName, Ladder, Source } from '@reknit/model';

/** An active check that is run when the facts at hand do not separate the classes. */
export type Experiment = 'connect' | 'read-exit-journal' | 'read-log';

/** The extent of a fault: one process, its machine, all instances of its component, a link, the cluster, or a dependency. */
export type Scope = 'process' | 'host' | 'group' | 'link' | 'cluster' | 'component';

export interface EvidenceRule {
  readonly id: string;
  readonly from: Source;
  /** The evidence that the class weighs. Its runbook quotes the strongest. */
  readonly means: string;
  /** The weight is in log-odds, so +2 makes the class about seven times as likely. */
  readonly weight: number | 'rules-out';
  /** Returns the finding in words if the rule holds, and otherwise undefined. */
  readonly finding: (facts: Facts) => string | undefined;
  /** The same with its code, if it has one. */
  readonly message?: (facts: Facts) => Said | undefined;
  /** It is looked for at every round, and opens an incident though the subject answers and no detector complains. */
  readonly opens?: true;
}

export const worded = (message: NonNullable<EvidenceRule['message']>): Pick<EvidenceRule, 'finding' | 'message'> => ({
  finding: (facts) => message(facts)?.text,
  message,
});

/** How the cause of a fault may be related to the subject. */
export type Relation = 'dependsOn' | 'sameHost' | 'sameGroup';

export interface FaultDefinition {
  readonly name: FaultName;
  readonly title: string;
  /** Where two classes fit equally well, the more severe (higher) one is treated. */
  readonly severity: number;
  readonly scope: Scope;
  readonly evidence: readonly EvidenceRule[];
  readonly experiments: readonly Experiment[];
  /** Its last rung is `['page']`. */
  readonly ladder: Ladder;
  /** The time after a repair before the next one of this class and severity for the same subject. */
  readonly cooldownMs: Millis;
  /** If this is present, the plan waits for an approval even if the component is declared active. */
  readonly mode?: 'passive';
  readonly verification: readonly Check[];
  /** Classes that look like it; the tests name the fact that separates each pair. */
  readonly neighbours: readonly FaultName[];
  /** If this class holds, it explains these classes as well, so they are not its rivals. */
  readonly suppresses: readonly FaultName[];
  /**
   * Destructive steps of this class begin only while no repair of these classes is under way for another subject of this
   * agent: what looks like this class may be its consequence. More severe classes only, so that no two wait for each other.
   */
  readonly waitsFor: readonly FaultName[];
  /** The relations through which it may be a consequence. The earliest related fault that began before it is its cause. */
  readonly follows: readonly Relation[];
}

export interface FaultClass extends FaultDefinition {
  /** The path of the runbook, from the repository's root. */
  readonly runbook: string;
}
