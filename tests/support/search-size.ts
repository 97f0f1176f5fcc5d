// How far a test searches, and from where: `npm test` and the gate have time for a part and keep their seeds, so that they fail for
// a change of the code and for nothing else. The mode `search` searches to the end, with new seeds.

/** vitest.config.ts sets both variables. */
const isLong = process.env.REKNIT_TESTS === 'long';
export const SEED_OFFSET: number = isLong ? Number(process.env.TESTS_SEED) : 0;

export const searchSize = <Size>({ short, long }: { readonly short: Size; readonly long: Size }): Size => (isLong ? long : short);

/** @param step the distance between two seeds, for a test that runs a batch from each */
export const seedsFrom = (first: number, count: number, step: number = 1): number[] =>
  Array.from({ length: count }, (_, at) => SEED_OFFSET + first + at * step);
