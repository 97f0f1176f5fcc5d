// `reknit restore` from a backup: makes a plain snapshot of the moment asked for, and restores that file.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findNewest, type Materialized, type MaterializeOptions, materialize } from '@reknit/backup';
import { shellWord } from '@reknit/base';
import {
  type AccessFlags,
  choosePlace,
  declaredIn,
  openRepository,
  type TargetFlags,
  targetOf,
  withBackupErrors,
} from '@reknit/operations/backup';
import { readSettingsFile } from '@reknit/operations/cluster';
import { dateTime, OperationError, systemReason } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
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
    throw new OperationError(
      'it is not said what to restore',
      'name a snapshot file, a backup with --from, or a reknit.yaml that has backup: with -f',
      'invalid',
    );
  const isShared = await spansMachines(options);
  await inScratchFolder(options.scratch ?? tmpdir(), async (folder) => {
    const file = join(folder, 'snapshot.db');
    const { branch, revision, time, highestRevision, ...made } = await withBackupErrors(async () => {
      const asked = { ...(await openRepository(place, options)), ...targetOf(options), file, onProgress: terminal.progress };
      return materialize(isShared ? await pinned(asked, options) : asked);
    }).finally(terminal.endProgress);
    const issuedRevision =
      options.keepRevisions === true ? options.issuedRevision : Math.max(highestRevision, options.issuedRevision ?? 0);
    const report = await restoreFromFile(file, { ...options, issuedRevision }, terminal);
    const warnings = made.warnings.map(({ message }) => message);
    const othersCommand = isShared ? commandFor({ branch, revision }, options) : undefined;
    const backup = { place: place.to, branch, revision, time, highestRevision, warnings, othersCommand };
    if (options.json === true) jsonDocument({ ...reportAsJson(report), backup });
    for (const warning of warnings) terminal.line(`warning: ${warning} Older files were used.`);
    terminal.line(`The backup saw revision ${revision} at ${dateTime(time)}; its highest revision is ${highestRevision}.`);
    if (othersCommand !== undefined) terminal.line(`Restore the same data on each other host with:  ${othersCommand}`);
    for (const line of describeRestore(report)) terminal.line(line);
  });
  return EXIT.ok;
}

/** Whether other members of the new cluster are restored by other commands. */
async function spansMachines({ file, initialCluster }: Options): Promise<boolean> {
  if (initialCluster !== undefined) return new Set(initialCluster.split(',').map((member) => member.split('=')[0])).size > 1;
  const { fleet, cluster } = file === undefined ? {} : await readSettingsFile(file);
  return fleet !== undefined && Object.keys(fleet.hosts).length > 1 && cluster?.nodes !== 1;
}

type Point = Pick<Materialized, 'branch' | 'revision'>;

/** All members must begin with the same bytes, so each of them is restored by branch and revision, the first one too. */
async function pinned(asked: MaterializeOptions, options: Options): Promise<MaterializeOptions> {
  if (asked.revision !== undefined) return asked;
  const { branch, revision } = await (asked.to === undefined ? findNewest(asked) : materialize(asked));
  if (options.to?.isRelative !== true) return { ...asked, to: undefined, branch, revision };
  throw new OperationError(
    'a relative --to would mean another moment on each host, and the members could not form a cluster',
    `that moment is revision ${revision}, so run this on every host:  ${commandFor({ branch, revision }, options)}`,
    'invalid',
  );
}

/** Repeats the flags that were given, with the point instead of the time. Capitals stand for what differs between hosts. */
function commandFor({ branch, revision }: Point, options: Options): string {
  const { to: _, json: __, host, name, initialAdvertisePeerUrls, ...same } = options;
  const own = { host: host && 'HOST', name: name && 'NAME', initialAdvertisePeerUrls: initialAdvertisePeerUrls && 'URLS' };
  const flags = Object.entries({ ...same, ...own, revision, branch }).flatMap(([option, given]) => {
    const flag = option === 'file' ? '-f' : `--${option.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    return [given ?? []].flat().map((value) => (value === true ? flag : `${flag} ${shellWord(String(value))}`));
  });
  return ['reknit restore', ...flags].join(' ');
}

/** The folder holds decrypted data, so it is also removed when the user interrupts the command. */
async function inScratchFolder(parent: string, work: (folder: string) => Promise<void>): Promise<void> {
  let folder: string;
  try {
    folder = mkdtempSync(join(parent, 'reknit-restore-'));
  } catch (error) {
    throw new OperationError(
      `cannot write in ${parent}: ${systemReason(error)}`,
      'name another folder with --scratch',
      'invalid',
    );
  }
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => {
      remove();
      process.kill(process.pid, signal);
    });
  await work(folder).finally(remove);
}
