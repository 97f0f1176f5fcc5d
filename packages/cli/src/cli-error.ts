// The error with which a command gives up: one line with the cause and the cure, and an exit code. Any other error that reaches
// the top is a bug, and REKNIT_TRACE shows its stack.
import { EXIT, type ExitCode } from './exit-codes.js';

export class CliError extends Error {
  override readonly name: string = 'CliError';
  readonly exitCode: ExitCode;

  constructor(cause: string, cure: string, exitCode: ExitCode = EXIT.failed, options?: ErrorOptions) {
    super(`${cause}; ${cure}`, options);
    this.exitCode = exitCode;
  }
}

/** It compares the name, because each bundle has its own copy of the class. */
export const isCliError = (error: unknown): error is CliError => error instanceof Error && error.name === 'CliError';

export const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the reason without the path and the system call, which the caller's message names. */
export function systemReason(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : undefined;
  return (code === undefined ? undefined : REASONS[code]) ?? reasonOf(error);
}

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
  ENOTDIR: 'a part of the path is a file, not a directory',
  EEXIST: 'a file stands in its place',
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  ENOENT: 'there is no such file or directory',
  EISDIR: 'it is a directory',
};
