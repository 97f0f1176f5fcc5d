// How far a test searches, and from where. The gate and the release run search a part with fixed seeds, so that they fail only for
// a change of the code. `npm run test:long` searches to the end, with new seeds.

/** vitest.config.ts sets both variables. */
const isLong = process.env.REKNIT_TESTS === 'long';
export const SEED_OFFSET: number = isLong ? Number(process.env.TESTS_SEED) : 0;

export const searchSize = <Size>({ short, long }: { readonly short: Size; readonly long: Size }): Size => (isLong ? long : short);

/** @param step the distance between two seeds, for a test that runs a batch from each */
export const seedsFrom = (first: number, count: number, step: number = 1): number[] =>
  Array.from({ length: count }, (_, at) => SEED_OFFSET + first + at * step);
