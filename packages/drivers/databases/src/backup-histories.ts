// What the backups of all databases share: where a history lies in its place, and how copied data lose the right to write to it.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { assert } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import { type BackupSource, isHistoryName, MAIN_HISTORY, newHistory, withGeneration } from '@reknit/failover';
import { guardedFs as fs, readText } from '@reknit/linux/guarded-fs';

export const HISTORIES_FOLDER = 'histories';

export const historiesIn = (place: string): string => `${place.replace(/\/+$/, '')}/${HISTORIES_FOLDER}`;

/** The main history is the place itself, and each later one is a complete place below it. */
export function placeOfHistory(place: string, history: string): string {
  if (!isHistoryName(history)) throw new Error(`"${history}" is not the name of a history: take one from  reknit backup list`);
  return history === MAIN_HISTORY ? place : `${historiesIn(place)}/${history}`;
}

export const laterHistoriesAmong = (names: readonly string[]): readonly string[] =>
  [...new Set(names)].filter((name) => name !== MAIN_HISTORY && isHistoryName(name)).sort();

/** A place that is only read has no schedule. */
export function settingsToRead(source: BackupSource | undefined): DatabaseBackupSettings {
  assert(source !== undefined, 'a destination is declared or named');
  return { everyMs: 0, keepMs: 0, verifyEveryMs: 0, ...source };
}

/** This file in the data of a backed-up database identifies their directory. A copy takes it along, into another directory. */
export const HOME_FILE = 'reknit-home';

export function homeOf(data: string): string {
  const { ino, birthtimeNs } = fs.statSync(data, { bigint: true });
  return `${ino} ${birthtimeNs}\n`;
}

/** Data keep the file without `backup:` too, and each start renews it, except that of an only copy. */
export const hasHomeFile = (data: string): boolean => fs.existsSync(join(data, HOME_FILE));

export const isHomeNoted = (data: string): boolean => readText(join(data, HOME_FILE)) === homeOf(data);

/** They were backed up from another directory. Without `statx`, Node.js gives the last change as the birth, which proves nothing. */
export function isCopied(data: string): boolean {
  if (!hasHomeFile(data) || isHomeNoted(data)) return false;
  const { ino, birthtimeNs, ctimeNs } = fs.statSync(data, { bigint: true });
  return birthtimeNs !== ctimeNs || !readText(join(data, HOME_FILE)).startsWith(`${ino} `);
}

/** Among several instances, a clone has the file of its primary, and makes it its own when it starts. */
export const isCopiedAlone = (data: string, { peers }: { readonly peers: readonly unknown[] }): boolean =>
  peers.length === 1 && isCopied(data);

/** Returns the dataset that adopted data must get if they are a copy of a backed-up database, whose original may still run. */
export function datasetOfCopy(data: string, dataset: string): string | undefined {
  if (!isCopied(data)) return undefined;
  return withGeneration(dataset, Date.now(), newHistory(Date.now(), randomBytes(4).toString('hex')));
}
