export type SnapshotFileErrorCode = 'foreign' | 'newer' | 'truncated' | 'damaged' | 'hash-mismatch' | 'no-hash';

export class SnapshotFileError extends Error {
  override readonly name = 'SnapshotFileError';
  readonly code: SnapshotFileErrorCode;
  /** Says what can still be restored, and how. */
  readonly cure: string;

  constructor(code: SnapshotFileErrorCode, message: string, cure: string) {
    super(message);
    this.code = code;
    this.cure = cure;
  }
}

export const USE_ANOTHER = 'nothing can be restored from this file; use another copy of it, or an earlier snapshot';

export const damaged = (what: string): SnapshotFileError =>
  new SnapshotFileError('damaged', `the snapshot is damaged: ${what}`, USE_ANOTHER);
