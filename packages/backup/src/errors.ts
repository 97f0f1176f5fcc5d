/** What is wrong with a backup, or with the storage that holds it. */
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
  | 'other-cluster'
  | 'empty'
  | 'out-of-range'
  | 'bad-setting';

/** The message names the cause and the cure. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly fault: BackupFault;

  constructor(fault: BackupFault, message: string, options?: ErrorOptions) {
    super(message, options);
    this.fault = fault;
  }
}
