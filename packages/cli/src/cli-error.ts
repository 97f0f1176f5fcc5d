// The error that leaves the package: the message of an operation's error, and the exit code for it. Any other error that reaches
// the top is a bug, and REKNIT_TRACE shows its stack.
import { OperationError, type OperationErrorCode } from '@reknit/operations/common';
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

const EXIT_CODE_OF: Readonly<Record<OperationErrorCode, ExitCode>> = {
  failed: EXIT.failed,
  invalid: EXIT.usage,
  unreachable: EXIT.unreachable,
};

/** Throws an operation's error as a CliError, and any other as it is. */
export function rethrow(error: unknown): never {
  // An agent's error names its own cure. It is known by its name, so that no command loads the agent's modules for this.
  if (error instanceof Error && error.name === 'AgentError')
    throw Object.assign(new CliError('', '', EXIT_CODE_OF.failed, { cause: error }), { message: error.message });
  if (!(error instanceof OperationError)) throw error;
  const { code, message, stack, cause, detail } = error;
  const converted = new CliError('', '', EXIT_CODE_OF[code], cause === undefined ? {} : { cause });
  throw Object.assign(converted, { message, stack }, detail && { detail });
}
