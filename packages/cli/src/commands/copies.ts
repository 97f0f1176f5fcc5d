// `reknit copies`.
import { isoTime } from '@reknit/base';
import type { CopyState } from '@reknit/engine';
import { chooseCopy, listCopies, planChoice } from '@reknit/operations/cluster';
import { invalidError, OperationError } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

interface CopiesFlags extends RoutedFlags {
  readonly promote?: string;
  readonly discard?: string;
  readonly yes?: boolean;
}

export async function copies(name: string, flags: CopiesFlags): Promise<number> {
  const terminal = terminalFor(flags);
  const { promote, discard, remote } = flags;
  if (promote !== undefined && discard !== undefined)
    throw invalidError('--promote and --discard cannot be combined', 'run them one after the other');
  const target = promote ?? discard;
  let list = await listCopies(name, remote);
  if (target !== undefined) {
    const choice = planChoice(name, list, promote === undefined ? 'discard' : 'promote', target);
    if (flags.yes !== true)
      throw new OperationError(`nothing was changed: this would lose ${choice.loss}`, 'to accept that, add  --yes');
    terminal.line(
      `  ${promote === undefined ? 'replacing' : 'promoting'} the copy of ${choice.subject}, which loses ${choice.loss}…`,
    );
    list = await chooseCopy(name, choice, userName(flags), remote);
  }
  if (flags.json === true) jsonDocument<'copies'>({ format: 1, component: name, ...list });
  printTable(terminal, ['INSTANCE', 'STATE', 'HISTORY', 'OFFSET', 'LAST WRITE'], list.copies.map(rowOf));
  for (const copy of list.copies) printChoices(terminal, name, copy);
  return EXIT.ok;
}

const rowOf = ({ subject, host, history = '-', offset, writtenAt, ...copy }: CopyState): readonly string[] => [
  host === undefined ? subject : `${subject} on ${host}`,
  [copy.state, copy.hasOutsideWrites && 'written by hand', copy.isDiscarded && 'discarded'].filter(Boolean).join(', '),
  history.slice(0, 12),
  `${offset ?? '-'}`,
  writtenAt === undefined ? '-' : isoTime(writtenAt),
];

function whyItWaits({ state, hasOutsideWrites }: CopyState): string {
  if (hasOutsideWrites === true) return 'was written by a server that Reknit did not start';
  return state === 'kept' ? 'may hold acknowledged writes that the primary lacks' : 'has files whose position cannot be told';
}

function printChoices({ line }: Terminal, name: string, copy: CopyState): void {
  const { subject, address, port, missingMount, lossIfDiscarded, lossIfPromoted, whyNotPromotable } = copy;
  if (copy.isDiscarded === true) {
    line('');
    line(`  ${subject} gets a new copy once there is a primary. To see what that waits for, run  reknit status`);
  }
  if (lossIfDiscarded === undefined) return;
  const offer = (label: string, flag: string, loss: string): void => {
    line(`    ${label.padEnd(12)}reknit copies ${name} ${flag} ${subject}`);
    line(`                loses ${loss}`);
  };
  line('');
  if (missingMount !== undefined) {
    line(`  ${subject} waits for its volume. Mount it or a new one at ${missingMount}, or:`);
    return offer('give it up', '--discard', lossIfDiscarded);
  }
  line(`  ${subject} ${whyItWaits(copy)}. It stays as it is until you choose:`);
  line(`    read it     at ${address} port ${port} while it runs; that loses nothing`);
  if (lossIfPromoted === undefined) line(`    promote it  is not possible, because ${whyNotPromotable}`);
  else offer('promote it', '--promote', lossIfPromoted);
  offer('discard it', '--discard', lossIfDiscarded);
}
