// The kinds of problem that a backup can have, whether it is that of the store or of a database.
import type { BackupFailure } from './driver.js';

export const PROBLEM_KINDS = [
  'old',
  'incomplete',
  'damaged',
  'undecryptable',
  'foreign',
  'storage-full',
  'storage-away',
  'storage-refused',
  'no-room',
  'bad-setting',
  'failed',
] as const;
export type ProblemKind = (typeof PROBLEM_KINDS)[number];

const KINDS: Readonly<Record<string, ProblemKind>> = {
  old: 'old',
  truncated: 'incomplete',
  missing: 'incomplete',
  empty: 'incomplete',
  damaged: 'damaged',
  'damaged-source': 'damaged',
  differs: 'damaged',
  'key-missing': 'undecryptable',
  'wrong-key': 'undecryptable',
  'old-key': 'undecryptable',
  foreign: 'foreign',
  competing: 'foreign',
  'other-place': 'storage-away',
  newer: 'foreign',
  'other-cluster': 'foreign',
  'storage-full': 'storage-full',
  'storage-away': 'storage-away',
  'storage-denied': 'storage-refused',
  'scratch-full': 'no-room',
  'bad-setting': 'bad-setting',
};

export const problemKindOf = ({ fault }: BackupFailure): ProblemKind => KINDS[fault] ?? 'failed';
