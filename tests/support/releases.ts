/** The commit of each release, oldest first. After adding one, run tests/released-exports.test.ts with UPDATE_GOLDEN=1. */
export const RELEASES = {
  'early 0.1.0': 'a98d1f5',
  '0.1.0': 'cdf68679',
  '0.2.0': '31ad1f43',
  '0.3.0': '37911e51',
} as const;

/** The gate upgrades from this one. Older ones belong to the release tier, because each costs a build. */
export const LAST_RELEASE: string = Object.values(RELEASES).at(-1)!;
