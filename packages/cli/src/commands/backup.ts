import {
  type BackupOptions,
  type DescribedBranch,
  extractSnapshot,
  listBackup,
  pruneBackup,
  saveSnapshot,
  storeBackup,
  verifyNewest,
  withBackupErrors,
} from '@reknit/operations/backup';
import { dateTime, formatBytes, plural } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { succeed, type Terminal, terminalFor } from '../output/terminal.js';

type Flags = Omit<BackupOptions, 'onProgress'> & JsonFlag;

/** Runs an operation and prints its result. @param show returns the fields of the JSON answer */
async function answer<Given extends Flags, Result>(
  flags: Given,
  operation: (options: Given & BackupOptions) => Promise<Result>,
  show: (terminal: Terminal, result: Result) => object,
): Promise<number> {
  const terminal = terminalFor(flags);
  const options = { ...flags, onProgress: (text: string) => terminal.progress(`  ${text}`) };
  const fields = show(terminal, await withBackupErrors(() => operation(options)).finally(terminal.endProgress));
  if (flags.json === true) jsonDocument({ format: 1, ...fields });
  return 'ok' in fields && fields.ok === false ? EXIT.failed : EXIT.ok;
}

export function now(flags: Flags & { readonly output?: string }): Promise<number> {
  if (flags.output !== undefined) return savePlain(flags.output, flags);
  return answer(flags, storeBackup, (terminal, { encrypted, shards, ...stored }) => {
    const { revision, place, bytes } = stored;
    const subject = `revision ${revision}${shards > 0 ? ' of default' : ''}`;
    succeed(terminal, `${subject} is stored in ${place} (${formatBytes(bytes)}${encrypted ? ', encrypted' : ''})`);
    if (shards > 0) succeed(terminal, `stored ${plural(shards, 'shard')} too`);
    return { command: 'now', ...stored };
  });
}

const savePlain = (file: string, flags: Flags): Promise<number> =>
  answer(flags, saveSnapshot.bind(undefined, file), (terminal, { revision, bytes }) => {
    succeed(terminal, `revision ${revision} is saved as ${file} (${formatBytes(bytes)})`);
    return { command: 'now', file, revision, bytes };
  });

export const list = (flags: Flags): Promise<number> =>
  answer(flags, listBackup, (terminal, listing) => {
    const { branches, keyspaces = [], fingerprint, strangers, problem } = listing;
    // The keyspaces belong to the first branch.
    for (const line of branches.slice(0, 1).flatMap(linesOf)) terminal.line(line);
    for (const { name, shards, snapshots, logFiles, bytes, lastTime, otherHistories } of keyspaces) {
      const files = `${plural(snapshots, 'snapshot')}, ${plural(logFiles, 'log file')}, ${formatBytes(bytes)}`;
      terminal.line(
        `keyspace ${name}: ${plural(shards, 'shard')}${lastTime === undefined ? '' : `, last written ${dateTime(lastTime)}`}; ${files}`,
      );
      for (const other of otherHistories)
        terminal.line(`  branch ${other.branch}: ${other.shard} up to ${dateTime(other.lastTime)}${RELATIONS['other-history']}`);
    }
    for (const line of branches.slice(1).flatMap(linesOf)) terminal.line(line);
    if (fingerprint !== undefined) terminal.line(`the key file has the fingerprint ${fingerprint}`);
    if (strangers.length > 0) terminal.line(`not part of a backup: ${plural(strangers.length, 'file')}, such as ${strangers[0]}`);
    if (problem !== undefined) terminal.line(problem);
    return { command: 'list', ok: problem === undefined, ...listing };
  });

const RELATIONS: Readonly<Record<DescribedBranch['relation'], string>> = {
  'same-history': '',
  'other-history': '; another history, which is never pruned',
  competing: '; competes with another branch',
};

function linesOf(branch: DescribedBranch): readonly string[] {
  const { name, relation, snapshots, logFiles, logBytes, lastRevision, lastTime, keyspaces } = branch;
  const rows = snapshots.map((one) => [
    dateTime(one.time),
    String(one.revision),
    formatBytes(one.bytes),
    String(one.reaches),
    one.verifiedAt === undefined ? '-' : dateTime(one.verifiedAt),
    one.key.fingerprint ?? (one.key.kind === 'plain' ? 'none' : 'unknown'),
  ]);
  return [
    `branch ${name}: up to revision ${lastRevision} of ${dateTime(lastTime)}; ${plural(logFiles, 'log file')}, ${formatBytes(logBytes)}${RELATIONS[relation]}`,
    ...renderTable(['SNAPSHOT', 'REVISION', 'SIZE', 'LOG UP TO', 'VERIFIED', 'KEY'], rows, '  '),
    ...(keyspaces === undefined ? [] : [`  its keyspaces: ${keyspaces.join(', ')}; restore them with --branch`]),
  ];
}

export const verify = (flags: Flags): Promise<number> =>
  answer(flags, verifyNewest, (terminal, { snapshot, comparison, ...result }) => {
    for (const loss of result.lost) terminal.line(`  warning: ${loss} The times that it covers cannot be restored.`);
    const restored = `revision ${result.revision} was restored with ${plural(result.keys, 'key')}`;
    if (comparison.kind !== 'none') succeed(terminal, `${restored}; they equal the cluster's`);
    else
      terminal.line(
        `  ${restored}; they were not compared, because ${comparison.reason}, so the backup is not marked as verified`,
      );
    for (const { name, keys, notCompared, lost } of result.keyspaces ?? []) {
      for (const loss of lost) terminal.line(`  warning: keyspace ${name}: ${loss} The times that it covers cannot be restored.`);
      const whole = `keyspace ${name} was restored with ${plural(keys, 'key')}`;
      if (notCompared === undefined) succeed(terminal, `${whole}; they equal the cluster's`);
      else terminal.line(`  ${whole}; they were not all compared, because ${notCompared}`);
    }
    return { command: 'verify', ...result, snapshot: snapshot.name, comparison };
  });

export const pruneBackups = (flags: Flags): Promise<number> =>
  answer(flags, pruneBackup, (terminal, pruned) => {
    const { dryRun, removed, bytes, kept } = pruned;
    if (dryRun) for (const name of removed) terminal.line(`  ${name}`);
    const files = `${plural(removed.length, 'file')} (${formatBytes(bytes)})`;
    succeed(terminal, `${files} ${dryRun ? 'would be removed' : 'removed'}, ${kept} kept`);
    return { command: 'prune', ...pruned };
  });

export const extract = (file: string, flags: Flags): Promise<number> =>
  answer(flags, extractSnapshot.bind(undefined, file), (terminal, result) => {
    const { place, branch, revision, time, bytes, highestRevision } = result;
    const warnings = result.warnings.map(({ message }) => message);
    for (const warning of warnings) terminal.line(`  warning: ${warning} Older files were used.`);
    succeed(terminal, `revision ${revision} of ${dateTime(time)} is saved as ${file} (${formatBytes(bytes)})`);
    return { command: 'extract', place, file, branch, revision, highestRevision, time, bytes, warnings };
  });
