// `reknit backup` and `reknit restore` with `--component`.
import { isoTime, shellWord } from '@reknit/base';
import { backUpDatabase, restoreDatabase } from '@reknit/operations/cluster';
import { formatBytes, formatElapsed } from '@reknit/operations/common';
import type { BackupListing, DatabaseRestore } from '@reknit/recovery';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { succeed, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

interface Flags extends JsonFlag {
  readonly component: string;
  readonly data?: string;
  readonly file?: string;
  readonly host?: string;
}

interface RestoreFlags extends Flags {
  readonly to?: { readonly time: number };
  readonly into?: string;
  readonly confirm?: string;
  readonly force?: boolean;
}

export async function backup(
  command: 'now' | 'list' | 'verify',
  flags: Flags & { readonly newPlace?: boolean },
): Promise<number> {
  const { component } = flags;
  const terminal = terminalFor(flags);
  const onProgress = (text: string): void => terminal.progress(`  ${text}`);
  const job = flags.newPlace === true ? 'new-place' : command;
  const listing = await backUpDatabase(component, job, { onProgress }).finally(terminal.endProgress);
  const { place, backups, verified, problem } = listing;
  const ok = command !== 'list' || problem === undefined;
  if (flags.json === true) jsonDocument<'database-backup'>({ format: 1, command, component, ok, ...listing });
  if (command === 'list') for (const line of describeListing(listing)) terminal.line(line);
  else if (command === 'now')
    succeed(terminal, `${component} is stored in ${place} (${formatBytes(backups.at(-1)?.bytes ?? 0)})`);
  else
    succeed(
      terminal,
      `a trial restore of ${component} gave back a known write${verified ? ` (${formatElapsed(verified.tookMs)})` : ''}`,
    );
  if (problem !== undefined) terminal.line(ok ? `  warning: ${problem}` : problem);
  return ok ? EXIT.ok : EXIT.failed;
}

function describeListing({ place, backups, ranges, verified }: BackupListing): readonly string[] {
  if (backups.length === 0) return [];
  const rows = backups.map(({ id, time, kind, bytes }) => [
    isoTime(time),
    kind,
    formatBytes(bytes),
    id === verified?.backup ? isoTime(verified.at) : '-',
  ]);
  return [
    place,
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
  const options = { ...flags, to: flags.to?.time, by: userName(), onProgress };
  if (flags.confirm === component) terminal.line('  Once the agent has begun the restore, Ctrl-C does not cancel it.');
  const result = await restoreDatabase(component, options).finally(terminal.endProgress);
  const { outcome, time, tookMs, warnings, startCommand, undoTo } = result;
  const next = outcome === 'planned' ? approvalOf(flags, result) : undefined;
  if (flags.json === true) jsonDocument<'database-restore'>({ format: 1, component, ...result, next });
  for (const warning of warnings) terminal.line(`  warning: ${warning}`);
  if (next !== undefined) {
    for (const line of [...describePlan(component, result), `Nothing was changed. To approve it:  ${next}`]) terminal.line(line);
    return EXIT.usage;
  }
  const done =
    into === undefined
      ? `${component} is back at ${isoTime(time)}, and has taken a write`
      : `${into} holds ${component} as of ${isoTime(time)}`;
  succeed(terminal, `${done} (${formatElapsed(tookMs)})`);
  if (into === undefined) terminal.line('  Its replicas are being copied. The old data stay until a new backup is verified.');
  else if (startCommand !== undefined) terminal.line(`  Start a server on it with:  ${startCommand}`);
  if (undoTo !== undefined) terminal.line(`  To undo this, restore again with  --to ${isoTime(undoTo)}`);
  return EXIT.ok;
}

const describePlan = (component: string, { time, place, loss, isOtherDatabase }: DatabaseRestore): readonly string[] => [
  `The plan for ${component}:`,
  `  1. Restore ${isoTime(time)} from ${place} beside its data, while it serves.`,
  '  2. Stop the primary, and promote the restored copy. Clients cannot write meanwhile.',
  '  3. Copy it to the replicas, and back it up. The old data stay until that backup is verified.',
  `It loses ${loss}${isOtherDatabase ? ', because the backup is that of another database' : ''}.`,
];

/** It names the moment, because `10m` would mean another one by then. */
function approvalOf({ component, data, file, host }: Flags, { to, isOtherDatabase }: DatabaseRestore): string {
  // The agent of another host adds its own directory, which means nothing to the caller.
  const where = host === undefined ? { data, file } : { host };
  const flags = Object.entries({ component, ...where, to: to === undefined ? undefined : isoTime(to), confirm: component });
  const words = flags.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, shellWord(value)]));
  return ['reknit restore', ...words, ...(isOtherDatabase ? ['--force'] : [])].join(' ');
}
