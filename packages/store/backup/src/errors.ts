/** What is wrong with a backup, with the storage that holds it, or with the cluster that it comes from. */
export type BackupFault =
  | 'storage-full'
  | 'storage-away'
  | 'storage-denied'
  | 'damaged'
  | 'truncated'
  | 'missing'
  | 'foreign'
  | 'newer'
  | 'key-missing'
  | 'wrong-key'
  | 'old-key'
  | 'other-cluster'
  | 'other-place'
  | 'competing'
  | 'empty'
  | 'out-of-range'
  | 'bad-setting'
  | 'cluster-away'
  | 'cluster-denied'
  | 'scratch-full';

/** The message names the cause and the cure. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly fault: BackupFault;
  /** If a restore fails because of a file, this is the highest earlier revision that does not need that file. */
  readonly restorableRevision: number | undefined;

  constructor(
    fault: BackupFault,
    message: string,
    options?: ErrorOptions & { readonly restorableRevision?: number | undefined },
  ) {
    super(message, options);
    this.fault = fault;
    this.restorableRevision = options?.restorableRevision;
  }
}

const FILE_FAULTS: readonly BackupFault[] = ['damaged', 'truncated', 'missing', 'foreign', 'newer', 'key-missing', 'wrong-key'];

/** Whether the error concerns one file, so that other files may still serve and a retry will not help. */
export const isFileFault = (error: unknown): error is BackupError =>
  error instanceof BackupError && FILE_FAULTS.includes(error.fault);

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the code of a system error, such as `ENOSPC`. */
export const codeOf = (error: unknown): string | undefined => {
  const code = (error as { code?: unknown } | undefined)?.code;
  return typeof code === 'string' ? code : undefined;
};
