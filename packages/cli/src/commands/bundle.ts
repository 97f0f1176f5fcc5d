// `reknit bundle`: one archive for support. The command lists what it contains and what could not be collected.

import { type Bundle, type BundleOptions, type Entry, writeBundle } from '@reknit/operations/bundle';
import { formatBytes, plural } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { ownVersion } from '../version.js';

export async function bundle(options: BundleOptions & JsonFlag): Promise<number> {
  const terminal = terminalFor(options);
  const onProgress = (path: string): void => terminal.progress(`  collecting ${path}`);
  const written = await writeBundle(options, ownVersion(), onProgress).finally(terminal.endProgress);
  if (options.json === true) jsonDocument(written);
  else show(terminal, written);
  return EXIT.ok;
}

function show(terminal: Terminal, { entries, missing, leftOut, file, bytes }: Bundle): void {
  const { paint } = terminal;
  const noteOf = ({ tailOf }: Entry): string => (tailOf === undefined ? '' : `the end of ${formatBytes(tailOf)}`);
  const rows = entries.map((entry) => [entry.path, formatBytes(entry.bytes), paint.dim(noteOf(entry))]);
  printTable(terminal, ['inside', 'size', ''], rows);
  if (missing.length > 0) terminal.line();
  for (const { path, why } of missing) terminal.line(`  ${paint.yellow('missing')}  ${path}  ${why}`);
  terminal.line();
  terminal.line(`  ${paint.bold(file)}  ${formatBytes(bytes)}`);
  terminal.line(
    `  ${leftOut === 0 ? 'Nothing looked like a secret' : `${plural(leftOut, 'secret')} redacted`}; no stored data, no keys, no current values of environments. Logs may hold earlier ones, so look through it before you share it.`,
  );
}
