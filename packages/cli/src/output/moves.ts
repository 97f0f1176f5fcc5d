// Prints the moves of instances between hosts.
import type { MoveStep } from '@reknit/fleet';
import type { Terminal } from './terminal.js';

export const DRY_RUN = '  This was a dry run: nothing was changed.';

export function printMove({ line, paint }: Terminal, { subject, from, to, state, detail }: MoveStep): void {
  const sign = state === 'moved' ? paint.green('✔') : state === 'failed' ? paint.red('✘') : ' ';
  line(`  ${sign} ${subject}  ${to === undefined ? `on ${from}` : `${from} → ${to}`}: ${detail}`);
}
