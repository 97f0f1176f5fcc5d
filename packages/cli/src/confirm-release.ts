// Asks a person before a change returns to a withdrawn release. A script gets only the warning of the plan.
import { createInterface } from 'node:readline';
import { type PlannedRelease, warningsOfWithdrawn } from '@reknit/operations/apply';
import { OperationError } from '@reknit/operations/common';
import { createTerminal } from './output/terminal.js';

type QuestionFlags = Readonly<Partial<Record<'yes' | 'json' | 'dryRun' | 'cancel', boolean | undefined>>>;

/** Some CI systems give their jobs a terminal, at which nobody sits. */
export const mayAsk = (command: string | undefined, { yes, json, dryRun, cancel }: QuestionFlags): boolean =>
  (command === 'apply' || command === 'rollback') &&
  !(yes || json || dryRun || cancel || process.env.CI) &&
  process.stdin.isTTY === true &&
  process.stderr.isTTY === true;

/** @throws OperationError unless none of them was withdrawn, or the answer is yes */
export async function confirmReleases(releases: readonly PlannedRelease[]): Promise<void> {
  const warnings = warningsOfWithdrawn(releases);
  if (warnings.length === 0) return;
  for (const warning of warnings) createTerminal(process.stderr).line(`  ${warning}`);
  const reader = createInterface({ input: process.stdin, output: process.stderr, terminal: false });
  const answer = await new Promise<string>((resolve) => {
    reader.once('close', () => resolve('')).question('  Deploy the withdrawn release? [y/N] ', resolve);
  });
  reader.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new OperationError('nothing was changed', 'to deploy it anyway, add  --yes');
}
