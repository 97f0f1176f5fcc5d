export const writeError = (cause: Error): Error =>
  new Error(`the pages cannot be written (${cause.message}); check the disk and its free space`, { cause });
