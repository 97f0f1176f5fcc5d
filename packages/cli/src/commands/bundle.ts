// `reknit bundle`: one archive for support. The command lists what it contains and what could not be collected.

import { type Bundle, type BundleOptions, bundleFile, type Entry, packBundle, saveBundle } from '@reknit/operations/bundle';
import { task } from '@reknit/operations/cluster';
import { formatBytes, plural } from '@reknit/operations/common';
import * as v from 'valibot';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { ownVersion } from '../version.js';

/** It returns the archive, so that another host cannot make this one write a file. */
export const BUNDLE = task('bundle', v.object({}), async (options: BundleOptions, onProgress: (path: string) => unknown) => {
  const { manifest, archive } = await packBundle(options, ownVersion(), onProgress);
  return { manifest, archive: archive.toString('base64') };
});

export async function bundle(options: BundleOptions & RoutedFlags): Promise<number> {
  const terminal = terminalFor(options);
  const file = bundleFile(options.output, options.remote && options.host);
  const packing = BUNDLE.run(options, (path) => terminal.progress(`  collecting ${path}`));
  const { manifest, archive } = await packing.finally(terminal.endProgress);
  const written = saveBundle(file, { manifest, archive: Buffer.from(archive, 'base64') });
  if (options.json === true) jsonDocument<'bundle'>(written);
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
    `  ${leftOut === 0 ? 'Nothing looked like a secret' : `${plural(leftOut, 'secret')} redacted`}; no stored data, no keys, no values of environments. Logs may hold personal data and other secrets, so look through it before you share it.`,
  );
}
