// The releases that programs, data and upgrades are tested against.

/** Oldest first, each with its highest cluster level. tests/frozen/README.md says what to do after adding one. */
const LIST = [
  { version: 'early 0.1.0', commit: 'a98d1f5', level: 3 },
  { version: '0.1.0', commit: 'cdf68679', level: 4 },
  { version: '0.2.0', commit: '31ad1f43', level: 5 },
  { version: '0.3.0', commit: '37911e51', level: 6 },
  { version: '0.4.0', commit: '9fe69d7b', level: 7 },
  { version: '0.5.0', commit: '03f88ce7', level: 8 },
  { version: '0.6.0', commit: '2a58d99d', level: 9 },
  { version: '0.7.0', commit: 'a7c649e6', level: 10 },
] as const;

export type Version = (typeof LIST)[number]['version'];

/** The commit of each version. */
export const RELEASES = Object.fromEntries(LIST.map(({ version, commit }) => [version, commit])) as Record<Version, string>;

/** Tests build this one and upgrade from it. Of the older ones they only open frozen data. */
export const LAST_RELEASE: string = LIST.at(-1)!.commit;

export const levelOfRelease = (commit: string): number => LIST.find((release) => release.commit === commit)!.level;
