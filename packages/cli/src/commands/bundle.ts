// `reknit bundle`: one archive for support. The command lists what it contains and what could not be collected.
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { type Collection, checksumOf, collectBundle, type Missing, type TarFile, tar } from '@reknit/operations/bundle';
import { clusterIn, type FoundCluster, findCluster } from '@reknit/operations/cluster';
import { formatBytes, OperationError, plural, systemReason } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';
import { ownVersion } from '../version.js';

export interface BundleOptions extends QueryOptions {
  readonly data?: string;
  readonly output?: string;
}

interface Entry {
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
  /** The size of the file if only its end is included. */
  readonly tailOf?: number;
}

interface Manifest {
  readonly format: 1;
  readonly version: string;
  readonly at: string;
  readonly entries: readonly Entry[];
  readonly missing: readonly Missing[];
  /** The number of redacted values. */
  readonly leftOut: number;
}

export async function bundle(options: BundleOptions): Promise<number> {
  const at = new Date();
  const name = `reknit-bundle-${at.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')}`;
  const file = resolve(options.output ?? `${name}.tar.gz`);
  if (existsSync(file)) throw new OperationError(`${file} is there already`, 'name another with --output', 'invalid');
  const terminal = options.json === true ? silentTerminal() : createTerminal();
  const { collection, taken } = await collect(options, terminal);
  const manifest = manifestOf(collection, at, taken);
  const bytes = write(file, archiveOf(collection, manifest, name, at.getTime()));
  if (options.json === true) jsonDocument({ ...manifest, file, bytes });
  else show(terminal, manifest, { file, bytes });
  return EXIT.ok;
}

async function collect(
  options: BundleOptions,
  terminal: Terminal,
): Promise<{ readonly collection: Collection; readonly taken: number }> {
  const { collection, redact } = await collectBundle(clusterOf(options), ownVersion(), (path) =>
    terminal.progress(`  collecting ${path}`),
  );
  terminal.endProgress();
  return { collection, taken: redact.taken() };
}

function clusterOf({ data, endpoints }: BundleOptions): FoundCluster {
  if (data === undefined) return findCluster(endpoints);
  const found = clusterIn(data);
  return endpoints === undefined ? found : { ...found, endpoints: findCluster(endpoints).endpoints };
}

const manifestOf = ({ pieces, missing }: Collection, at: Date, leftOut: number): Manifest => ({
  format: 1,
  version: ownVersion(),
  at: at.toISOString(),
  entries: pieces.map(({ path, text, tailOf }) => ({
    path,
    bytes: Buffer.byteLength(text),
    sha256: checksumOf(Buffer.from(text)),
    ...(tailOf === undefined ? {} : { tailOf }),
  })),
  missing,
  leftOut,
});

function archiveOf({ pieces }: Collection, manifest: Manifest, folder: string, modifiedAt: number): Buffer {
  const fileOf = (path: string, text: string): TarFile => ({ path: `${folder}/${path}`, content: Buffer.from(text), modifiedAt });
  return gzipSync(
    tar([
      fileOf('manifest.json', `${JSON.stringify(manifest, null, 2)}\n`),
      ...pieces.map(({ path, text }) => fileOf(path, text)),
    ]),
  );
}

/** Writes the archive atomically. */
function write(file: string, archive: Buffer): number {
  const draft = `${file}.new`;
  try {
    writeFileSync(draft, archive, { mode: 0o600 });
    renameSync(draft, file);
    return archive.length;
  } catch (error) {
    rmSync(draft, { force: true });
    throw new OperationError(`cannot write ${file}: ${systemReason(error)}`, 'name another place with --output');
  }
}

function show(
  terminal: Terminal,
  { entries, missing, leftOut }: Manifest,
  { file, bytes }: { file: string; bytes: number },
): void {
  const { paint } = terminal;
  const noteOf = ({ tailOf }: Entry): string => (tailOf === undefined ? '' : `the end of ${formatBytes(tailOf)}`);
  const rows = entries.map((entry) => [entry.path, formatBytes(entry.bytes), paint.dim(noteOf(entry))]);
  const head = ['inside', 'size', ''].map((title) => paint.dim(title));
  for (const line of renderTable(head, rows, '  ')) terminal.line(line);
  if (missing.length > 0) terminal.line();
  for (const { path, why } of missing) terminal.line(`  ${paint.yellow('missing')}  ${path}  ${why}`);
  terminal.line();
  terminal.line(`  ${paint.bold(file)}  ${formatBytes(bytes)}`);
  terminal.line(
    `  ${leftOut === 0 ? 'Nothing looked like a secret' : `${plural(leftOut, 'secret')}, or what looked like one, left out`}; no stored data, no keys, no values of environments. Look through it before you hand it on.`,
  );
}
