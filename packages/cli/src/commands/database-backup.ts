// `reknit backup` and `reknit restore` with `--component`.
import { isoTime, shellWord } from '@reknit/base';
import { type BackupListing, type DatabaseRestore, describeHistory, MAIN_HISTORY } from '@reknit/failover';
import { backUpDatabase, declaredAt, restoreDatabase, siteOf } from '@reknit/operations/cluster';
import { formatBytes, formatElapsed } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { exactText } from '../moment.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { succeed, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

type Flags = RoutedFlags & { readonly component: string };

interface RestoreFlags extends Flags, Omit<Parameters<typeof restoreDatabase>[1], 'to' | 'by'> {
  readonly to?: { readonly exact: number };
}

const nameOf = ({ place, history = MAIN_HISTORY }: Pick<BackupListing, 'place' | 'history'>): string =>
  history === MAIN_HISTORY ? place : `the history ${history} of ${place}`;

const undoFlags = (to: number, history: string | undefined): string =>
  `${history === undefined ? '' : `--history ${history} --force `}--to ${isoTime(to)}`;

export async function backup(
  command: 'now' | 'list' | 'verify',
  flags: Flags & { readonly newPlace?: boolean },
): Promise<number> {
  const { component } = flags;
  const terminal = terminalFor(flags);
  const onProgress = (text: string): void => terminal.progress(`  ${text}`);
  const job = flags.newPlace === true ? 'new-place' : command;
  const listing = await backUpDatabase(component, job, { onProgress }, flags.remote).finally(terminal.endProgress);
  const { backups, verified, problem } = listing;
  const ok = command === 'list' ? problem === undefined : backups.at(-1)?.damage === undefined;
  if (flags.json === true) jsonDocument<'database-backup'>({ format: 1, command, component, ok, ...listing });
  if (command === 'list') for (const line of [...describeListing(listing), ...describeAlternatives(listing)]) terminal.line(line);
  else if (ok && command === 'now')
    succeed(terminal, `${component} is stored in ${nameOf(listing)} (${formatBytes(backups.at(-1)?.bytes ?? 0)})`);
  else if (ok)
    succeed(
      terminal,
      `a test restore of ${component} gave back a known write${verified ? ` (${formatElapsed(verified.tookMs)})` : ''}`,
    );
  if (problem !== undefined) terminal.line(ok ? `  warning: ${problem}` : problem);
  return ok ? EXIT.ok : EXIT.failed;
}

const describeAlternatives = ({ otherHistories = [], undoTo, undoHistory }: BackupListing): readonly string[] => [
  ...(otherHistories.length === 0 ? [] : ['other histories, which this database neither writes to nor prunes:']),
  ...otherHistories.map((each) => `  ${describeHistory(each)}`),
  ...(undoTo === undefined ? [] : [`to undo the last restore, restore with  ${undoFlags(undoTo, undoHistory)}`]),
];

function describeListing(listing: BackupListing): readonly string[] {
  const { backups, ranges, verified } = listing;
  if (backups.length === 0) return [];
  const rows = backups.map(({ id, time, kind, bytes, damage }) => [
    isoTime(time),
    kind,
    formatBytes(bytes),
    id === verified?.backup ? isoTime(verified.at) : damage === undefined ? '-' : 'damaged',
  ]);
  return [
    nameOf(listing),
    ...renderTable(['BACKUP', 'KIND', 'SIZE', 'VERIFIED'], rows, '  '),
    ...ranges
      .filter(({ from, to }) => from < to)
      .map(({ from, to }) => `every moment from ${isoTime(from)} to ${isoTime(to)} can be restored`),
  ];
}

