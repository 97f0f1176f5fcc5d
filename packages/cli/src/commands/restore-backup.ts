// `reknit restore` from a backup: makes a plain snapshot of the moment asked for, and restores that file.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { materialize } from '@reknit/backup';
import { CliError, systemReason } from '../cli-error.js';
import {
  type AccessFlags,
  choosePlace,
  declaredIn,
  openRepository,
  type TargetFlags,
  targetOf,
  withBackupErrors,
} from '../cluster/backup-place.js';
import { EXIT } from '../exit-codes.js';
import { dateTime } from '../output/format.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, silentTerminal } from '../output/terminal.js';
import { describeRestore, type RestoreOptions, reportAsJson, restoreFromFile } from './restore.js';

interface Options extends RestoreOptions, AccessFlags, TargetFlags {
  readonly from?: string;
  readonly scratch?: string;
}

export async function restoreBackup(options: Options): Promise<number> {
  const terminal = options.json === true ? silentTerminal() : createTerminal();
  const place = choosePlace(options.from, options.file === undefined ? undefined : await declaredIn(options.file));
  if (place === undefined)
    throw new CliError(
      'it is not said what to restore',
      'name a snapshot file, a backup with --from, or a reknit.yaml that has backup: with -f',
      EXIT.usage,
    );
  await inScratchFolder(options.scratch ?? tmpdir(), async (folder) => {
    const file = join(folder, 'snapshot.db');
    const { branch, revision, time, highestRevision, ...made } = await withBackupErrors(async () =>
      materialize({ ...(await openRepository(place, options)), ...targetOf(options), file, onProgress: terminal.progress }),
    ).finally(terminal.endProgress);
    const issuedRevision =
      options.keepRevisions === true ? options.issuedRevision : Math.max(highestRevision, options.issuedRevision ?? 0);
    const report = await restoreFromFile(file, { ...options, issuedRevision }, terminal);
    const warnings = made.warnings.map(({ message }) => message);
    if (options.json === true)
      jsonDocument({ ...reportAsJson(report), backup: { place: place.to, branch, revision, time, highestRevision, warnings } });
    for (const warning of warnings) terminal.line(`warning: ${warning} Older files were used.`);
    terminal.line(`The backup saw revision ${revision} at ${dateTime(time)}; its highest revision is ${highestRevision}.`);
    for (const line of describeRestore(report)) terminal.line(line);
  });
  return EXIT.ok;
}

/** The folder holds decrypted data, so it is also removed when the user interrupts the command. */
async function inScratchFolder(parent: string, work: (folder: string) => Promise<void>): Promise<void> {
  let folder: string;
  try {
    folder = mkdtempSync(join(parent, 'reknit-restore-'));
  } catch (error) {
    throw new CliError(`cannot write in ${parent}: ${systemReason(error)}`, 'name another folder with --scratch', EXIT.usage);
  }
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => {
      remove();
      process.kill(process.pid, signal);
    });
  await work(folder).finally(remove);
}
