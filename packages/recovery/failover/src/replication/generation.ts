// A restore in place begins a new *generation* of a database. The generation is a part of the dataset, so every rule that keeps the
// data of two databases apart also keeps those from before a restore apart from the restored ones.
//
// The dataset also names the one *history* in the place of its backup that it may write to. So that right lies in the data of every
// instance, and needs no store. Data that were restored from any other history begin a new one.
import { isoTime } from '@reknit/base';

/** The history of a dataset that names none. */
export const MAIN_HISTORY = 'main';

/** @param random at least eight hexadecimal digits */
export const newHistory = (wall: number, random: string): string =>
  `${isoTime(wall).slice(0, 10).replaceAll('-', '')}-${random.slice(0, 8)}`;

export const isHistoryName = (name: string): boolean => name === MAIN_HISTORY || /^\d{8}-[0-9a-f]{8}$/.test(name);

/** @param generation the wall-clock time of the restore, which rises even if all records were lost. It is 0 before the first. */
export function withGeneration(dataset: string, generation: number, history: string = historyOf(dataset)): string {
  if (history !== MAIN_HISTORY) return `${originOf(dataset)}+${generation}+${history}`;
  return generation === 0 ? originOf(dataset) : `${originOf(dataset)}+${generation}`;
}

export const historyOf = (dataset: string | undefined): string => dataset?.split('+')[2] ?? MAIN_HISTORY;

/** The identity that all generations share. */
export const originOf = (dataset: string): string => dataset.split('+', 1)[0]!;

export const generationOf = (dataset: string): number => Number(dataset.split('+')[1] ?? 0);

/** The data are this database's, but from before it began its present generation. */
export const isEarlierCopy = (dataset: string | undefined, present: string | undefined): boolean =>
  dataset !== undefined &&
  present !== undefined &&
  originOf(dataset) === originOf(present) &&
  generationOf(dataset) < generationOf(present);

/** Without a record, only the other copies tell an instance that it has missed a restore. */
export const newestGeneration = (own: string | undefined, others: readonly string[]): string | undefined =>
  own &&
  others
    .filter((each) => originOf(each) === originOf(own))
    .reduce((newest, each) => (generationOf(each) > generationOf(newest) ? each : newest), own);
