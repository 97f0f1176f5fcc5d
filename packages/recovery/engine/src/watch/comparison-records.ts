// What the comparisons after a change keep outside the agent's process.
import type { Baseline, ChangeComparison as Comparison } from '@reknit/diagnosis';
import type { ChangeReport } from '@reknit/health';
import type { SubjectNotice } from '@reknit/model';

export interface ComparedChange extends Omit<ChangeReport, 'agoMs' | 'isOfFleet'> {
  /** It is absent for a revision of the fleet. */
  readonly host?: string | undefined;
  readonly from: number;
}

/** What the next agent goes on with, by subject. It holds no secret. */
export interface ComparisonMemory {
  readonly comparisons: Readonly<Record<string, Comparison<ComparedChange>>>;
  /** For an instance that this agent has not watched for long enough when it is changed. */
  readonly usual: Readonly<Record<string, { readonly at: number; readonly baseline: Baseline }>>;
}

export interface ComparisonRecords {
  read(): ComparisonMemory | undefined;
  /** Neither of these throws. */
  write(memory: ComparisonMemory): void;
  /** Keeps a regression of any host that has lasted, for the history. It is called again while that lasts. */
  noteRegression(component: string, notice: SubjectNotice): void;
}
