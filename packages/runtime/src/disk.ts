// The file interface that the log needs. Reads and metadata calls are synchronous; they are used for opening, recovery and
// catch-up in bounded slices. The one call on the hot path, `writeAndSync`, runs off the event loop.

export type DiskErrorCode = 'not-found' | 'exists' | 'no-space' | 'not-permitted' | 'io';

/** An operational fault of the disk. After a failed sync the page cache no longer tells what the disk holds. */
export class DiskError extends Error {
  override readonly name: string = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;

  constructor(code: DiskErrorCode, path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.path = path;
  }
}

export interface DiskFile {
  readonly path: string;
  size(): number;
  /**
   * Returns up to `length` bytes from `offset`, fewer at the end of the file. The caller owns the result.
   * @param spare memory that the caller no longer needs, and that the result may use
   */
  read(offset: number, length: number, spare?: Uint8Array): Uint8Array;
  /** Writes to the page cache. A crash may lose the data until `sync` returns. */
  write(offset: number, data: Uint8Array): void;
  /** The data is durable when this returns. If it throws DiskError, the file must not be used again. */
  sync(): void;
  /**
   * Writes the chunks one after the other from `offset` and makes them durable, off the event loop. One call may be
   * under way per file. The chunks must not change until `done`. After an error the file must not be used.
   */
  writeAndSync(offset: number, chunks: readonly Uint8Array[], done: (error: DiskError | undefined) => void): void;
  /** Grows the file to `size` with zeroes that occupy real space, so that later writes within it cannot meet a full disk. */
  preallocate(size: number): void;
  truncate(size: number): void;
  /** Freeing a large file takes long. If it was removed while it was open, that happens off the event loop. */
  close(): void;
}

export interface Disk {
  /** Creates the directory and its parents with mode 0700. They are durable when this returns. */
  makeDirectory(path: string): void;
  /** Returns the names in sorted order. Throws not-found if the directory does not exist. */
  list(path: string): readonly string[];
  exists(path: string): boolean;
  /** 'read' and 'write' need the file to exist, 'create' needs it not to. 'write' and 'create' can read too. */
  open(path: string, mode: 'read' | 'write' | 'create'): DiskFile;
  /** A rename is atomic. It is durable once both directories are synced. */
  rename(from: string, to: string): void;
  /** Removes a file or an empty directory. */
  remove(path: string): void;
  /** Makes creations, renames and removals within `path` durable. */
  syncDirectory(path: string): void;
  /** Returns how many bytes this process may still write below `path`. */
  freeBytes(path: string): number;
  /** Returns the size of the file system that holds `path`. A disk without a size omits this method. */
  totalBytes?(path: string): number;
  /** Takes a lock that lasts until this process ends. Returns false if another living process holds it. */
  lock(path: string): boolean;
}
