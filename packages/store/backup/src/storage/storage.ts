export type Chunks = AsyncIterable<Uint8Array>;

export interface StoredFile {
  /** The path below the storage's root, with `/` between its parts. */
  readonly name: string;
  readonly bytes: number;
  /** When the file was last changed, if the storage tells that. */
  readonly changedAt?: number;
}

/** A place for files. Its own failures are `BackupError`s, and an error of the chunks that it is given passes through. */
export interface Storage {
  /** The folder or URL, for messages. */
  readonly place: string;
  /** The storage that this one is a part of, as that of a shard is. */
  readonly whole?: Storage;
  list(signal?: AbortSignal): Promise<readonly StoredFile[]>;
  /** Throws the fault `missing` if there is no such file. */
  read(name: string, signal?: AbortSignal): Chunks;
  /** The file appears whole or not at all, and is durable when this resolves. Returns its size. */
  write(name: string, chunks: Chunks, signal?: AbortSignal): Promise<number>;
  /** A file that does not exist counts as removed. */
  remove(name: string, signal?: AbortSignal): Promise<void>;
}

/** Whether each request costs money. */
export const isRemote = ({ place }: Storage): boolean => place.startsWith('s3://');

export async function* chunksOf(...parts: readonly Uint8Array[]): Chunks {
  yield* parts;
}

export async function collect(chunks: Chunks): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}
