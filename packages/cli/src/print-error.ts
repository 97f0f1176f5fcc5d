// Prints the error with which a command has ended.
import { printable } from '@reknit/base';
import { reasonOf, withVariableNames } from '@reknit/operations/common';
import { isCliError } from './cli-error.js';
import { errorJson } from './error-json.js';
import { EXIT } from './exit-codes.js';

/** @returns the exit code */
export function printError(error: unknown): number {
  if (error instanceof Error && 'syscall' in error && error.syscall === 'uv_cwd') {
    console.error('reknit: the current directory was deleted or cannot be read; change to another one with  cd');
    return EXIT.failed;
  }
  // A member's refusal has the prefix already.
  const text = printable(withVariableNames(reasonOf(error))).replace(/^reknit: /, '');
  const exitCode = isCliError(error) ? error.exitCode : EXIT.failed;
  if (process.env.REKNIT_ERRORS === 'json') console.error(errorJson(error, text, exitCode));
  else if (isCliError(error)) console.error(`reknit: ${text}`);
  else if (process.env.REKNIT_TRACE !== undefined) console.error(error);
  else console.error(`reknit: ${text}; set REKNIT_TRACE=1 for a stack trace`);
  return exitCode;
}
