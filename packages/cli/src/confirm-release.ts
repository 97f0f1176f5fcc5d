// Asks a person before a change returns to a withdrawn release. A script needs `--yes` for one that was rolled back.
import { checkWithdrawn, type PlannedRelease } from '@reknit/host/agent';
import { warningLines } from '@reknit/operations/apply';
import { OperationError } from '@reknit/operations/common';
import { ask, isAttended } from './ask.js';
import { createTerminal } from './output/terminal.js';

type QuestionFlags = Readonly<Partial<Record<'yes' | 'json' | 'dryRun' | 'cancel', boolean | undefined>>>;

export const mayAsk = (command: string | undefined, { yes, json, dryRun, cancel }: QuestionFlags): boolean =>
  (command === 'apply' || command === 'rollback') && !(yes || json || dryRun || cancel) && isAttended();

/** @returns whether a question was answered with yes @throws OperationError unless none of them was withdrawn, or the answer is yes */
export async function confirmReleases(releases: readonly PlannedRelease[]): Promise<boolean> {
  const warnings = warningLines(checkWithdrawn(releases, 'warn'));
  if (warnings.length === 0) return false;
  for (const warning of warnings) createTerminal(process.stderr).line(`  ${warning}`);
  const answer = await ask('  Deploy the withdrawn release? [y/N] ');
  if (!/^y(es)?$/.test(answer ?? '')) throw new OperationError('nothing was changed', 'to deploy it anyway, add  --yes');
  return true;
}
