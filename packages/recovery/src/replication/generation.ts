// A restore in place begins a new *generation* of a database. The generation is a part of the dataset, so every rule that keeps the
// data of two databases apart also keeps those from before a restore apart from the restored ones.

/** @param generation the wall-clock time of the restore, which rises even if all records were lost. It is 0 before the first. */
export const withGeneration = (dataset: string, generation: number): string =>
  generation === 0 ? originOf(dataset) : `${originOf(dataset)}+${generation}`;

/** The identity that all generations share. */
export const originOf = (dataset: string): string => dataset.split('+', 1)[0]!;

export const generationOf = (dataset: string): number => Number(dataset.split('+')[1] ?? 0);

/** Without a record, only the other copies tell an instance that it has missed a restore. */
export const newestGeneration = (own: string | undefined, others: readonly string[]): string | undefined =>
  own && withGeneration(own, Math.max(...[own, ...others].filter((each) => originOf(each) === originOf(own)).map(generationOf)));
