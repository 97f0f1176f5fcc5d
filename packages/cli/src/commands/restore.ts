import { dateTime, plural } from '@reknit/operations/common';
import {
  type BackupRestoreOptions,
  type RestoreOptions,
  type RestoreReport,
  restoreFromBackup,
  restoreFromFile,
} from '@reknit/operations/restore';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import type { Output } from '../schemas/outputs.js';

export async function restore(snapshot: string, { json, ...options }: RestoreOptions & JsonFlag): Promise<number> {
  const terminal = terminalFor({ json });
  const report = await restoreFromFile(snapshot, options, terminal.progress).finally(terminal.endProgress);
  if (json === true) jsonDocument<'restore'>(reportAsJson(report));
  for (const line of describeRestore(report)) terminal.line(line);
  return EXIT.ok;
}

export async function restoreBackup({ json, ...options }: BackupRestoreOptions & JsonFlag): Promise<number> {
  const terminal = terminalFor({ json });
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => {
      interrupted.abort();
      process.kill(process.pid, signal);
    });
  const { backup, ...report } = await restoreFromBackup(options, terminal.progress, interrupted.signal).finally(
    terminal.endProgress,
  );
  const { revision, time, highestRevision, warnings, othersCommand } = backup;
  if (json === true) jsonDocument<'restore'>({ ...reportAsJson(report), backup });
  for (const warning of warnings) terminal.line(`warning: ${warning} Older files were used.`);
  terminal.line(`The backup saw revision ${revision} at ${dateTime(time)}; its highest revision is ${highestRevision}.`);
  if (othersCommand !== undefined) terminal.line(`Restore the same data on each other host with:  ${othersCommand}`);
  for (const line of describeRestore(report)) terminal.line(line);
  return EXIT.ok;
}

const reportAsJson = ({ summary, revision, directory, members, keptAside, keyspaces }: RestoreReport): Output<'restore'> => ({
  format: 1,
  directory,
  members,
  revision,
  keptAside,
  snapshot: summary,
  keyspaces,
});

function describeRestore(report: RestoreReport): readonly string[] {
  const { summary, revision, directory, members, keptAside, next, keyspaces = [] } = report;
  const counts = `${plural(summary.keys, 'key')}, ${plural(summary.leases, 'lease')} and ${plural(summary.users, 'user')}`;
  return [
    `Restored ${counts} of revision ${summary.revision} for ${members.join(', ')} in ${directory}.`,
    ...keyspaces.map(
      ({ name, shards, keys }) => `Restored the keyspace ${name}: ${plural(keys, 'key')} in ${plural(shards, 'shard')}.`,
    ),
    revision === summary.revision
      ? 'The revisions continue from there.'
      : `The cluster begins at revision ${revision} or above, and earlier revisions count as compacted.`,
    ...(summary.alarms === 0
      ? []
      : ['The snapshot holds an alarm, which refuses writes. After the start, see  reknit alarm list .']),
    ...(keptAside === undefined ? [] : [`The old data are in ${keptAside}.`]),
    `Start it with:  ${next}`,
  ];
}
