// The error with which an operation gives up: one line with the reason and the cure, and a stable code. Any other error is a bug.

import type { Coded, Wording } from '@reknit/base/codes';

export type OperationErrorCode =
  /** The operation could not be done. */
  | 'failed'
  /** An argument, or a file that it names, is wrong or contradicts what exists. */
  | 'invalid'
  /** No member or agent that could do it answers. */
  | 'unreachable';

export class OperationError extends Error {
  override readonly name: string = 'OperationError';
  readonly code: OperationErrorCode;
  /** The code of docs/reference/codes.md, if the reason has one. */
  declare readonly detail?: Coded;

  /** @param cure undefined if the reason names it */
  constructor(reason: Wording, cure: string | undefined, code: OperationErrorCode = 'failed', options?: ErrorOptions) {
    super(`${typeof reason === 'string' ? reason : reason.text}${cure === undefined ? '' : `; ${cure}`}`, options);
    this.code = code;
    if (typeof reason !== 'string') this.detail = reason;
  }
}

export const invalidError = (reason: Wording, cure: string): OperationError => new OperationError(reason, cure, 'invalid');
export const unreachableError = (reason: string, cure: string): OperationError => new OperationError(reason, cure, 'unreachable');

export const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

const VARIABLES = [
  [/TLS handshake failed: .*; .*tls\.ca/, 'tls.ca from ETCDCTL_CACERT'],
  [/TLS handshake failed: .*; .*tls\.cert/, 'tls.cert and tls.key from ETCDCTL_CERT and ETCDCTL_KEY'],
] as const;

/** The client's advice after a failed handshake names its options. A command takes these files from etcdctl's variables. */
export function withVariableNames(text: string): string {
  const [, source] = VARIABLES.find(([advice]) => advice.test(text)) ?? [];
  return source === undefined ? text : `${text}; a command takes ${source}, or from the reknit.yaml of a cluster that runs here`;
}

const codeOf = (error: unknown): string => (error instanceof Error && 'code' in error ? String(error.code) : '');

export const hasCode = (error: unknown, ...codes: readonly string[]): boolean => codes.includes(codeOf(error));

/** Returns the reason without the path and the system call, which the caller's message names. */
export const systemReason = (error: unknown): string => REASONS[codeOf(error)] ?? reasonOf(error);

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
  ENOTDIR: 'a part of the path is a file, not a directory',
  EEXIST: 'a file with that name exists',
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  ENOENT: 'there is no such file or directory',
  EISDIR: 'it is a directory',
};
