// The lines of `reknit status` about the continuous backup.

import type { HealthCondition } from '@reknit/health';
import type { BackupReport } from '@reknit/host/agent';
import { formatCount, formatElapsed } from '@reknit/operations/common';
import type { Paint } from './terminal.js';

export function backupLines(paint: Paint, report: BackupReport, now: number): readonly string[] {
  const { to, encrypted, runner, runsHere, verified, problems } = report;
  const label = problems.length === 0 && runner !== null ? paint.dim('backup') : paint.yellow('backup');
  const where = `to ${to}${encrypted ? ', encrypted' : ''}${runsHere || runner === null ? '' : `, by the ${runner}`}`;
  const proof =
    verified === null
      ? 'no verified backup is known yet'
      : `revision ${formatCount(verified.revision)} was restored and verified ${formatElapsed(Math.max(0, now - verified.time))} ago`;
  return [
    `  ${label}  ${where}: ${lossOf(report)}`,
    ...(runner === null ? [] : [`  ${label}  ${proof}`]),
    ...problems.map(({ kind, text }) => `  ${paint.red('backup')}  ${kind}: ${text}`),
  ];
}

function lossOf({ runner, lostSeconds, snapshot }: BackupReport): string {
  if (runner === null) return 'no agent is known to be running it; that needs a quorum';
  if (lostSeconds === null)
    return snapshot === null ? 'nothing is known to be stored yet' : 'a restore may not include the newest data';
  return `if all disks were lost now, at most ${formatElapsed(lostSeconds * 1000)} of writes would be lost`;
}

/** The reason of a condition that is not ok stands at the top already. */
export const databaseBackupLines = (paint: Paint, conditions: readonly HealthCondition[]): readonly string[] =>
  conditions.flatMap(({ name, state, reason, backup }) => {
    if (backup === undefined) return [];
    const { to, encrypted, lostSeconds, activity } = backup;
    // Only a primary confirms the backup, so a good one is unconfirmed just when somebody may need it.
    const risk =
      lostSeconds === null
        ? `it is not confirmed now; to see what is stored:  reknit backup list --component ${name}`
        : `at most ${lostSeconds} s of writes are at risk`;
    const [label, text] = state === 'ok' ? [paint.dim('backup'), reason] : [paint.yellow('backup'), risk];
    return [
      `  ${label}  ${name} to ${to}${encrypted ? ', encrypted' : ''}: ${text}${activity === null ? '' : `; under way: ${activity}`}`,
    ];
  });
