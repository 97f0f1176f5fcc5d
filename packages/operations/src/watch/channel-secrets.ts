// Moves the URLs, keys and passwords of channels into private files. The declaration then names only those, and can be printed.
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt } from '@reknit/base';
import type { PageSpec, ValueSource } from '@reknit/config';
import { replaceNodeFile } from '@reknit/runtime/node';
import { SECRET_FIELDS } from './channel-flags.js';

export const CHANNELS_FOLDER = 'channels';

type SecretField = (typeof SECRET_FIELDS)[number];

const secretsOf = (spec: PageSpec): readonly (readonly [SecretField, ValueSource])[] =>
  SECRET_FIELDS.flatMap((field) => (field in spec ? [[field, Object(spec)[field]] as const] : []));

/** Returns the channels with other sources for their secrets. */
export const withSources = (
  specs: readonly PageSpec[],
  change: (source: ValueSource, field: SecretField) => ValueSource,
): readonly PageSpec[] =>
  specs.map((spec) => ({
    ...spec,
    ...Object.fromEntries(secretsOf(spec).map(([field, source]) => [field, change(source, field)])),
  }));

export interface SecretFiles {
  readonly specs: readonly PageSpec[];
  /** The content of each file that they name, by its path. */
  readonly files: ReadonlyMap<string, string>;
}

/** Chooses a file in the folder for each written secret. One that has the same content already is used again. It writes nothing. */
export function planSecretFiles(given: readonly PageSpec[], folder: string): SecretFiles {
  const files = new Map<string, string>();
  const specs = withSources(given, (source, field) => {
    if (typeof source !== 'string') return source;
    const name =
      field === 'secret' || field === 'password' ? field : URL.parse(source)?.hostname.replace(/[^\w.-]/g, '') || field;
    for (let count = 1; ; count++) {
      const file = join(folder, `${name}${count === 1 ? '' : `-${count}`}.key`);
      const content = files.get(file) ?? attempt(() => readFileSync(file, 'utf8'));
      if (content !== undefined && content.trim() !== source) continue;
      files.set(file, `${source}\n`);
      return { file };
    }
  });
  return { specs, files };
}

export function writeSecretFiles({ files }: SecretFiles): void {
  for (const [path, content] of files) {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    replaceNodeFile(path, content, { mode: 0o600 });
  }
}

const filesOf = (specs: readonly PageSpec[]): readonly string[] =>
  specs.flatMap(secretsOf).flatMap(([, source]) => (typeof source === 'object' && 'file' in source ? source.file : []));

/** Deletes the files in the folder that only the dropped channels have named. */
export function removeSecretFiles(folder: string, { dropped, kept }: Record<'dropped' | 'kept', readonly PageSpec[]>): void {
  const needed = filesOf(kept);
  for (const file of filesOf(dropped)) if (dirname(file) === folder && !needed.includes(file)) rmSync(file, { force: true });
}
