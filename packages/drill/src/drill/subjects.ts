/** The names of a drill's faults. They are separate from the code, so that the help loads nothing else. */
export const FAULT_KINDS = [
  'crash',
  'hang',
  'crash-loop',
  'blocked-loop',
  'crash-all',
  'isolation',
  'one-link',
  'one-way',
  'slow-disk',
  'full-disk',
  'failed-sync',
  'torn-tail',
  'rot',
  'wrong-clock',
  'config-error',
  'dependency-down',
  'two-at-once',
  'short-pause',
  'slow-links',
  'nothing',
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** The argument of `reknit drill`: a list of fault kinds, or 'all', which includes harmless rounds. */
export type DrillSubject = readonly FaultKind[] | 'all';

/** This drill destroys its cluster and restores it, so it cannot be joined with others. */
export const ALL_DISKS_LOST = 'all-disks-lost';

/** This drill needs five members without an agent, so it cannot be joined with others either. */
export const SHARD_LOST = 'shard-lost';

/** Each of these drills a database of its own, and needs its programs, so 'all' leaves them out. */
export const DATABASE_KINDS = ['postgres', 'redis'] as const;

export type DatabaseKind = (typeof DATABASE_KINDS)[number];

/** This drill needs PostgreSQL and pgBackRest. */
export const DROPPED_TABLE = 'dropped-table';

export type DatabaseSubject = DatabaseKind | typeof DROPPED_TABLE;

export const DRILL_WORDS: readonly string[] = [...FAULT_KINDS, 'all'];

const isKind = (word: string): word is FaultKind => (FAULT_KINDS as readonly string[]).includes(word);

/** Parses words joined by commas, and returns the first unknown word if there is one. */
export function parseSubject(text: string): { readonly subject: DrillSubject } | { readonly unknown: string } {
  if (text === 'all') return { subject: 'all' };
  const words = text.split(',');
  const unknown = words.find((word) => !isKind(word));
  return unknown === undefined ? { subject: words.filter(isKind) } : { unknown };
}

export const nameOfSubject = (subject: DrillSubject): string => (subject === 'all' ? subject : subject.join(','));