export async function restore(flags: RestoreFlags): Promise<number> {
  const { component, into } = flags;
  const terminal = terminalFor(flags);
  const onProgress = (text: string): void => terminal.progress(`  ${text}`);
  const options = { ...flags, to: flags.to?.exact, by: userName(flags), onProgress };
  if (flags.confirm === component) terminal.line('  Once the agent has begun the restore, Ctrl-C does not cancel it.');
  const result = await restoreDatabase(component, options, flags.remote).finally(terminal.endProgress);
  const { outcome, time, tookMs, warnings, startCommand, undoTo, undoHistory, newHistory } = result;
  const next = outcome === 'planned' ? approvalOf(flags, result) : undefined;
  if (flags.json === true) jsonDocument<'database-restore'>({ format: 1, component, ...result, next });
  const declared = declaredAt(siteOf(flags.remote))?.components?.find(({ name }) => name === component);
  const hasReplicas = declared?.replication?.peers.length !== 1;
  for (const warning of warnings) terminal.line(`  warning: ${warning}`);
  if (next !== undefined) {
    for (const line of [...describePlan(component, { ...result, hasReplicas }), `Nothing was changed. To approve it:  ${next}`])
      terminal.line(line);
    return EXIT.usage;
  }
  const done =
    into === undefined
      ? `${component} is back at ${isoTime(time)}, and has taken a write`
      : `${into} holds ${component} as of ${isoTime(time)}`;
  succeed(terminal, `${done} (${formatElapsed(tookMs)})`);
  if (into === undefined) terminal.line(`  ${hasReplicas ? 'Its replicas are being copied. ' : ''}${fateOfOldData(result)}`);
  else if (startCommand !== undefined) terminal.line(`  Start a server on it with:  ${startCommand}`);
  if (into !== undefined && result.isOtherDatabase)
    terminal.line(`  It comes from ${nameOf(result)}, which is not the backup of the running ${component}.`);
  if (into === undefined) for (const note of result.notes ?? []) terminal.line(`  ${note}`);
  if (newHistory !== undefined) terminal.line(`  From now on it is backed up into a history of its own, ${newHistory}.`);
  if (undoTo !== undefined) terminal.line(`  To undo this, restore again with  ${undoFlags(undoTo, undoHistory)}`);
  return EXIT.ok;
}

const fateOfOldData = ({ hasBackup = true }: DatabaseRestore): string =>
  hasBackup ? 'The old data stay until a new backup is verified.' : 'Without  backup:  the old data are then removed for good.';

function describePlan(component: string, plan: DatabaseRestore & { readonly hasReplicas: boolean }): readonly string[] {
  const { time, loss, isOtherDatabase, history, hasBackup = true, hasReplicas } = plan;
  const where = isOtherDatabase && history !== undefined ? ' into a new history' : '';
  const alone = hasBackup ? `Back it up${where}. ` : '';
  const last = hasReplicas ? `Copy it to the replicas${hasBackup ? `, and back it up${where}` : ''}. ` : alone;
  return [
    `The plan for ${component}:`,
    `  1. Restore ${isoTime(time)} from ${nameOf(plan)} beside its data, while it serves.`,
    `  2. ${hasReplicas ? 'Stop the primary, and promote' : 'Stop it, and start'} the restored copy. Clients cannot write meanwhile.`,
    `  3. ${last}${fateOfOldData(plan)}`,
    ...(plan.notes ?? []),
    `It loses ${loss}${isOtherDatabase ? ', because the backup is that of another database' : ''}.`,
    ...(plan.losesUnstored ? ['The newest writes cannot be stored first, so no later restore can bring them back.'] : []),
  ];
}

/** It names the moment, because `10m` would mean another one by then. */
function approvalOf(given: RestoreFlags, { to, isOtherDatabase, losesUnstored }: DatabaseRestore): string {
  const { component, data, file, host, from, history, keyFile, oldKeyFile, s3Endpoint, s3Region, envFile, caFile } = given;
  // The agent of another host adds its own directory, which means nothing to the caller.
  const where = host === undefined ? { data, file } : { host };
  const source = { from, keyFile, oldKeyFile, s3Endpoint, s3Region, envFile, caFile, history };
  const flags = Object.entries({
    component,
    ...where,
    ...source,
    to: to === undefined ? undefined : exactText(to),
    confirm: component,
  });
  const words = flags.flatMap(([name, values = []]) =>
    [values].flat().flatMap((value) => [`--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`, shellWord(value)]),
  );
  return [
    'reknit restore',
    ...words,
    ...(isOtherDatabase ? ['--force'] : []),
    ...(given.acceptLoss || losesUnstored ? ['--accept-loss'] : []),
    ...(given.runJobs ? ['--run-jobs'] : []),
    ...(given.allowUnusable ? ['--allow-unusable'] : []),
  ].join(' ');
}
