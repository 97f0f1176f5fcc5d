// The archive_command of a database with `backup:`. It is a script beside the data, so a restored copy never has it, and a change of
// the place needs no change of the server's settings.
import { attempt, shellWord } from '@reknit/base';
import { datasetOfCopy, HOME_FILE, hasHomeFile, homeOf, isCopiedAlone, isHomeNoted } from '@reknit/databases';
import type { Values } from '../config-file.js';
import { datasetOf, readControl, readOnlyMark, writeGeneration } from '../data-directory.js';
import type { Layout } from '../layout.js';
import type { Site } from '../site.js';
import { asConfiguration } from './options.js';
import { openPlace, ownHistory, type Place, stanzaOf } from './place.js';
import { CANNOT_SYNC_FOLDERS } from './share.js';

const FILES = { script: 'pgbackrest-push', options: 'pgbackrest.conf', error: 'archive-error' } as const;
const HEADER = '# Reknit writes this file. Make changes under  backup:  in reknit.yaml.\n';

/** PostgreSQL takes the code of a missing script for a crash of its archiver, and pgBackRest looks for its own name. */
export const archiveCommand = (layout: Layout): string =>
  `/bin/sh ${shellWord(layout.inOwn(FILES.script)).replaceAll('%', '%%')} %p || exit 1`;

/** Returns the setting with which the user archives WAL. */
export const usersArchiveSetting = (chosen: Values): string | undefined =>
  ['archive_command', 'archive_library'].find((name) => (chosen.get(name) ?? '') !== '');

export const notReplaced = (setting: string): string =>
  `the backup needs its own ${setting}, and Reknit does not replace yours: remove it from  settings:  , postgresql.conf and ALTER SYSTEM, or remove  backup:`;

/** An archive of the user's stays in force. @param chosen the user's settings */
export function archiveSettings({ instance, layout }: Site, chosen: Values): Readonly<Record<string, string>> {
  if (instance.settings.backup === undefined || usersArchiveSetting(chosen) !== undefined) return {};
  const timeout = chosen.get('archive_timeout') ?? '';
  return {
    archive_mode: 'on',
    archive_command: archiveCommand(layout),
    archive_timeout: /[1-9]/.test(timeout) ? timeout : '60s',
  };
}

function optionsText(layout: Layout, { options }: Place): string {
  // PostgreSQL repeats a failed push anyway, and only a failure tells the cause.
  const global = asConfiguration({ 'io-timeout': '15', ...options });
  return `${HEADER}${global}\n[${ownStanza(layout)}]\npg1-path=${layout.data}\n`;
}

const ownStanza = (layout: Layout): string => stanzaOf(readControl(layout.data)?.dataset ?? '');

export const archivesTo = (layout: Layout, place: Place): boolean =>
  layout.readText(layout.inOwn(FILES.options)) === optionsText(layout, place);

export function pointArchiveAt(layout: Layout, place: Place): void {
  const push = [place.program, `--config=${layout.inOwn(FILES.options)}`, `--stanza=${ownStanza(layout)}`, 'archive-push'];
  const script = [
    '# No recovery reads a partial segment, and two promotions can leave different ones of the same name.',
    'case $1 in *.partial) exit 0; esac',
    '# The timeline of a replica that somebody has promoted by hand would compete with that of the primary.',
    `if [ -e ${shellWord(readOnlyMark(layout))} ]; then echo 'Reknit has not promoted this server, so its WAL waits' >&2; exit 1; fi`,
    `push() { said=$(/usr/bin/env -i ${push.map(shellWord).join(' ')} "$@" 2>&1) && exit 0; }`,
    'push "$1"',
    `case $said in ${CANNOT_SYNC_FOLDERS}) push --repo1-type=cifs "$1"; esac`,
    `printf '%s\\n' "$said" >&2`,
    `printf '%s\\n' "$said" >${shellWord(layout.inOwn(FILES.error))}`,
    'exit 1',
  ];
  layout.write(layout.inOwn(FILES.options), optionsText(layout, place));
  layout.write(layout.inOwn(FILES.script), `${HEADER}${script.join('\n')}\n`);
}

/** It comes before each start, which no fault of the backup may prevent. The next survey reports that fault. */
export async function prepareArchive(site: Site): Promise<void> {
  const { layout, instance } = site;
  const { backup } = instance.settings;
  if (isCopiedAlone(layout.data, instance)) return forgetArchive(layout);
  if (backup !== undefined || hasHomeFile(layout.data)) attempt(() => noteHome(layout));
  if (backup === undefined) return forgetArchive(layout);
  await openPlace(site, backup, ownHistory(site))
    .then((place) => pointArchiveAt(layout, place))
    .catch(() => undefined);
}

/** It comes before the data change their history, because the files would push their WAL to the old one. */
export function forgetArchive(layout: Layout): void {
  for (const name of Object.values(FILES)) layout.remove(layout.inOwn(name));
}

export function noteHome(layout: Layout): void {
  if (!isHomeNoted(layout.data)) layout.write(layout.inData(HOME_FILE), homeOf(layout.data));
}

/** Keeps an adopted copy out of the history of its original. */
export function separateCopy(layout: Layout): void {
  const dataset = datasetOfCopy(layout.data, datasetOf(layout.data) ?? '');
  if (dataset === undefined) return;
  forgetArchive(layout);
  writeGeneration(layout, layout.data, dataset);
  noteHome(layout);
}

export const lastArchiveError = (layout: Layout): string => layout.readText(layout.inOwn(FILES.error));
