import { EXIT, type ExitCode } from '../exit-codes.js';
import { createTerminal } from './terminal.js';

/** Prints the shortfall, if there is one, on standard error. */
export function exitCodeWith(shortfall: string | undefined): ExitCode {
  if (shortfall === undefined) return EXIT.ok;
  createTerminal(process.stderr).line(`reknit: ${shortfall}`);
  return EXIT.failed;
}
